// Diagnoses a server that hangs. A missing answer alone may be the fault of the port-forward, so Kubernetes, the leader
// or the server's own log has to confirm it.
import type { PodView } from "../../cluster/readWorkload.ts";
import { clean } from "../../text/text.ts";
import { docsPath, kubectl, own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { replicasWereAdded, migrationIn } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { isCutOff } from "../read/server/readPeerLogs.ts";
import { activePod } from "../read/server/readServers.ts";
import { unsealMethodIn } from "../derived/seal.ts";
import { troubleOf } from "./evidence.ts";
import type { Finding } from "./finding.ts";
import { serversToUnseal, showLog } from "./remedies.ts";
import { isOutdated, mayReplace } from "./replacePod.ts";

const STUCK =
  "Clients that are connected to it are stuck, because they keep their connection after a timeout.";

/** Returns undefined unless the server, which has accepted a request without answering it, is known to hang. */
export function hangingServer(
  facts: StatusFacts,
  config: MigrationConfig,
  pod: PodView,
): Finding | undefined {
  const { name } = pod;
  if (troubleOf(facts, name)?.log?.waitsForApiServer === true) return withoutApiServer(name);
  const leader = activePod(facts.servers);
  const missed = leader && valueOr(facts.peerLogs, undefined)?.[leader]?.failures[name];
  // A server that has not been ready yet is starting, or is receiving the data.
  if (!pod.hasLostReadiness && !(pod.ready && missed !== undefined)) return undefined;
  const witness = pod.ready ? `the leader ${leader}` : "its readiness probe";
  const evidence = [`Neither this program nor ${witness} gets an answer from ${name}.`];
  const obstacle = whyKeepPod(facts, config, pod);
  if (obstacle !== undefined)
    return {
      state: "unknown",
      hangs: true,
      cause: `${name} hangs, or is very slow`,
      evidence: [...evidence, STUCK],
      remedy: [
        ...(serversToUnseal(facts, config).length > 0
          ? ["First unseal the other servers:", own("unseal")]
          : []),
        `Do not delete the pod yet, because ${obstacle}. Its log shows whether it still works, and ${docsPath("troubleshooting.md#a-server-hangs")} says what to do if it does not:`,
        showLog(name, "current"),
      ],
    };
  const pending = isOutdated(facts, pod) ? " The new pod gets the pending changes of the StatefulSet." : "";
  return {
    state: "hanging",
    hangs: true,
    cause: `${name} hangs`,
    evidence: [...evidence, STUCK],
    remedy: [
      `Delete the pod to free them. The other servers keep the quorum, and its data stays on its volume.${pending}`,
      kubectl(["delete", "pod", name]),
      ...(unsealMethodIn(facts, config) === "itself" ? [] : ["Then unseal the new pod:", own("unseal")]),
    ],
  };
}

/** Diagnoses a server that gives no answer, and whose node has stopped reporting to Kubernetes. */
export function serverOnLostNode(facts: StatusFacts, { name, node }: PodView): Finding {
  // Without another leader, the server may be cut off only from the control plane, and still serve its clients.
  const isReplaced = activePod(facts.servers) !== undefined;
  const restartClients: RemedyPart[] = [
    "To free them, restart each application that gets timeouts, with its own namespace and name:",
    kubectl(["rollout", "restart", "deployment", "NAME"], { namespace: "NAMESPACE" }),
  ];
  return {
    state: isReplaced ? "hanging" : "unknown",
    hangs: true,
    cause: `${name} gives no answer, and its node ${clean(node)} no longer reports to Kubernetes`,
    evidence: [
      STUCK,
      "Deleting the pod does not help, because nothing on that node would close the connections.",
    ],
    remedy: [
      ...(isReplaced ? restartClients : []),
      `Its volume may be intact, so delete no claim. Bring the node back, or move the server as ${docsPath("day-after.md#a-dead-node")} describes. This shows the node's state:`,
      kubectl(["describe", "node", node], "cluster"),
    ],
  };
}

function withoutApiServer(pod: string): Finding {
  return {
    state: "hanging",
    hangs: true,
    endsByItself: true,
    cause: `${pod} hangs, because it cannot reach the Kubernetes API server`,
    evidence: [
      "On Raft, the block service_registration makes the server label its own pod before it answers any request. The data is intact, and a restart does not help.",
    ],
    remedy: [
      "In the network policy or firewall that restricts the servers' egress, allow the API server's own addresses and port. The server then continues by itself, within about two minutes. These commands show the policies, and those addresses:",
      kubectl(["get", "networkpolicy"]),
      kubectl(["get", "endpointslice", "kubernetes"], { namespace: "default" }),
    ],
  };
}

/** Says why it is not safe to delete the pod. A server that is only slow may still be part of the quorum. */
function whyKeepPod(facts: StatusFacts, config: MigrationConfig, pod: PodView): string | undefined {
  const members = Math.max(
    valueOr(facts.statefulSet, undefined)?.replicas ?? 1,
    valueOr(facts.pods, []).length,
  );
  if (members === 1) return "it is the only server";
  const voting = Object.entries(facts.servers).filter(
    ([name, one]) => one.known && !one.value.seal.sealed && !isCutOff(facts.peerLogs, name),
  );
  if (2 * voting.length <= Math.max(members, config.replicas))
    return "the other servers have no quorum without it";
  if (activePod(facts.servers) === undefined) return "the other servers have not elected a leader yet";
  const { journal } = facts;
  if (!journal.known || (migrationIn(facts).hasAnyStep && !replicasWereAdded(facts, config.replicas)))
    return "the other servers are not known to be voters";
  return mayReplace(facts, pod) ? undefined : "a new pod is not known to open its store";
}
