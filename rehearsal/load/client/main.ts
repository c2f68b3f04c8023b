// The client load: a program that writes to and reads from OpenBao at a steady rate, and prints one JSON line
// for each attempt (../loadLog.ts parses them). It writes through the Service that the Ingress currently
// names, as clients behind an ingress controller do. It reads through OpenBao's main Service, as clients in
// the cluster do. With --changes, it also deletes and recreates items. It runs in a pod that has only Node.
// With --in-turn, it uses the given Services in turn instead: request N goes to number N modulo their count.
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { parseArgs } from "node:util";
import { Caller, type Answer } from "./caller";
import { isAcknowledged, MARK, plannedChanges, requestOf } from "./changes";
import { followIngress } from "./ingress";
import { withRetries } from "./retries";

/**
 * Limit for concurrent requests. It is high because each request may last for three timeouts and two waits
 * between retries.
 */
const MAX_IN_FLIGHT = 1000;
/**
 * Limit for concurrent reads. 64 reads at once can lock up a KV v2 mount on Raft (docs/troubleshooting.md).
 */
const MAX_OPEN_READS = 16;
/** The client makes one change of changes.ts for this many writes. */
const WRITES_PER_CHANGE = 4;

const { values: flags } = parseArgs({
  options: {
    address: { type: "string", default: "" },
    ingress: { type: "string" },
    "in-turn": { type: "string", multiple: true, default: [] },
    prefix: { type: "string", default: "" },
    changes: { type: "string" },
    "interval-ms": { type: "string" },
    "timeout-ms": { type: "string" },
    "token-file": { type: "string", default: "/token/token" },
    "ca-file": { type: "string" },
  },
});
const options = {
  token: readFileSync(flags["token-file"], "utf8").trim(),
  timeoutMs: Number(flags["timeout-ms"]),
  trust:
    flags["ca-file"] === undefined ? undefined : createSecureContext({ ca: readFileSync(flags["ca-file"]) }),
};

/** Calls OpenBao's main Service. */
const server = new Caller(flags.address, options);
/** Calls the Service to which writes go. Undefined until the Ingress has been read. */
let writeTarget = flags.ingress === undefined ? server : undefined;
const inTurn = flags["in-turn"].map((address) => new Caller(address, options));
const inFlight = new Set<Promise<void>>();
const ended = new AbortController();
const ending = { signal: ended.signal };
let openReads = 0;
let acknowledged = 0;
/** Sequence number of the newest acknowledged write, which a faulty migration would lose first. */
let newest = 0;

function print(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

/**
 * Makes one request with retries, prints a line for each attempt, and returns true if the last answer was
 * HTTP 200.
 * @param judge returns the reason why an answer counts as a failure, or undefined
 */
async function request(
  o: "W" | "R",
  n: number,
  call: (redirected?: Caller) => Promise<Answer>,
  judge = (answer: Answer) => answer.why,
): Promise<boolean> {
  let t = 0;
  const attempt = async (address?: string) => {
    const s = Date.now();
    const answer = await call(address === undefined ? undefined : new Caller(address, options));
    const why = judge(answer);
    print({ o, n, t: ++t, s, e: Date.now(), ok: why === undefined, c: answer.code, why });
    return answer;
  };
  // A request keeps its retries while the client ends, because it would otherwise count as failed.
  return (await withRetries(attempt, (ms) => delay(ms, true))).code === 200;
}

/** Waits, and returns false if the client is ending. */
function pause(ms: number): Promise<boolean> {
  return delay(ms, true, ending).catch(() => false);
}

/**
 * Makes one change at a time, and repeats it until it is acknowledged. An outage therefore leaves the state of only one
 * item in doubt.
 */
async function makeChanges(id: string): Promise<void> {
  let n = 0;
  for (const change of plannedChanges(id)) {
    const attempt = async (address?: string): Promise<Answer> => {
      const to = address === undefined ? (writeTarget ?? server) : new Caller(address, options);
      const answer = await to.call(...requestOf(change));
      print({ o: "change", attempt: { ...change, n: ++n, endMs: Date.now(), code: answer.code } });
      return answer;
    };
    do {
      if (!(await pause(WRITES_PER_CHANGE * Number(flags["interval-ms"])))) return;
    } while (!isAcknowledged(await withRetries(attempt, pause)));
  }
}

async function write(seq: number): Promise<void> {
  const body = JSON.stringify({ data: { seq, value: `${MARK}-${seq.toString(16).padStart(16, "0")}` } });
  const call = (to = inTurn[seq % inTurn.length] ?? writeTarget ?? server) =>
    to.call("POST", `/v1/${flags.prefix}/${seq}`, body);
  if (!(await request("W", seq, call))) return;
  acknowledged++;
  newest = Math.max(newest, seq);
}

async function read(n: number, seq: number): Promise<void> {
  const judge = ({ code, body, why }: Answer) =>
    code === 404 ? "lost" : code === 200 && !body.includes(`"seq":${seq},`) ? "other-data" : why;
  const call = (to = inTurn[n % inTurn.length] ?? server) => {
    openReads++;
    return to.call("GET", `/v1/${flags.prefix}/${seq}`).finally(() => openReads--);
  };
  await request("R", n, call, judge);
}

function start(work: () => Promise<void>): void {
  // Skip this request: so many are already waiting for their timeout that one more would add no information.
  if (inFlight.size >= MAX_IN_FLIGHT) return;
  const running = work().finally(() => inFlight.delete(running));
  inFlight.add(running);
}

/**
 * Starts a write, and a read if possible, without waiting for earlier requests. Otherwise a hung server would
 * distort the measured outage.
 */
function tick(seq: number): void {
  if (writeTarget === undefined) return;
  start(() => write(seq));
  if (newest > 0 && openReads < MAX_OPEN_READS) start(() => read(seq, newest));
}

async function end(): Promise<void> {
  clearInterval(ticker);
  ended.abort();
  await Promise.all(inFlight);
  print({ o: "end", s: Date.now(), acknowledged });
  // Wait, so that the rehearsal receives the last log line before the container is removed.
  await delay(1000);
  process.exit(0);
}

print({ o: "start", s: Date.now(), prefix: flags.prefix });
let ticks = 0;
const ticker = setInterval(() => tick(++ticks), Number(flags["interval-ms"]));
if (flags.changes !== undefined) inFlight.add(makeChanges(flags.changes));
process.once("SIGTERM", () => void end());
if (flags.ingress !== undefined)
  void followIngress(flags.ingress, (address) => {
    if (writeTarget?.address === address) return;
    writeTarget = new Caller(address, options);
    print({ o: "road", s: Date.now(), address });
  });
