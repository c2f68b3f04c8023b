// Works out which servers have Raft data. Raft's own list of voters cannot be read without a leader.
import type { MigrationConfig } from "../../config/configSchema.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { NodeStatus } from "../read/server/readOpenBao.ts";

/**
 * What is known about one server's store:
 * - `data`: the server answers, and has a Raft store.
 * - `empty`: the server runs, and has none.
 * - `no-volume`: the server's data claim does not exist, or is new, has no volume yet, and asks for no existing data.
 * - `held-back`: the claim exists, but Kubernetes creates the pod only when an earlier, empty server is ready.
 * - `unknown`: the server cannot be asked for another reason.
 */
export type RaftStore = { readonly pod: string; readonly ordinal: number } & (
  | { readonly kind: "data"; readonly status: NodeStatus }
  | { readonly kind: "empty" | "no-volume" | "held-back" | "unknown" }
);

/** No Raft cluster has this many servers, but a StatefulSet may ask for two billion. */
const MAX_SERVERS = 100;

/** Returns one entry for each replica of the StatefulSet, and for each further pod that still exists. */
export function raftStores(facts: StatusFacts, { release }: MigrationConfig): RaftStore[] {
  const set = valueOr(facts.statefulSet, undefined);
  const pods = valueOr(facts.pods, []);
  const count = Math.max(set?.replicas ?? 0, ...pods.map(({ ordinal }) => ordinal + 1));
  const stores: RaftStore[] = [];
  for (let ordinal = 0; ordinal < Math.min(count, MAX_SERVERS); ordinal++) {
    const pod = `${release}-${ordinal}`;
    const answer = facts.servers[pod];
    const status = answer?.known === true ? answer.value : undefined;
    const isOnRaft = status?.seal.storageType === "raft";
    if (waitsToJoin(facts, pod) || (isOnRaft && !status.seal.initialized))
      stores.push({ pod, ordinal, kind: "empty" });
    else if (isOnRaft) stores.push({ pod, ordinal, kind: "data", status });
    else if (lacksVolume(facts, ordinal)) stores.push({ pod, ordinal, kind: "no-volume" });
    else if (pods.some(({ name }) => name === pod)) stores.push({ pod, ordinal, kind: "unknown" });
    else {
      const waitsForJoin =
        set?.podManagementPolicy === "OrderedReady" && !/uninitcode=2/.test(set.readinessPath ?? "");
      const isHeld = waitsForJoin && stores.some(blocksLaterPods);
      stores.push({ pod, ordinal, kind: isHeld ? "held-back" : "unknown" });
    }
  }
  return stores;

  function blocksLaterPods({ kind, pod }: RaftStore): boolean {
    return isLost({ kind }) && pods.some(({ name, ready }) => name === pod && !ready);
  }
}

export function isLost({ kind }: Pick<RaftStore, "kind">): boolean {
  return kind === "empty" || kind === "no-volume";
}

/**
 * Returns true if the server's log shows that it has no data and tries to join. Once a leader has answered its
 * request, such a server reports that it is initialised and sealed. If it gets the key when that leader is gone, it
 * answers no request until there is a leader again.
 */
export function waitsToJoin({ servers, peerLogs }: StatusFacts, pod: string): boolean {
  const answer = servers[pod];
  const isUnsealed = answer?.known === true && !answer.value.seal.sealed;
  return !isUnsealed && valueOr(peerLogs, undefined)?.[pod]?.triesToJoin === true;
}

function lacksVolume({ statefulSet, claims }: StatusFacts, ordinal: number): boolean {
  const hasTemplate = valueOr(statefulSet, undefined)?.claimTemplates.some(({ name }) => name === "data");
  return (
    hasTemplate === true &&
    claims.known &&
    !claims.value.some(
      (claim) =>
        claim.template === "data" && claim.ordinal === ordinal && (claim.volume !== "" || claim.hasSource),
    )
  );
}
