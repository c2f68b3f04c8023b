// The client load: a program that writes to and reads from OpenBao at a steady rate, and prints one JSON line
// for each attempt (../loadLog.ts parses them). It runs in a pod that has only Node.
//
// - It reads through OpenBao's main Service, on connections that it keeps open, as clients in the cluster do.
//   With --changes, it also deletes and recreates items on these connections.
// - It writes through the Service that the Ingress currently names, as clients behind an ingress controller do.
//   Each of these writes opens a new connection, because an open one would hide a Service without endpoints.
// - It keeps one more connection to a standby, on which it reads each secret as soon as it has written it.
// - With --encrypt, it keeps a connection to the leader, on which it encrypts and decrypts (encryption.ts).
// - With --identity-role, it keeps another one, on which it has its identity token validated (identityToken.ts).
//
// With --go-client NAME=HOST:PORT, it instead hands its writes and reads to these Go clients in turn (objects/goClients.ts).
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { parseArgs } from "node:util";
import { Caller, type Answer } from "./caller.ts";
import { isAcknowledged, MARK, plannedChanges, requestOf } from "./changes.ts";
import { Encrypter } from "./encryption.ts";
import { IdentityTokenHolder } from "./identityToken.ts";
import { followIngress } from "./ingress.ts";
import { withRetries } from "./retries.ts";

/**
 * Limit for concurrent requests. It is high because each request may last for three timeouts and two waits
 * between retries.
 */
const MAX_IN_FLIGHT = 1000;
/**
 * Limit for concurrent reads. 64 reads at once can lock up a KV v2 mount on Raft (docs/raft-differences.md).
 */
const MAX_OPEN_READS = 16;
/** The client makes one change of changes.ts for this many writes. */
const WRITES_PER_CHANGE = 4;
/** The client uses its connection to a standby once for this many writes, and at least every two seconds. */
const [WRITES_PER_STANDBY_ROUND, LONGEST_STANDBY_PAUSE_MS] = [5, 2000];
/** The status with which an unsealed standby answers sys/health. */
const STANDBY = 429;
/** How often the client asks who leads, and how long it waits for a leader that may be frozen. */
const [LEADER_POLL_MS, LEADER_TIMEOUT_MS] = [200, 5000];
const MAX_ERROR_LENGTH = 300;
/** If a tick is later than this, the client reports that its own process did not run. */
const SHORTEST_REPORTED_PAUSE_MS = 1000;

const { values: flags } = parseArgs({
  options: {
    address: { type: "string", default: "" },
    ingress: { type: "string" },
    "go-client": { type: "string", multiple: true, default: [] },
    prefix: { type: "string", default: "" },
    changes: { type: "string" },
    encrypt: { type: "string" },
    provoke: { type: "boolean", default: false },
    "identity-role": { type: "string" },
    overwrite: { type: "boolean", default: false },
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

const intervalMs = Number(flags["interval-ms"]);

/** Calls OpenBao's main Service. */
const server = new Caller(flags.address, options);
/** Calls the Service to which writes go. Undefined until the Ingress has been read. */
let writeTarget = flags.ingress === undefined ? writerTo(flags.address) : undefined;
/** Also calls the main Service, one request at a time, so that it has a single connection to it. */
const standby = new Caller(flags.address, options);
/** The callers of the Go clients, each with its name. */
const goClients = new Map(
  flags["go-client"].map((flag) => {
    const [name = "", address = ""] = flag.split("=");
    return [new Caller(address, { ...options, trust: undefined }), name];
  }),
);
const openReads = new Map<Caller, number>();
const inFlight = new Set<Promise<unknown>>();
const ended = new AbortController();
const ending = { signal: ended.signal };
let ticker: NodeJS.Timeout | undefined;
let nextTickMs = Infinity;
let sequence = 0;
let acknowledged = 0;
/** Sequence number of the newest acknowledged write, which a faulty migration would lose first. */
let newest = 0;

function print(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function writerTo(address: string): Caller {
  return new Caller(address, { ...options, newConnections: true });
}

/**
 * Makes one request with retries, prints a line for each attempt, and returns true if the last answer was
 * HTTP 200.
 * @param fields identify the request in the log
 * @param judge returns the reason why an answer counts as a failure, or undefined
 */
async function request(
  to: Caller,
  fields: { readonly o: "W" | "R"; readonly n: number; readonly w?: number },
  call: (redirect?: string) => Promise<Answer>,
  judge = (answer: Answer) => answer.why,
): Promise<boolean> {
  let t = 0;
  const client = goClients.get(to);
  const attempt = async (redirect?: string) => {
    const s = Date.now();
    const answer = await call(redirect);
    const { code: c, body, isReused } = answer;
    const why = judge(answer);
    // A retry or a new connection may have reached another server than the one that said it is a standby.
    const onStandby = (to === standby && t === 0 && isReused) || undefined;
    const error = c >= 500 ? body.slice(0, MAX_ERROR_LENGTH) : undefined;
    print({ ...fields, t: ++t, s, e: Date.now(), ok: why === undefined, c, why, client, onStandby, error });
    return answer;
  };
  // A Go client retries by itself. Other requests keep their retries while the client ends, because they would
  // otherwise count as failed.
  const { code } = await (client === undefined ? withRetries(attempt, (ms) => delay(ms, true)) : attempt());
  return code === 200;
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
      const [method, path, body] = requestOf(change);
      const answer = await server.call(method, path, body, address);
      print({ o: "change", attempt: { ...change, n: ++n, endMs: Date.now(), code: answer.code } });
      return answer;
    };
    do {
      if (!(await pause(WRITES_PER_CHANGE * intervalMs))) return;
    } while (!isAcknowledged(await withRetries(attempt, pause)));
  }
}

function pathOf(seq: number): string {
  return `/v1/${flags.prefix}/${flags.overwrite ? "only" : seq}`;
}

/** Returns true if the write was acknowledged. */
async function write(to: Caller, seq: number): Promise<boolean> {
  const body = JSON.stringify({ data: { seq, value: `${MARK}-${seq.toString(16).padStart(16, "0")}` } });
  const call = (redirect?: string) => to.call("POST", pathOf(seq), body, redirect);
  if (!(await request(to, { o: "W", n: seq }, call))) return false;
  acknowledged++;
  newest = Math.max(newest, seq);
  return true;
}

/** Reads the secret of the acknowledged write `seq`. */
async function read(to: Caller, n: number, seq: number): Promise<void> {
  const expected = flags.overwrite ? MARK : `"seq":${seq},`;
  const judge = ({ code, body, why }: Answer) =>
    code === 404 ? "lost" : code === 200 && !body.includes(expected) ? "other-data" : why;
  const count = (change: number) => openReads.set(to, (openReads.get(to) ?? 0) + change);
  const call = (redirect?: string) => {
    count(1);
    return to.call("GET", pathOf(seq), "", redirect).finally(() => count(-1));
  };
  await request(to, { o: "R", n, w: seq }, call, judge);
}

/**
 * Acts as a client whose connection the main Service has led to a standby. It asks the server for its role before
 * each round, and reconnects until it has a standby, so it finds one again after each restart and election.
 */
async function useStandby(): Promise<void> {
  while (await pause(Math.min(WRITES_PER_STANDBY_ROUND * intervalMs, LONGEST_STANDBY_PAUSE_MS))) {
    if ((await standby.call("GET", "/v1/sys/health")).code !== STANDBY) {
      standby.disconnect();
      continue;
    }
    const seq = ++sequence;
    if (await write(standby, seq)) await read(standby, seq, seq);
  }
}

/** Gives a task a connection of its own for the leader, and runs its rounds until the client ends. */
async function useLeader(createTask: (leader: Caller) => { runRound(): Promise<void> }): Promise<void> {
  const task = createTask(new Caller(flags.address, { ...options, timeoutMs: LEADER_TIMEOUT_MS }));
  do await task.runRound();
  while (await pause(LEADER_POLL_MS));
}

function useTransit(id: string): Promise<void> {
  const settings = { id, provokes: flags.provoke };
  return useLeader((leader) => new Encrypter(leader, settings, (event) => print({ o: "transit", event })));
}

function useIdentityToken(role: string): Promise<void> {
  return useLeader(
    (leader) => new IdentityTokenHolder(leader, role, (check) => print({ o: "identity", check })),
  );
}

function start(work: () => Promise<unknown>): void {
  // Skip this request: so many are already waiting for their timeout that one more would add no information.
  if (inFlight.size >= MAX_IN_FLIGHT) return;
  const running = work().finally(() => inFlight.delete(running));
  inFlight.add(running);
}

/**
 * Starts a write, and a read if possible, without waiting for earlier requests. Otherwise a hung server would
 * distort the measured outage.
 */
function tick(): void {
  const now = Date.now();
  if (now - nextTickMs > SHORTEST_REPORTED_PAUSE_MS) print({ o: "pause", s: nextTickMs, e: now });
  nextTickMs = now + intervalMs;
  if (writeTarget === undefined) return;
  const seq = ++sequence;
  const goClient = [...goClients.keys()][seq % goClients.size];
  const [writer, reader] = [goClient ?? writeTarget, goClient ?? server];
  start(() => write(writer, seq));
  // Each Go client has its own share of the limit, so that a stuck one does not stop the reads of the others.
  const mayRead = (openReads.get(reader) ?? 0) < MAX_OPEN_READS / Math.max(1, goClients.size);
  if (newest > 0 && mayRead) start(() => read(reader, seq, newest));
}

/** Starts the requests, as soon as each Go client is up and has connected to a server. */
async function begin(): Promise<void> {
  for (const goClient of goClients.keys())
    while ((await goClient.call("GET", "/v1/sys/health?standbyok=true")).code !== 200)
      if (!(await pause(intervalMs))) return;
  if (ended.signal.aborted) return;
  ticker = setInterval(tick, intervalMs);
  if (flags.changes !== undefined) inFlight.add(makeChanges(flags.changes));
  if (goClients.size === 0) inFlight.add(useStandby());
}

async function end(): Promise<void> {
  clearInterval(ticker);
  ended.abort();
  await Promise.all(inFlight);
  print({ o: "end", s: Date.now(), acknowledged });
  for (const goClient of goClients.keys()) await goClient.call("POST", "/proxy/v1/quit");
  // Wait, so that the rehearsal receives the last log line before the container is removed.
  await delay(1000);
  process.exit(0);
}

print({ o: "start", s: Date.now(), prefix: flags.prefix });
void begin();
if (flags.encrypt !== undefined) inFlight.add(useTransit(flags.encrypt));
if (flags["identity-role"] !== undefined) inFlight.add(useIdentityToken(flags["identity-role"]));
process.once("SIGTERM", () => void end());
if (flags.ingress !== undefined)
  void followIngress(flags.ingress, (address) => {
    if (writeTarget?.address === address) return;
    writeTarget = writerTo(address);
    print({ o: "road", s: Date.now(), address });
  });
