import type { KubeClient } from "../../../components/cluster/kubeClient";
import { startDeadPrograms } from "../../../rehearsal/cluster/cluster";
import { uncordonFaultNodes, healMachine } from "../../../rehearsal/cluster/healMachine";
import { startDns } from "./dns";
import { removeInitJob } from "./initJob";
import { startKeyServer } from "./keyServer";
import { suspendAgain } from "./resumed";
import { endRelays } from "./latency";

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
