// An external secrets plugin for the tests. It stores the fields of a write under the request's path, and returns them
// on a read.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/openbao/openbao/sdk/v2/framework"
	"github.com/openbao/openbao/sdk/v2/logical"
	"github.com/openbao/openbao/sdk/v2/plugin"
)

func handleNote(ctx context.Context, request *logical.Request, _ *framework.FieldData) (*logical.Response, error) {
	if request.Operation == logical.UpdateOperation {
		note, err := logical.StorageEntryJSON(request.Path, request.Data)
		if err != nil {
			return nil, err
		}
		return nil, request.Storage.Put(ctx, note)
	}
	note, err := request.Storage.Get(ctx, request.Path)
	if err != nil || note == nil {
		return nil, err
	}
	response := &logical.Response{}
	return response, note.DecodeJSON(&response.Data)
}

func newBackend(ctx context.Context, config *logical.BackendConfig) (logical.Backend, error) {
	handler := &framework.PathOperation{Callback: handleNote}
	notes := &framework.Path{
		Pattern:             `note-\w+`,
		TakesArbitraryInput: true,
		Operations: map[logical.Operation]framework.OperationHandler{
			logical.ReadOperation:   handler,
			logical.UpdateOperation: handler,
		},
	}
	backend := &framework.Backend{BackendType: logical.TypeLogical, Paths: []*framework.Path{notes}}
	return backend, backend.Setup(ctx, config)
}

func main() {
	if err := plugin.ServeMultiplex(&plugin.ServeOpts{BackendFactoryFunc: newBackend}); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
