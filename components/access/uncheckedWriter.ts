// The client that can change the cluster without a check of the Lease. eslint.config.mjs lists the files that may
// import it, and SECURITY.md says why each of them needs it.
import type { KubeClient } from "../cluster/kubeClient";
import type { ProvenTarget } from "./provenTarget";

export function uncheckedWriter(target: ProvenTarget): KubeClient {
  // A KubeReader is the same object as a KubeClient. Only its type keeps it from writing.
  return target.kube as KubeClient;
}
