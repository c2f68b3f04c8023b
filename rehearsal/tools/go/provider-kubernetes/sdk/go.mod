module github.com/pulumi/pulumi-kubernetes/sdk/v4

go 1.27.0

require github.com/pulumi/pulumi/sdk/v3 v3.215.0
