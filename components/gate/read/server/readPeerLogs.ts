// Reads from the servers' logs which of them cannot reach each other. A server's own status does not show that.
import { podsPath } from "../../../cluster/paths.ts";
import type { PodView } from "../../../cluster/readWorkload.ts";
import { redactLine } from "../../../jobs/start/podWarnings.ts";
import { logEntries } from "../../../server/logEntries.ts";
import { READ_LINES } from "../../../server/podTrouble.ts";
import { known, valueOr, type Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";
import { hasTimedOut, type ServerAnswer, type ServerAnswers } from "./readServers.ts";

/** Raft and retry_join repeat a failed request within this time, so an older line describes no present fault. */
const RECENT_SECONDS = 45;
/** A server that hangs while it joins also asks itself, so each of its attempts takes 62 s. */
const HANGING_SECONDS = 90;
/** A server opens its cluster port once, when it is unsealed, which is near the start of its log. */
const START_BYTES = 128 * 1024;
const FAILED_REQUEST = /failed to (?:heartbeat to|make requestVote RPC|get raft challenge)/;
const FOUND_LEADER = /entering (?:follower|leader) state/;
const FAILED_ELECTION = /Election timeout reached/;
/** Only a server without Raft data logs these lines. */
const LACKS_DATA = /failed to retry join raft cluster|security barrier not initialized/;
const HAS_DATA = /successfully joined the raft cluster|returning from raft join|vault is unsealed/;
/** The leader logs all members whenever it changes one. */
const NEW_MEMBERS = /updating configuration/;
const NON_VOTER = /Suffrage:Nonvoter ID:(\S+) Address:([\w-]+)/g;

export interface PeerLog {
  /** The newest line about a failed request to each other server, by pod name. Secrets are removed. */
  readonly failures: Readonly<Record<string, string>>;
  /** True if the server has called an election in vain, and has not heard from a leader since. */
  readonly seeksLeader: boolean;
  /** True if the server has no Raft data, and has not joined a leader yet. */
  readonly triesToJoin: boolean;
  /** The servers that this one, as the leader, has lately added to the cluster without a vote. */
  readonly nonVoters?: readonly string[];
  /** Present if the server could not open its cluster port, because it was in use. */
  readonly takenPort?: { readonly port: string; readonly line: string };
}

/** The logs of the servers that answer or hang, by pod name. */
export type PeerLogs = Readonly<Record<string, PeerLog>>;

/** Returns true if the server's log shows that it takes no part in the quorum, although it may be unsealed. */
export function isCutOff(logs: Observed<PeerLogs>, pod: string): boolean {
  const log = valueOr(logs, undefined)?.[pod];
  return log?.seeksLeader === true || log?.takenPort !== undefined;
}

export async function readPeerLogs(
  reader: Reader,
  pods: readonly PodView[],
  answers: ServerAnswers,
): Promise<Observed<PeerLogs>> {
  // A single pod may be an empty server that keeps the others from starting.
  if (pods.length < 2 && !pods.some(({ name }) => mayBeJoining(answers[name]))) return known({});
  const names = pods.map(({ name }) => name);
  return reader.read("the servers' logs", async (kube) => {
    const entries = pods
      .filter(({ name }) => answers[name]?.known === true || hasTimedOut(answers[name]))
      .map(async ({ name, container }) => {
        const read = (query: Record<string, string>): Promise<string> => {
          const path = `${podsPath(reader.config.namespace)}/${name}/log`;
          return kube.text(path, { container, ...query }).catch(() => "");
        };
        const hangs = hasTimedOut(answers[name]);
        const [start, recent] = await Promise.all([
          read({ limitBytes: String(START_BYTES) }),
          read({ sinceSeconds: String(hangs ? HANGING_SECONDS : RECENT_SECONDS), tailLines: READ_LINES }),
        ]);
        const peers = names.filter((one) => one !== name);
        const log: PeerLog = { ...summarise(logEntries(recent), peers), ...findTakenPort(start.split("\n")) };
        // The failed requests of a server that hangs say nothing about the network.
        const ofHanging: PeerLog = { failures: {}, seeksLeader: false, triesToJoin: log.triesToJoin };
        return [name, hangs ? ofHanging : log] as const;
      });
    return Object.fromEntries(await Promise.all(entries));
  });
}

function mayBeJoining(answer: ServerAnswer | undefined): boolean {
  const seal = answer?.known === true ? answer.value.seal : undefined;
  return hasTimedOut(answer) || (seal?.storageType === "raft" && seal.sealed);
}

function summarise(lines: readonly string[], peers: readonly string[]): PeerLog {
  const failed = lines.filter((line) => FAILED_REQUEST.test(line));
  const failures = peers.flatMap((peer) => {
    const line = failed.findLast((one) => one.split(/[^\w-]/).includes(peer));
    return line === undefined ? [] : [[peer, redactLine(line, 500)] as const];
  });
  const lastOf = (pattern: RegExp): number => lines.findLastIndex((line) => pattern.test(line));
  const members = [...(lines[lastOf(NEW_MEMBERS)] ?? "").matchAll(NON_VOTER)];
  const nonVoters = peers.filter((peer) => members.some(([, id, host]) => id === peer || host === peer));
  return {
    failures: Object.fromEntries(failures),
    seeksLeader: lastOf(FAILED_ELECTION) > lastOf(FOUND_LEADER),
    triesToJoin: lastOf(LACKS_DATA) > lastOf(HAS_DATA),
    ...(nonVoters.length > 0 && { nonVoters }),
  };
}

/** A server with several listeners opens a cluster port for each. Only the port that it advertises matters. */
function findTakenPort(lines: readonly string[]): Pick<PeerLog, "takenPort"> {
  const port =
    lines.flatMap((line) => /^\s*Cluster Address: .*:(\d+)\s*$/.exec(line)?.[1] ?? [])[0] ?? "8201";
  const ofPort = lines.filter(
    (line) => line.includes("cluster-listener") && new RegExp(`:${port}\\b`).test(line),
  );
  const line = ofPort.find((one) => one.includes("address already in use"));
  const isServed = ofPort.some((one) => one.includes("serving cluster requests"));
  return line === undefined || isServed ? {} : { takenPort: { port, line: redactLine(line) } };
}
