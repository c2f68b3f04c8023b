// Diagnoses a single server pod.
import type { PodView } from "../../cluster/readWorkload.ts";
import { clean } from "../../text/text.ts";
import { docsPath, kubectl } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { unsealMethodIn } from "../derived/seal.ts";
import { crashingServer } from "./crashingServer.ts";
import { dataPlaceOf } from "./dataPlace.ts";
import { emptyServer, joiningServer } from "./emptyServer.ts";
import { evidenceOf, troubleOf } from "./evidence.ts";
import type { Finding } from "./finding.ts";
import { hangingServer, serverOnLostNode } from "./hangingServer.ts";
import { nextStartOf } from "./nextStart.ts";
import { serversToUnseal, showLog, unsealRemedy } from "./remedies.ts";
import { isOutdated, mayReplace, replace, replaceOnceChanged } from "./replacePod.ts";
import { revertChange } from "./revertChange.ts";
import { silentServer } from "./silentServer.ts";
import { hasLanded, migrationIn } from "../derived/progress.ts";
import { waitsToJoin } from "../derived/raftStores.ts";
import { activePod } from "../read/server/readServers.ts";
import { isSource } from "../../sources/sourceKinds.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

/** Returns what is wrong with the pod, or undefined if its server is initialised and unsealed. */
export function diagnosePod(facts: StatusFacts, config: MigrationConfig, name: string): Finding | undefined {
  const finding = findingOf(facts, config, name);
  const next = nextStartOf(facts);
  if (finding === undefined || finding.warning !== undefined) return finding;
  if (next.opensStore !== false)
    return finding.state === "not-running" && mayStartEmpty(facts)
      ? { ...finding, warning: MAY_START_EMPTY }
      : finding;
  // Whatever the current problem is, a user would try a restart first, so warn that the next pod would not
  // open the store.
  const warning = `A new pod would not open the store, because ${next.why}. The data is intact. Do not start or restart the server yet, and do not initialise it.`;
  return { ...finding, warning };
}

const MAY_START_EMPTY =
  "The server config selects PebbleDB, and the volume cannot be searched while no server runs. If the data is still in file storage, the server starts empty, which deletes nothing. Do not initialise it then, and check the status again.";

function mayStartEmpty(facts: StatusFacts): boolean {
  return isPebbleDb(valueOr(facts.renderedStorage, undefined)) && dataPlaceOf(facts) === undefined;
}

function findingOf(facts: StatusFacts, config: MigrationConfig, name: string): Finding | undefined {
  const pod = valueOr(facts.pods, []).find((one) => one.name === name);
  const answer = facts.servers[name];
  if (pod === undefined) return missingPod(facts, config, name);
  const seal = answer?.known === true ? answer.value.seal : undefined;
  if (seal?.initialized === false) return emptyServer(facts, config, pod, seal);
  if (activePod(facts.servers) === undefined && waitsToJoin(facts, name)) return joiningServer(name);
  if (answer?.known === true)
    return answer.value.seal.sealed ? sealedServer(facts, config, pod, answer.value.seal) : undefined;
  const isEvicted = pod.terminating && activePod(facts.servers) === undefined;
  if (pod.isOnLostNode && !isEvicted) return serverOnLostNode(facts, pod);
  if (pod.phase !== "Running" || pod.terminating) return notRunning(facts, config, pod);
  const { why = "no answer in time", requestFailure = { kind: "timeout" } as const } = answer ?? {};
  // Only a failed connection suggests that the process is down. A server that presents a certificate, or
  // accepts the connection without answering, is running.
  const isClosed = requestFailure.kind === "no-connection";
  const trouble = troubleOf(facts, name);
  if (isClosed && trouble?.log?.showsFence === true) return fencedServer(facts, config, pod);
  if (isClosed && pod.isCrashing) return crashingServer(facts, config, pod);
  if (isClosed && pod.waitingFor !== undefined) return notRunning(facts, config, pod);
  if (requestFailure.kind === "timeout" && trouble?.log?.showsStuckFollower === true)
    return stuckFollower(name);
  return (
    (requestFailure.kind === "timeout" ? hangingServer(facts, config, pod) : undefined) ??
    silentServer(facts, config, { pod: name, requestFailure, why, seen: evidenceOf(trouble) })
  );
}

function fencedServer(facts: StatusFacts, config: MigrationConfig, pod: PodView): Finding {
  // A rollback has asked for the old Helm values, and removes the fence file when it continues.
  const revert = migrationIn(facts).rollback.isUnderWay ? [] : revertChange(facts, config);
  return {
    state: "not-running",
    cause: `${pod.name} was started on the old store, which the migration has blocked with the fence file`,
    evidence: ["The data on Raft is intact."],
    remedy: mayReplace(facts, pod) ? replace(pod) : revert,
  };
}

function stuckFollower(name: string): Finding {
  return {
    state: "not-running",
    hangs: true,
    cause: `${name} hangs, because it was restarted before it had received all data from the leader`,
    evidence: [],
    remedy: [
      `The unseal key is not the cause, and another restart does not help. The node needs an empty store, which is safe only while another node is the leader: see ${docsPath("troubleshooting.md#a-follower-fails")}.`,
    ],
  };
}

function missingPod(facts: StatusFacts, config: MigrationConfig, name: string): Finding {
  const { release } = config;
  const finding = (cause: string, remedy: readonly RemedyPart[]): Finding => ({
    state: "not-running",
    cause,
    evidence: evidenceOf(troubleOf(facts, name)),
    remedy: nextStartOf(facts).opensStore === false ? revertChange(facts, config) : remedy,
  });
  if (valueOr(facts.statefulSet, undefined)?.replicas !== 0)
    return finding(`pod ${name} does not exist`, [
      "The data is not affected. The StatefulSet's events say why Kubernetes does not create the pod:",
      kubectl(["describe", "statefulset", release]),
    ]);
  if (facts.journal.known)
    return finding(
      `StatefulSet ${release} is scaled to 0, and the journal shows no step that did this`,
      scaleUp(facts, config),
    );
  return {
    state: "not-running",
    cause: `StatefulSet ${release} is scaled to 0, and the journal could not be read`,
    evidence: [facts.journal.why],
    remedy: [
      "This program may have stopped the server for the cutover, so leave it stopped until the journal can be read.",
    ],
  };
}

function scaleUp(facts: StatusFacts, { release, replicas }: MigrationConfig): RemedyPart[] {
  const storage = valueOr(facts.renderedStorage, undefined);
  const count = isSource(storage) ? 1 : hasLanded(facts) ? replicas : undefined;
  return (nextStartOf(facts).opensStore === true || mayStartEmpty(facts)) && count !== undefined
    ? [
        "If nobody needs it stopped, start it:",
        kubectl(["scale", "statefulset", release, `--replicas=${count}`]),
      ]
    : ["If nobody needs it stopped, scale it back to the number of replicas that it had."];
}

function notRunning(facts: StatusFacts, config: MigrationConfig, pod: PodView): Finding {
  const { name, phase, terminating, waitingFor } = pod;
  const reason = waitingFor === undefined ? "" : ` (${clean(waitingFor)})`;
  const how = terminating ? "is terminating" : phase === "Running" ? "has not started" : `is ${clean(phase)}`;
  const lookAtEvents = [
    "The data is not affected. If the pod does not come up by itself, its events say what it waits for:",
    kubectl(["describe", "pod", name]),
    ...(terminating ? [] : replaceOnceChanged(facts, pod)),
  ];
  return {
    state: "not-running",
    cause: `pod ${name} ${how}${reason}`,
    evidence: evidenceOf(troubleOf(facts, name)),
    remedy: nextStartOf(facts).opensStore === false ? revertChange(facts, config) : lookAtEvents,
  };
}

function sealedServer(facts: StatusFacts, config: MigrationConfig, pod: PodView, seal: SealStatus): Finding {
  const finding = (
    cause: string,
    remedy: readonly RemedyPart[],
    evidence: readonly string[] = [],
  ): Finding => ({
    state: "sealed",
    cause: `${pod.name} ${cause}`,
    evidence,
    remedy,
  });
  // Without BAO_RAFT_NODE_ID the server picks a random node id, and with that id it is not a member of its
  // own Raft cluster.
  const lacksNodeId =
    seal.storageType === "raft" &&
    valueOr(facts.statefulSet, undefined)?.setsNodeId === true &&
    !pod.setsNodeId;
  const hasOtherStorage = valueOr(facts.renderedStorage, undefined) !== seal.storageType;
  if (((lacksNodeId && isOutdated(facts, pod)) || hasOtherStorage) && mayReplace(facts, pod))
    return finding("is sealed, and was started with older Helm values than the release has", replace(pod));
  const seen = evidenceOf(troubleOf(facts, pod.name));
  if (seal.migrating === true)
    return finding("is sealed, and waits for a seal migration", [
      "The server's seal stanza differs from the seal of its store. Finish that seal migration as OpenBao's documentation describes, or revert the stanza.",
    ]);
  const method = unsealMethodIn(facts, config);
  if (method === "itself")
    return finding(
      `is sealed, although it has auto-unseal (${clean(seal.type)})`,
      [
        "The server unseals itself as soon as it can use its auto-unseal key. Its log says what prevents that:",
        showLog(pod.name, "current"),
      ],
      seen,
    );
  const servers = serversToUnseal(facts, config);
  // While another node is the leader, the remedy names only this pod. The other sealed followers are unsealed
  // by the steps that add them.
  const hasLeader = activePod(facts.servers) !== undefined;
  const due = hasLeader ? servers.filter((one) => one.pod === pod.name) : servers;
  return {
    ...finding("is sealed", unsealRemedy(due, config, method === "people")),
    ...(due.some((one) => one.pod === pod.name) && { acceptsKey: true }),
  };
}
