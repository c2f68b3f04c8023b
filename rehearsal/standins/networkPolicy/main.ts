/**
 * A stand-in for the NetworkPolicy enforcement of a CNI plugin, which cannot be downloaded on a machine
 * without internet access. It watches NetworkPolicies, pods and namespaces, and writes each node's nftables
 * rules. README.md lists its limitations.
 *
 * It must run as root, with KUBECONFIG, REHEARSAL_NETNS ("node-1=obr-node-1,...") and REHEARSAL_READY_FILE
 * set. REHEARSAL_CNI_RESULTS can name libcni's result folder if that is not /var/lib/cni/results.
 *
 * It creates the ready file once the rules are active on every node, and keeps them current until SIGTERM.
 * The rules remain after it exits, until the network namespaces are removed.
 */
import { setPriority } from "node:os";
import type { V1Namespace, V1NetworkPolicy, V1Pod } from "@kubernetes/client-node";
import { ApiServer } from "./apiServer.ts";
import { EarlyAddresses } from "./earlyAddresses.ts";
import { Enforcer } from "./enforcer.ts";
import { FollowedList } from "./followedList.ts";
import { LatePods } from "./latePods.ts";
import { requiredEnv } from "./requiredEnv.ts";
import { rulesetFor } from "./rulesetFor.ts";
import { runFollower } from "./runFollower.ts";

function parseNetns(value: string): Enforcer[] {
  return value.split(",").map((entry) => {
    const [node, netns, ...rest] = entry.split("=");
    if (!node || !netns || rest.length > 0 || netns.includes("/")) {
      throw new Error(
        `REHEARSAL_NETNS has the entry "${entry}"; expected node=namespace, separated by commas`,
      );
    }
    return new Enforcer(node, netns);
  });
}

/**
 * Returns the pods, filling in the address that the CNI plugin assigned wherever the kubelet has not reported
 * one yet.
 */
function withAddresses(pods: readonly V1Pod[], early: ReadonlyMap<string, string>): V1Pod[] {
  return pods.map((pod) => {
    const podIP = pod.status?.podIP ?? early.get(pod.metadata?.uid ?? "");
    return podIP === pod.status?.podIP ? pod : { ...pod, status: { ...pod.status, podIP } };
  });
}

async function main(): Promise<void> {
  // Raise the scheduling priority so that busy pods do not delay rule updates. A real CNI agent has CPU
  // reserved for the same reason.
  setPriority(-10);
  const enforcers = parseNetns(requiredEnv("REHEARSAL_NETNS"));
  const api = new ApiServer(requiredEnv("KUBECONFIG"));
  const pods = new FollowedList<V1Pod>(api, "/api/v1/pods");
  const namespaces = new FollowedList<V1Namespace>(api, "/api/v1/namespaces");
  const policies = new FollowedList<V1NetworkPolicy>(api, "/apis/networking.k8s.io/v1/networkpolicies");
  const early = new EarlyAddresses(process.env["REHEARSAL_CNI_RESULTS"] ?? "/var/lib/cni/results");
  const late = new LatePods();

  const enforceOn = async (enforcer: Enforcer): Promise<boolean> => {
    const began = Date.now();
    const ruleset = rulesetFor(
      enforcer.node,
      withAddresses(late.filterDue(pods.items(), namespaces.items()), early.byUid()),
      namespaces.items(),
      policies.items(),
    );
    try {
      if (await enforcer.enforce(ruleset)) {
        console.error(
          `${new Date().toISOString()} ${enforcer.node}: rules applied in ${Date.now() - began} ms`,
        );
      }
      return true;
    } catch (error) {
      // A failure on one node, for example while it is being repaired, must not stop the other nodes from
      // getting their rules.
      console.error(
        `${enforcer.node}: ${error instanceof Error ? error.message : String(error)}; trying again`,
      );
      return false;
    }
  };
  await runFollower({
    sources: [pods, namespaces, policies, early, late],
    readyFile: requiredEnv("REHEARSAL_READY_FILE"),
    reconcile: async () => (await Promise.all(enforcers.map(enforceOn))).every(Boolean),
  });
}

main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : String(error));
  process.exit(1);
});
