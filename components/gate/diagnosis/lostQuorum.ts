// Diagnoses a Raft cluster that cannot elect a leader, because servers have lost their data.
import { docsPath, kubectl, quoteForShell } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart, Snippet } from "../../config/remedy.ts";
import { amount } from "../../text/text.ts";
import { followersHaveJoined, migrationIn } from "../derived/progress.ts";
import { isLost, raftStores, type RaftStore } from "../derived/raftStores.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Finding } from "./finding.ts";
import { nextStartOf } from "./nextStart.ts";
import { diagnosePod } from "./podDiagnosis.ts";

type Survivor = Extract<RaftStore, { kind: "data" }>;

const KEEP_EVERYTHING =
  "Do not delete a claim or restore a snapshot. DO NOT INITIALISE A SERVER, and stop any Job or operator that would.";

/**
 * Returns a finding if too many servers have lost their data for a quorum, or if an empty server keeps Kubernetes from
 * starting those that the quorum needs. Call it only if no server is active, and none may be.
 */
export function lostQuorum(facts: StatusFacts, config: MigrationConfig): Finding | undefined {
  const isOnRaft =
    valueOr(facts.renderedStorage, "raft") === "raft" && nextStartOf(facts).opensStore !== false;
  if (!isOnRaft || !allHaveJoined(facts, config)) return undefined;
  const stores = raftStores(facts, config);
  const quorum = Math.floor(stores.length / 2) + 1;
  const lost = stores.filter(isLost);
  const survivors = stores.filter((store) => store.kind === "data");
  const held = stores.filter(({ kind }) => kind === "held-back");
  const isQuorumLost = stores.length - lost.length < quorum;
  const isBlocked = held.length > 0 && survivors.length < quorum;
  // The manual's commands for held-back pods leave only a later pod running if they are interrupted.
  const first = valueOr(facts.pods, []).find(({ terminating }) => !terminating)?.ordinal ?? 0;
  const isShifted = first >= (valueOr(facts.statefulSet, undefined)?.replicas ?? Infinity);
  if ((lost.length > 0 || isShifted) && survivors.length < quorum) {
    const scaledDown = scaledDownFinding(facts, config, stores);
    if (scaledDown !== undefined) return scaledDown;
  }
  if (lost.length === stores.length || !(isQuorumLost || isBlocked)) return undefined;
  const logs = valueOr(facts.peerLogs, undefined);
  // A server that has just been recovered is the only voter, and needs a moment to elect itself.
  const staysDown =
    stores.every(({ kind }) => kind !== "unknown") &&
    survivors.every(({ pod }) => logs?.[pod]?.seeksLeader === true);
  const common = {
    warning: KEEP_EVERYTHING,
    evidence: stores.map(describeStore),
    ...(staysDown && { staysDown }),
  };
  if (!isQuorumLost)
    return {
      ...common,
      state: "no-leader",
      cause: `there is no Raft leader, and an empty server keeps Kubernetes from starting ${namesOf(held)}`,
      remedy: startHeldPods(facts, config, held),
    };
  // Only an unsealed server shows that it cannot lead alone.
  const isCertain = survivors.some(({ status }) => !status.seal.sealed);
  return {
    ...common,
    state: "lost-quorum",
    cause: `the quorum is ${isCertain ? "" : "probably "}lost, because ${lost.length} of ${stores.length} servers have no Raft data`,
    remedy: held.length > 0 ? startHeldPods(facts, config, held) : recover(facts, config, stores),
  };
}

/** Returns a finding if the StatefulSet leaves out a data claim. That claim may belong to a voter, so no quorum can be counted. */
function scaledDownFinding(
  facts: StatusFacts,
  { release }: MigrationConfig,
  stores: readonly RaftStore[],
): Finding | undefined {
  const replicas = valueOr(facts.statefulSet, undefined)?.replicas ?? 0;
  const claims = valueOr(facts.claims, []).filter(
    ({ template, ordinal }) => template === "data" && ordinal >= replicas,
  );
  if (claims.length === 0 || replicas === 0) return undefined;
  const spec = { ordinals: null, replicas: Math.max(...claims.map(({ ordinal }) => ordinal)) + 1 };
  return {
    state: "no-leader",
    cause: `there is no Raft leader, and StatefulSet ${release} has only ${amount(replicas, "replica")}`,
    warning: KEEP_EVERYTHING,
    evidence: stores.map(describeStore),
    remedy: [
      `Your data may be intact on ${claims.map(({ name }) => name).join(" and ")}. Start every server that has a claim, and check the status again:`,
      kubectl(["patch", "statefulset", release, "-p", JSON.stringify({ spec })]),
      `If those servers were removed from Raft before the failure, follow ${docsPath("lost-quorum.md")} instead.`,
    ],
  };
}

/** While steps add or remove voters, a server without data is normal, and does not count for the quorum. */
export function allHaveJoined(facts: StatusFacts, { replicas }: MigrationConfig): boolean {
  return !migrationIn(facts).hasAnyStep || followersHaveJoined(facts, replicas);
}

function describeStore(store: RaftStore): string {
  const { pod } = store;
  switch (store.kind) {
    case "empty":
      return `${pod} has no Raft data, and cannot be unsealed without a leader.`;
    case "no-volume":
      return `${pod} has no Raft data, because it has no data volume.`;
    case "held-back":
    case "unknown":
      return `It is not known what claim data-${pod} contains, because its server cannot be asked.`;
    case "data": {
      const { seal, raftIndex } = store.status;
      if (seal.sealed) return `${pod} has Raft data, but does not reveal its index while it is sealed.`;
      return raftIndex === undefined
        ? `${pod} has Raft data, but has not reported its index.`
        : `${pod} has Raft data. It has applied index ${raftIndex.applied}, and its log ends at ${raftIndex.last}.`;
    }
  }
}

function startHeldPods(
  facts: StatusFacts,
  config: MigrationConfig,
  held: readonly RaftStore[],
): RemedyPart[] {
  return [
    `Your data may be intact on the ${held.length === 1 ? "claim" : "claims"} of ${namesOf(held)}. Kubernetes creates a pod only when all earlier ones are ready, and an empty server needs a leader for that. Follow ${docsPath("lost-quorum.md#start-the-pods-that-kubernetes-holds-back")}, with these names:`,
    variables(facts, config, { HELD: held.map(({ ordinal }) => ordinal).join(" ") }),
  ];
}

/** Offers the recovery only when every store is known, because it must start from the newest, and split off no other. */
function recover(facts: StatusFacts, config: MigrationConfig, stores: readonly RaftStore[]): RemedyPart[] {
  const survivors = stores.filter((store) => store.kind === "data");
  const remedyOf = ({ pod }: RaftStore) => diagnosePod(facts, config, pod)?.remedy ?? [];
  const sealed = survivors.find(({ status }) => status.seal.sealed);
  if (sealed !== undefined)
    return [
      "One intact volume is enough to recover. First unseal the servers that have data, and check the status again.",
      ...remedyOf(sealed),
    ];
  const unknown = stores.find(({ kind }) => kind === "unknown");
  if (unknown !== undefined)
    return [
      `One intact volume is enough to recover, and that of ${unknown.pod} may have the newest data. Get its server running first. If its node is dead, see ${docsPath("day-after.md#a-dead-node")}.`,
      ...remedyOf(unknown),
    ];
  const [newest, ...others] = survivors.toSorted(byNewestData);
  if (newest === undefined || (others.length > 0 && survivors.some(({ status }) => !status.raftIndex)))
    return [
      "It is not known which volume has the newest data until each of these servers reports its index.",
    ];
  const path = valueOr(facts.nextPod, undefined)?.storePath;
  return [
    others.length === 0
      ? `Only claim data-${newest.pod} has data, with every write that reached its server.`
      : `No other claim has a longer log than data-${newest.pod}. The recovery sets aside the store of ${namesOf(others)}.`,
    ...doubtAbout(newest, others),
    `To recover from that volume with OpenBao's peers.json, follow ${docsPath("lost-quorum.md")}, with these names:`,
    variables(facts, config, { SURVIVOR: newest.pod, ...(path !== undefined && { STORE: path }) }),
  ];
}

/** The longest log counts first: a write is acknowledged once most logs have it, before the followers apply it. */
function byNewestData(
  { status: { raftIndex: a } }: Survivor,
  { status: { raftIndex: b } }: Survivor,
): number {
  return (b?.last ?? 0) - (a?.last ?? 0) || (b?.applied ?? 0) - (a?.applied ?? 0);
}

/** No status shows the term of a log's last entry, which alone could decide between these stores. */
function doubtAbout(newest: Survivor, others: readonly Survivor[]): string[] {
  const applied = ({ status }: Survivor): number => status.raftIndex?.applied ?? 0;
  const rival = others
    .toSorted((a, b) => applied(b) - applied(a))
    .find((one) => applied(one) > applied(newest));
  return rival === undefined
    ? []
    : [
        `${rival.pod} has applied more entries. If ${newest.pod} was the leader and was cut off from the others before the failure, its log ends with writes that were never acknowledged. Only in that case, set SURVIVOR to ${rival.pod}.`,
      ];
}

/** The shell variables that the commands of the manual use. */
function variables(
  facts: StatusFacts,
  { namespace, release }: MigrationConfig,
  more: Readonly<Record<string, string>>,
): Snippet {
  const replicas = String(valueOr(facts.statefulSet, undefined)?.replicas);
  const values = { NS: namespace, STS: release, REPLICAS: replicas, ...more };
  return { snippet: Object.entries(values).map(([name, value]) => `${name}=${quoteForShell(value)}`) };
}

function namesOf(stores: readonly RaftStore[]): string {
  return stores.map(({ pod }) => pod).join(" and ");
}
