import type { Facts } from "../../components/cluster/stepFacts.ts";
import { MIGRATION_STAGES, type Stage } from "../../components/config/configSchema.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import {
  readJournal,
  isEntryOf,
  type JournalEntry,
  type EntryKind,
  type KnownStepId,
} from "../../components/cluster/journal.ts";
import { parseEvidence } from "../../components/run/evidence/evidence.ts";
import { countUnseals } from "../../components/server/unseal/doubleUnseal.ts";
import {
  raftPeers,
  sealStatus,
  type RaftPeer,
  type SealStatus,
} from "../../components/openbao/openBaoStatus.ts";
import { longestOutage, summarise, type LoadLog } from "../load/loadLog.ts";
import { serverLog, withServers, findActiveServer } from "../cluster/servers.ts";
import {
  onRaftBetween,
  sinceSnapshot,
  splitLost,
  type LostWrites,
  type Window,
} from "../load/lostByRollback.ts";
import { verifyAcknowledged, type AcknowledgedCheck } from "../load/verifyAcknowledged.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { finalServers, includesStage } from "../options/lastStage.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import type { SourceContent } from "../source/content.ts";
import { spellCount } from "../objects/names.ts";
import { ONE_KEY, type SourceSeal } from "../options/seal.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { verifySource } from "../source/verifySource.ts";
import { readTls, tlsClaims, type TlsView } from "./tlsClaims.ts";
import { baoSession } from "../source/baoSession.ts";
import { ledgerClaims } from "./ledgerClaims.ts";
import { readsClaim } from "./readsClaim.ts";
import { rollbackClaim } from "./rollbackClaim.ts";
import type { Claim } from "./claim.ts";
import { noChangeClaim } from "./runClaims.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";

/** The end state of a migration, as the rehearsal reads it independently of the program. */
export interface Outcome {
  /** The last stage that has run. @default land */
  readonly until?: Stage;
  /** Desired number of Raft nodes after stage replicas. @default 3 */
  readonly replicas?: number;
  readonly peers: readonly RaftPeer[];
  readonly clusterIds: readonly string[];
  /** The OpenBao version that each server reports. */
  readonly versions: readonly string[];
  readonly acknowledged: AcknowledgedCheck;
  /** The claims about the items that the client deleted and recreated. Empty if it only added secrets. */
  readonly ledger: readonly Claim[];
  /**
   * The test client's writes that were lost because the store that received them was later discarded. Present
   * only after a rollback that discards writes, or after restoring a snapshot file.
   */
  readonly givenUp?: LostWrites;
  /** The period in which those writes were acknowledged. */
  readonly discarded?: Window;
  /**
   * The source server's cluster id. Present only if the program restored a snapshot file, in which case it
   * never read that id itself.
   */
  readonly sourceId?: string;
  readonly contentDifferences: readonly string[];
  /** For each server, how many times it has started to serve since its process began. */
  readonly starts: readonly number[];
  readonly journal: readonly JournalEntry[];
  /** Present for a source server with TLS. */
  readonly tls?: TlsView;
  /** The seal of each server, formatted by `describeSeal`. */
  readonly seals?: readonly string[];
}

/**
 * Reads the migrated cluster: its Raft peers, the cluster ids, every acknowledged write and the generated
 * content.
 * @param sourceId if a snapshot file was restored, the cluster id of the server that the snapshot came from
 */
export async function observeOutcome(
  kube: KubeClient,
  loads: readonly LoadLog[],
  content: SourceContent,
  options: Pick<RehearsalOptions, "names" | "tls" | "replicas" | "until">,
  sourceId?: string,
): Promise<Outcome> {
  const { names, tls, until, replicas } = options;
  const rootToken = await readSourceRootToken(kube);
  return await withServers(kube, { names, tls, replicas: finalServers(options) }, async (servers) => {
    const [pods, nodes] = [[...servers.keys()], [...servers.values()]];
    const seals = await Promise.all(nodes.map((bao) => sealStatus(bao)));
    const active = await findActiveServer(nodes);
    const journal = await readJournal(kube, SOURCE_NAMESPACE);
    const window = sourceId === undefined ? onRaftBetween(journal) : sinceSnapshot(journal);
    const checks = [];
    const givenUp: LostWrites[] = [];
    const ledger: Claim[] = [];
    for (const load of loads) {
      ledger.push(...(await ledgerClaims(baoSession(active, rootToken), load, "at the end", window)));
      const check = await verifyAcknowledged(active, rootToken, load);
      const split = splitLost(load, check.lost, window);
      givenUp.push(split);
      checks.push({ ...check, lost: split.unexpected });
    }
    const inWindow = givenUp.reduce((sum, one) => sum + one.inWindow, 0);
    return {
      ...(until !== undefined && { until }),
      replicas,
      ledger,
      peers: await raftPeers(active, rootToken),
      clusterIds: seals.map(({ clusterId }) => clusterId ?? "none"),
      versions: seals.map(({ version }) => version),
      seals: seals.map(describeSeal),
      acknowledged: {
        checked: checks.reduce((sum, check) => sum + check.checked, 0) - inWindow,
        lost: checks.flatMap((check) => check.lost),
        wrong: checks.flatMap((check) => check.wrong),
      },
      ...(window !== undefined && {
        discarded: window,
        givenUp: {
          inWindow,
          expected: givenUp.flatMap((one) => one.expected),
          unexpected: givenUp.flatMap((one) => one.unexpected),
        },
      }),
      starts: await Promise.all(
        pods.map(async (pod) => countUnseals(await serverLog(kube, SOURCE_NAMESPACE, pod))),
      ),
      contentDifferences: await verifySource(active, rootToken, content),
      journal,
      ...(sourceId !== undefined && { sourceId }),
      ...(tls && { tls: await readTls(kube, names, pods) }),
    };
  });
}

/** Turns the end state of a migration into the main assertions of the report. */
export function outcomeClaims(
  outcome: Outcome,
  load: LoadLog,
  noChange: boolean,
  evidence: unknown,
  method: RehearsalOptions["method"] = "migrate",
  seal: SourceSeal = ONE_KEY,
): Claim[] {
  const parsed = parseEvidence(evidence);
  const stages = "evidence" in parsed ? parsed.evidence.stages : {};
  const passed = Object.keys(stages);
  const rehearsed = [...new Set(Object.values(stages).map(({ plan }) => plan.openbao))];
  const { peers, acknowledged, clusterIds, replicas: configured = 3 } = outcome;
  const replicas = finalServers({ ...outcome, replicas: configured });
  const voters = peers.filter((peer) => peer.voter).length;
  const leaders = peers.filter((peer) => peer.leader).length;
  const before = outcome.sourceId ?? recordedFacts(outcome, "inventory-cutover").clusterId;
  const summary = summarise(load);
  const { startsEmpty, usesSnapshot } = REHEARSED_METHODS[method];
  return [
    {
      claim: `${spellCount(replicas)} and one leader`,
      holds: voters === replicas && leaders === 1,
      seen: `${voters} voters, ${leaders} leader`,
    },
    {
      claim: "every node has the cluster id of the source server",
      holds: new Set(clusterIds).size === 1 && clusterIds[0] === before,
      seen: [...new Set(clusterIds)].join(", "),
    },
    {
      claim: "each server runs the OpenBao version that the rehearsal's evidence names",
      holds: rehearsed.length === 1 && outcome.versions.every((version) => version === rehearsed[0]),
      seen: `${outcome.versions.join(", ")}; in the evidence ${rehearsed.join(", ") || "none"}`,
    },
    {
      claim: "each server started to serve once",
      // A restore replaces the store of the first server while it runs, so that server may have started to
      // serve twice. If its pod was restarted since then, the count is 1 again.
      holds: outcome.starts.every(
        (starts, at) => starts === 1 || (starts === 2 && startsEmpty && usesSnapshot && at === 0),
      ),
      seen: `starts: ${outcome.starts.join(", ")}`,
    },
    migrationMethodClaim(outcome, method, seal),
    ...(outcome.seals === undefined ? [] : [sealClaim(outcome.seals, seal)]),
    ...(outcome.tls === undefined ? [] : tlsClaims(outcome.tls, configured, replicas)),
    ...comparisonClaims(outcome, load),
    generatedContentClaim(outcome.contentDifferences),
    {
      claim:
        outcome.sourceId === undefined
          ? "every acknowledged write is readable"
          : "every write acknowledged since the restore is readable",
      ofContent: true,
      holds: acknowledged.checked > 0 && acknowledged.lost.length + acknowledged.wrong.length === 0,
      seen: `${acknowledged.checked} checked, ${acknowledged.lost.length} lost, ${acknowledged.wrong.length} wrong; longest outage ${(longestOutage(load).lengthMs / 1000).toFixed(1)} s, ${summary.failedWrites} failed`,
    },
    readsClaim(load, {
      discarded: outcome.discarded,
      standbysSinceMs:
        replicas > 1 && includesStage(outcome, "verify") ? lastRestartMs(outcome.journal) : undefined,
    }),
    ...outcome.ledger,
    ...abandonedStoreClaims(outcome, load),
    noChangeClaim(noChange),
    {
      claim: "the stack exports the evidence of every stage, bound to this run and plan",
      holds: MIGRATION_STAGES.every((stage) => passed.includes(stage) || !includesStage(outcome, stage)),
      seen:
        "fault" in parsed ? parsed.fault : `run ${parsed.evidence.runId}: ${passed.join(", ") || "no stage"}`,
    },
  ];
}

/** @param differences the result of `verifySource` */
export function generatedContentClaim(differences: readonly string[]): Claim {
  return {
    claim: "the generated content is all there (checked by the rehearsal itself)",
    ofContent: true,
    holds: differences.length === 0,
    seen: differences.slice(0, 3).join("; ") || "no difference",
  };
}

/** Returns the time by which each server had restarted on Raft. Only then can a standby answer reads by itself. */
function lastRestartMs(journal: readonly JournalEntry[]): number {
  return Date.parse(journal.findLast(isEntryOf("restart-nodes", "done", "found"))?.time ?? "");
}

/** Returns the results of the program's last comparison with the live server. */
export function lastComparison(outcome: Outcome): Facts<"compare-restarted"> {
  return recordedFacts(outcome, includesStage(outcome, "verify") ? "compare-restarted" : "compare-cutover");
}

function comparisonClaims(outcome: Outcome, load: LoadLog): Claim[] {
  const compared = lastComparison(outcome);
  const { equal, newer, lost, regressed, deleted, changed, added, excused } = compared;
  return [
    {
      claim: "no item of the content inventory is lost or has gone back to an older version",
      ofContent: true,
      holds: lost === 0 && regressed === 0 && Number(equal) > 0,
      seen: `${equal} equal, ${newer} newer, ${lost} lost`,
    },
    load.changes === undefined
      ? {
          claim: "the content digests before and after are equal",
          ofContent: true,
          holds: compared.sameDigest === true && changed === 0,
          seen: `${changed} changed, ${added} added; keyed digests ${shortDigest(compared.digestBefore)} and ${shortDigest(compared.digestAfter)}`,
        }
      : {
          claim: "the comparison counted the client's deletes, and exempted no item",
          holds: Number(deleted) > 0 && (excused ?? 0) === 0,
          seen: `${deleted} deleted, ${changed} changed, ${added} added, ${excused ?? 0} exempted`,
        },
  ];
}

function shortDigest(digest: unknown): string {
  return typeof digest === "string" ? digest.slice(0, 12) : "none";
}

/**
 * Returns the assertions that only the expected client writes were lost. They apply if the rehearsal
 * discarded data on purpose, by rolling back from Raft to the old store or by restoring an older
 * snapshot file. Otherwise the list is empty.
 */
function abandonedStoreClaims({ givenUp, journal, sourceId }: Outcome, load: LoadLog): Claim[] {
  if (givenUp === undefined) return [];
  const { inWindow, expected, unexpected } = givenUp;
  const isLossAsAnnounced = unexpected.length === 0 && inWindow > 0 && expected.length === inWindow;
  const gone = `${expected.length} of them gone, ${unexpected.length} others gone`;
  if (sourceId !== undefined) {
    return [
      {
        claim: "only writes that came after the snapshot are lost",
        ofContent: true,
        holds: isLossAsAnnounced,
        seen: `${inWindow} writes acknowledged by the old store since the snapshot, ${gone}`,
      },
    ];
  }
  const at = (step: string, kind: EntryKind) => Date.parse(journal.find(isEntryOf(step, kind))?.time ?? "");
  const outage = longestOutage(load, at("rollback-stop", "act"), at("rollback-unseal", "done"));
  return [
    rollbackClaim(journal, `no write for ${(outage.lengthMs / 1000).toFixed(1)} s`),
    {
      claim:
        "only writes that Raft accepted before the rollback are lost, and the abandoned Raft store was not used again",
      ofContent: true,
      holds: isLossAsAnnounced,
      seen: `${inWindow} acknowledged between the cutover and the rollback, ${gone}`,
    },
  ];
}

/**
 * Returns the assertion that shows that the chosen migration method copied, restored or backed up the data
 * correctly.
 */
function migrationMethodClaim(
  outcome: Outcome,
  method: RehearsalOptions["method"],
  { kind }: SourceSeal,
): Claim {
  const properties = REHEARSED_METHODS[method];
  if (properties.copiesEntries) {
    const carried = recordedFacts(outcome, "carry");
    // The Raft store may have more entries than the old store. They were prepared during the trial
    // migration on a copy of the data: Raft's TLS keyring, and any repaired mount tables.
    const [entries, more] = [Number(carried.entries), (carried.tables ?? 0) + (carried.keyrings ?? 0)];
    return {
      claim: "the Raft store equals the old store, entry by entry",
      ofContent: true,
      holds: entries > 0 && entries + more === carried.copied,
      seen: `${entries} entries in both manifests, ${String(carried.copied)} copied${more === 0 ? "" : `, ${more} of them from the trial`}`,
    };
  }
  const taken = recordedFacts(outcome, properties.finalSnapshot ? "final-snapshot" : "snapshot");
  const digest = String(taken.sha256).slice(0, 12);
  const proved = taken.keyProved === true;
  if (properties.keepsStore && kind !== "shamir" && kind !== "file") {
    return {
      claim: "the backup is a complete snapshot",
      holds: Number(taken.stateBytes) > 0,
      seen: `${digest}, ${String(taken.stateBytes)} bytes of state`,
    };
  }
  if (properties.keepsStore) {
    return {
      claim: "the backup is a complete snapshot that the stored key unseals",
      holds: proved,
      seen: `${digest}, ${String(taken.stateBytes)} bytes of state`,
    };
  }
  const restored = recordedFacts(outcome, "restore");
  return {
    claim: `the ${properties.finalSnapshot ? "snapshot of the stopped store" : "existing snapshot file"} was restored, and the stored key unseals it`,
    ofContent: true,
    holds: proved && restored.sha256 === taken.sha256,
    seen: `${digest} taken, ${String(restored.sha256).slice(0, 12)} restored`,
  };
}

/** Returns the results that a step recorded in the migration's journal when it last finished. */
export function recordedFacts<S extends string>(outcome: Outcome, step: KnownStepId<S>): Facts<S> {
  return recordsOf(outcome.journal).step<S>(step).result?.observed ?? ({} as Facts<S>);
}

/** Formats a seal, for example "static, 3 of 5". With auto-unseal, the numbers describe the recovery keys. */
function describeSeal({
  type,
  threshold,
  shares,
}: Pick<SealStatus, "type" | "threshold" | "shares">): string {
  return `${type}, ${threshold} of ${shares}`;
}

/**
 * Checks that each server reports the same seal as the source server. Every server has started on Raft since the
 * migration, so the reported seal is the one that unsealed it.
 */
function sealClaim(seals: readonly string[], { kind, ...counts }: SourceSeal): Claim {
  const source = describeSeal({ type: kind === "people" || kind === "file" ? "shamir" : kind, ...counts });
  return {
    claim: "each server has the same seal as the source server",
    holds: seals.every((one) => one === source),
    seen: [...new Set(seals)].join("; "),
  };
}
