// The entry point of the Kubernetes provider's module, whose own main needs a generated schema.
// The tools build lays schema.json beside this file, taken from the verified module.
package main

import (
	_ "embed"

	"github.com/pulumi/pulumi-kubernetes/provider/v4/pkg/provider"
)

//go:embed schema.json
var schema []byte

// The tools build adds the version of the plugin that this one stands in for.
var version = "4.25.0"

func main() {
	provider.Serve("kubernetes", version, schema, []byte("{}"))
}
