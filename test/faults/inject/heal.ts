import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { startDeadPrograms } from "../../../rehearsal/cluster/cluster.ts";
import { uncordonFaultNodes, healMachine } from "../../../rehearsal/cluster/healMachine.ts";
import { startDns } from "./dns.ts";
import { removeInitJob } from "./initJob.ts";
import { startKeyServer } from "./keyServer.ts";
import { suspendAgain } from "./resumed.ts";
import { endRelays } from "./latency.ts";

/**
 * Repairs everything that a fault can break. It needs no record, so it also works after a killed campaign.
 */
export async function healInjected(kube: KubeClient): Promise<void> {
  await healMachine();
  endRelays();
  await startDeadPrograms();
  await uncordonFaultNodes(kube);
  await startDns(kube);
  await startKeyServer(kube);
  await removeInitJob(kube);
  await suspendAgain(kube);
}
