// npm test: runs the parts of parts.ts, and prints the number of tests as its last line.
import { once } from "node:events";
import { down, up } from "../rehearsal/cluster/cluster";
import { ensureTools } from "../rehearsal/tools/tools";
import { clusterRefusal, readMachine } from "./clusterNeeds";
import { countOf, failureLines, failuresOf, hasSummary, skipLines, totalLine } from "./mochaCount";
import { ON_A_CLUSTER, STATIC_CHECKS, UNIT_TESTS, WITHOUT_CLUSTER, type Part } from "./parts";
import { runCommand, type Outcome } from "./runCommand";
import { leftOutLines, runsIn, SCOPE, SCOPES } from "./scopes";

/** `.ci/run` names the second by which the tests must end. Whatever has not passed by then has failed. */
const deadlineMs = Number(process.env["CI_DEADLINE"]) * 1000;
/** The time after the deadline in which the cluster may still be removed. */
const REMOVAL_MS = 90_000;

const results: (Outcome & { readonly name: string; readonly minutes: number })[] = [];

function signalAt(ms: number): AbortSignal {
  return Number.isNaN(ms) ? new AbortController().signal : AbortSignal.timeout(Math.max(0, ms - Date.now()));
}

function failed(output: string): Outcome {
  return { output, count: countOf("", 1) };
}

/** Runs `work`, keeps its result, and returns true if it has passed. */
async function measure(name: string, work: () => Promise<Outcome>): Promise<boolean> {
  const started = Date.now();
  const outcome = await work().catch((error: unknown) => failed(String(error)));
  results.push({ name, minutes: (Date.now() - started) / 60_000, ...outcome });
  return outcome.count.failed === 0;
}

/** Counts work in this process as one test, which fails if the work throws or has not ended in time. */
function runHere(name: string, work: () => Promise<void>, limitMs: number): Promise<boolean> {
  console.log(`\n=== ${name}`);
  const late = once(signalAt(limitMs), "abort").then(() => failed("It did not end in time."));
  return measure(name, () =>
    Promise.race([work().then(() => ({ output: "", count: countOf("", 0) })), late]),
  );
}

/** @param live shows the output as it comes. Only one of the parts that run at a time can do that */
function runPart({ name, command }: Part, live: boolean): Promise<boolean> {
  return measure(name, async () => {
    if (Date.now() > deadlineMs) return failed("The time was up before it began.");
    if (live) console.log(`\n=== ${name}`);
    const outcome = await runCommand(command, { live, stop: signalAt(deadlineMs) });
    if (!live) console.log(`\n=== ${name}\n${outcome.output}`);
    const hasEndedEarly = command.some((word) => word.endsWith("/mocha")) && !hasSummary(outcome.output);
    return hasEndedEarly ? failed(outcome.output) : outcome;
  });
}

async function setUp(): Promise<void> {
  await ensureTools(console.log);
  await up(console.log);
}

/** Runs the parts that need only Node and Git. */
async function runQuickParts(isWanted: (part: Part) => boolean): Promise<void> {
  const hasUnitTests = isWanted(UNIT_TESTS);
  const runStaticChecks = async (): Promise<void> => {
    for (const part of STATIC_CHECKS.filter(isWanted)) await runPart(part, !hasUnitTests);
  };
  await Promise.all([hasUnitTests && runPart(UNIT_TESTS, true), runStaticChecks()]);
}

/**
 * Runs two parts at a time. The first lane has the cluster, and the second the parts that need none. A lane that has
 * ended its own parts helps the other. For that, the second needs `hasSecondCluster`, and builds a cluster for each row.
 */
async function runParts(isWanted: (part: Part) => boolean, hasSecondCluster: boolean): Promise<void> {
  const [beside, waiting] = [WITHOUT_CLUSTER.filter(isWanted), ON_A_CLUSTER.filter(isWanted)];
  const needsCluster = waiting.length > 0;
  const refusal = needsCluster ? clusterRefusal(readMachine(), process.argv.slice(2)) : undefined;
  if (refusal !== undefined) {
    console.error(refusal);
    process.exit(1);
  }
  await runQuickParts(isWanted);
  if (needsCluster && !(await runHere("the tools and the cluster", setUp, deadlineMs))) return;
  const take = (fits: (part: Part) => boolean): Part | undefined => {
    const at = waiting.findIndex(fits);
    return at < 0 ? undefined : waiting.splice(at, 1)[0];
  };
  const firstLane = async (): Promise<void> => {
    const isOwn = ({ from, isMovable }: Part): boolean => !isMovable || from !== "--all";
    for (let part; (part = take(isOwn) ?? take(() => true) ?? beside.shift());) await runPart(part, true);
  };
  const secondLane = async (): Promise<void> => {
    for (let part; (part = beside.shift());) await runPart(part, false);
    for (let part; hasSecondCluster && (part = take(({ isMovable }) => isMovable === true));)
      await runPart({ ...part, command: ["test/e2e/secondCluster.sh", ...part.command] }, false);
  };
  await Promise.all([firstLane(), secondLane()]);
  // The cluster's removal is a test, too: it throws by name at anything that it leaves.
  if (needsCluster && process.env["KEEP_CLUSTER"] !== "1")
    await runHere("the cluster's removal", () => down(console.log), deadlineMs + REMOVAL_MS);
}

function report(leftOut: readonly string[]): void {
  const failures = results.filter(({ count }) => count.failed > 0);
  for (const { name, output } of failures) console.log(`\n=== failed: ${name}\n${failuresOf(output)}`);
  console.log();
  for (const { name, count, minutes } of results)
    console.log(`${name} (${minutes.toFixed(1)} minutes): ${totalLine([count])}`);
  for (const line of failures.flatMap(({ output }) => failureLines(output))) console.log(`FAILED ${line}`);
  const notRun = [...skipLines(results.map(({ output }) => output).join("\n")), ...leftOut];
  if (notRun.length > 0) console.log(`\n${notRun.join("\n")}`);
  // Work that did not end in time must neither keep this process alive nor print after the last line.
  process.stdout.write(`\n${totalLine(results.map(({ count }) => count))}\n`, () =>
    process.exit(failures.length === 0 ? 0 : 1),
  );
}

const [option = "", ...named] = process.argv.slice(2);
const names = [UNIT_TESTS, ...STATIC_CHECKS, ...WITHOUT_CLUSTER, ...ON_A_CLUSTER].map(({ name }) => name);
const scope = SCOPES.find((one) => one === option);
if (option === "--only" && named.length > 0 && named.every((name) => names.includes(name)))
  void runParts(({ name }) => named.includes(name), false).then(() => report([]));
else if (named.length === 0 && scope !== undefined) {
  process.env[SCOPE] = scope;
  void runParts(({ from }) => runsIn(from), scope === "--all").then(() => report(leftOutLines(scope)));
} else {
  const found = process.argv.slice(2).join(" ");
  console.error(
    `npm test: ${found}: expected nothing, ${SCOPES.slice(1).join(", ")}, or --only with any of: ${names.join(", ")}`,
  );
  process.exitCode = 2;
}
