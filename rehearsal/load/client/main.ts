// The client load: writes and reads OpenBao at a steady pace, and prints one JSON line an attempt (../loadLog.ts reads them).
// It goes through the Service that the Ingress names at each moment, and so meets what clients behind an ingress controller
// meet. It runs in a pod with nothing but Node.
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { parseArgs } from "node:util";
import { Caller, type Answer } from "./caller";
import { followIngress } from "./ingress";

const TRIES = 2;
const MAX_IN_FLIGHT = 64;
/** An acknowledged entry is read after each so many writes. */
const READ_EVERY = 5;
/** In parts: the leak scan looks for this text in the ConfigMap that holds this program, too. */
const MARK = ["canary", "load"].join("-");

const { values: flags } = parseArgs({
  options: {
    address: { type: "string", default: "" },
    ingress: { type: "string" },
    prefix: { type: "string", default: "" },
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

/** OpenBao's own Service. */
const server = new Caller(flags.address, options);
/** Where writes and reads go; undefined until the Ingress was read. */
let road = flags.ingress === undefined ? server : undefined;
const inFlight = new Set<Promise<void>>();
let acknowledged = 0;
/** The newest acknowledged entry, which a careless move would lose first. */
let newest = 0;

function print(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function printAttempt(o: "W" | "R", n: number, t: number, s: number, { code, why }: Answer): void {
  print({ o, n, t, s, e: Date.now(), ok: why === undefined, c: code, why });
}

function callEntry(method: string, seq: number, body?: string): Promise<Answer> {
  return (road ?? server).call(method, `/v1/${flags.prefix}/${seq}`, body);
}

async function write(seq: number): Promise<void> {
  const body = JSON.stringify({ data: { seq, value: `${MARK}-${seq.toString(16).padStart(16, "0")}` } });
  for (let attempt = 1; attempt <= TRIES; attempt++) {
    const started = Date.now();
    const answer = await callEntry("POST", seq, body);
    printAttempt("W", seq, attempt, started, answer);
    if (answer.code !== 200) continue;
    acknowledged++;
    newest = Math.max(newest, seq);
    return;
  }
}

async function read(seq: number): Promise<void> {
  const started = Date.now();
  const answer = await callEntry("GET", seq);
  const isOther = answer.code === 200 && !answer.body.includes(`"seq":${seq},`);
  const why = answer.code === 404 ? "lost" : isOther ? "other-data" : answer.why;
  printAttempt("R", seq, 1, started, { ...answer, why });
}

/** Tells a server that is down from one to which the Ingress does not lead. */
async function lookAtServer(): Promise<void> {
  const asked = Date.now();
  if ((await server.call("GET", "/v1/sys/health")).code === 200) print({ o: "up", s: asked });
}

function start(work: () => Promise<void>): void {
  // Every slot waits for its own timeout: another one would say nothing new.
  if (inFlight.size >= MAX_IN_FLIGHT) return;
  const running = work().finally(() => inFlight.delete(running));
  inFlight.add(running);
}

/** Starts a write whatever the ones before do: a hung server must not hide the length of an outage. */
function tick(seq: number): void {
  if (road === undefined) return;
  start(() => write(seq));
  if (seq % READ_EVERY !== 0) return;
  start(lookAtServer);
  if (newest > 0) start(() => read(newest));
}

async function end(): Promise<void> {
  clearInterval(ticker);
  await Promise.all(inFlight);
  print({ o: "end", s: Date.now(), acknowledged });
  // Whoever follows this log gets the last line before the container is gone.
  await delay(1000);
  process.exit(0);
}

print({ o: "start", s: Date.now(), prefix: flags.prefix });
let ticks = 0;
const ticker = setInterval(() => tick(++ticks), Number(flags["interval-ms"]));
process.once("SIGTERM", () => void end());
if (flags.ingress !== undefined)
  void followIngress(flags.ingress, (address) => {
    if (road?.address === address) return;
    road = new Caller(address, options);
    print({ o: "road", s: Date.now(), address });
  });
