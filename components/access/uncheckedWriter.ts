// The clients that can change the cluster without a check of the Lease. SECURITY.md lists the files that may
// import this one.
import type { KubeClient } from "../cluster/kubeClient.ts";
import type { ProvenTarget } from "./provenTarget.ts";

export function uncheckedWriter(target: ProvenTarget): KubeClient {
  // A KubeReader is the same object as a KubeClient. Only its type keeps it from writing.
  return target.kube as KubeClient;
}

const plainClients = new WeakMap<object, object>();

export function markChecked<Client extends object>(checked: Client, plain: Client): Client {
  plainClients.set(checked, plain);
  return checked;
}

/** Returns the client that `underLease` has wrapped. */
export function withoutLeaseCheck<Client extends object>(client: Client): Client {
  return (plainClients.get(client) as Client | undefined) ?? client;
}
