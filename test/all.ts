// npm test: runs the parts of parts.ts as schedule.ts decides, and prints the number of tests as its last line.
import { once } from "node:events";
import { down, up } from "../rehearsal/cluster/cluster";
import { ensureTools } from "../rehearsal/tools/tools";
import { countOf, failureLines, failuresOf, leftOut, totalLine } from "./mochaCount";
import { LONG_MINUTES, partsOutside, planOf, SCOPES, SET_UP, type Scope, type TestPart } from "./parts";
import { runCommand } from "./runCommand";
import { Schedule, type Outcome, type Result } from "./schedule";

/** The minutes at which `--long` stops counting skipped tests, and stops waiting for the cluster's removal. */
const COUNTED_MINUTES = LONG_MINUTES + 1.5;
const REMOVED_MINUTES = LONG_MINUTES + 3.5;

/** `.ci/run` installs packages before this process starts, and passes the second at which it began. */
const startedMs = Number(process.env["CI_STARTED_AT"]) * 1000 || Date.now();
const minutesNow = (): number => (Date.now() - startedMs) / 60_000;

/** Counts work in this process as one test, which fails if the work throws or has not ended when `stop` is aborted. */
function outcomeOf(work: Promise<void>, stop: AbortSignal): Promise<Outcome> {
  const stopped = (stop.aborted ? Promise.resolve() : once(stop, "abort")).then(() => {
    throw new Error("It did not end in time.");
  });
  return Promise.race([work, stopped]).then(
    () => ({ output: "", count: countOf("", 0) }),
    (error: unknown) => ({
      output: error instanceof Error ? error.message : String(error),
      count: countOf("", 1),
    }),
  );
}

async function setUp(): Promise<void> {
  await ensureTools(console.log);
  await up(console.log);
}

async function runAll(scope: Scope): Promise<Result[]> {
  const isLimited = scope === "--long";
  const signalAt = (minute: number): AbortSignal =>
    isLimited
      ? AbortSignal.timeout(Math.max(0, Math.round((minute - minutesNow()) * 60_000)))
      : new AbortController().signal;
  const plan = planOf(scope);

  async function run(part: TestPart, stop: AbortSignal): Promise<Outcome> {
    const live = !plan.beside.includes(part);
    if (live) console.log(`\n=== ${part.name}`);
    if (part === SET_UP) return outcomeOf(setUp(), stop);
    const command = part.onSecondCluster ? ["test/e2e/secondCluster.sh", ...part.command] : part.command;
    const outcome = await runCommand(command, { live, stop });
    if (!live) console.log(`\n=== ${part.name}\n${outcome.output}`);
    return outcome;
  }

  async function skip({ command }: TestPart): Promise<Outcome> {
    const stop = signalAt(COUNTED_MINUTES);
    const { count, output } = await runCommand([...command, "--dry-run"], { live: false, stop });
    // If there was no time to count its tests, the part counts as one.
    return { output, count: stop.aborted ? { passed: 0, failed: 0, skipped: 1 } : leftOut(count) };
  }

  const schedule = new Schedule(plan, { now: minutesNow, run, skip }, isLimited ? LONG_MINUTES : Infinity);
  if (isLimited) setTimeout(() => schedule.timeIsUp(), (LONG_MINUTES - minutesNow()) * 60_000);
  const results = await schedule.run();
  for (const part of partsOutside(scope)) {
    const summary = `left out; npm test -- ${part.from} runs it`;
    results.push({ name: part.name, summary, ...(await skip(part)) });
  }
  if (process.env["KEEP_CLUSTER"] === "1") return results;
  // The cluster's removal is a test, too: it throws by name at anything that it leaves.
  const removal = await outcomeOf(down(console.log), signalAt(REMOVED_MINUTES));
  const summary = removal.count.failed === 0 ? "nothing is left" : "not finished";
  return [...results, { name: "the cluster's removal", summary, ...removal }];
}

function report(results: readonly Result[]): void {
  const failed = results.filter(({ count }) => count.failed > 0);
  for (const { name, output } of failed) console.log(`\n=== failed: ${name}\n${failuresOf(output)}`);
  console.log();
  for (const { name, count, summary } of results) console.log(`${name} (${summary}): ${totalLine([count])}`);
  for (const line of failed.flatMap(({ output }) => failureLines(output))) console.log(`FAILED ${line}`);
  // Work that did not end in time must neither keep this process alive nor print after the last line.
  process.stdout.write(`\n${totalLine(results.map(({ count }) => count))}\n`, () =>
    process.exit(failed.length === 0 ? 0 : 1),
  );
}

const words = process.argv.slice(2).join(" ");
const scope = SCOPES.find((one) => one === words);
if (scope === undefined) {
  console.error(`npm test: ${words}: expected nothing, -- --long or -- --all`);
  process.exitCode = 2;
} else void runAll(scope).then(report);
