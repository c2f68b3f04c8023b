// Runs the parts of `npm test` and `npm run check`, keeps their results, and prints the number of tests as the last line.
import { once } from "node:events";
import { countOf, failureLines, failuresOf, hasSummary, skipLines, totalLine } from "./mochaCount.ts";
import { UNIT_TESTS, type Part } from "./parts.ts";
import { runCommand, type Outcome } from "./runCommand.ts";
import { fitsIn } from "./timeBudget.ts";

/** `.ci/run` names the second by which the tests must end. Whatever has not passed by then has failed. */
const deadlineMs = Number(process.env["CI_DEADLINE"]) * 1000;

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

/** Counts work in this process as one test, which fails if the work throws or has not ended `extraMs` after the deadline. */
export function runHere(name: string, work: () => Promise<void>, extraMs = 0): Promise<boolean> {
  console.log(`\n=== ${name}`);
  const late = once(signalAt(deadlineMs + extraMs), "abort").then(() => failed("It did not end in time."));
  return measure(name, () =>
    Promise.race([work().then(() => ({ output: "", count: countOf("", 0) })), late]),
  );
}

/** @param live shows the output as it comes. Only one of the parts that run at a time can do that */
export function runPart({ name, command }: Part, live: boolean): Promise<boolean> {
  return measure(name, async () => {
    if (Date.now() > deadlineMs) return failed("The time was up before it began.");
    if (live) console.log(`\n=== ${name}`);
    const outcome = await runCommand(command, { live, stop: signalAt(deadlineMs) });
    if (!live) console.log(`\n=== ${name}\n${outcome.output}`);
    const hasEndedEarly = command.some((word) => word.endsWith("/mocha")) && !hasSummary(outcome.output);
    return hasEndedEarly ? failed(outcome.output) : outcome;
  });
}

/** Runs a part, unless CI's time is too short for it and for the essential parts that follow it in its lane. */
export async function runIfInTime(part: Part, later: readonly Part[], live: boolean): Promise<void> {
  const minutesLeft = Number.isNaN(deadlineMs) ? Infinity : (deadlineMs - Date.now()) / 60_000;
  if (fitsIn(minutesLeft, part, later)) return void (await runPart(part, live));
  const output = `Some tests were skipped, because CI has too little time left on this machine: npm test -- --only ${part.name}`;
  results.push({ name: part.name, minutes: 0, output, count: { passed: 0, failed: 0, skipped: 1 } });
}

/** Runs the parts that need only Node and Git: the unit tests, and beside them the others one after another. */
export async function runQuickParts(parts: readonly Part[]): Promise<void> {
  const hasUnitTests = parts.includes(UNIT_TESTS);
  const runOthers = async (): Promise<void> => {
    for (const part of parts) if (part !== UNIT_TESTS) await runPart(part, !hasUnitTests);
  };
  await Promise.all([hasUnitTests && runPart(UNIT_TESTS, true), runOthers()]);
}

/** Prints the results, and ends the process. @param leftOut lines that tell what was not run */
export function report(leftOut: readonly string[] = []): void {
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
