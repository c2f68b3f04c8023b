// All that the program uses of the Kubernetes client library. The package's build leaves out the rest, which is
// mostly generated code for the API's types, and would delay the start of every command and every step.
export { Exec, KubeConfig, PortForward } from "@kubernetes/client-node";
