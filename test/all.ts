import { spawn } from "node:child_process";
import { down, up } from "../rehearsal/cluster/cluster";
import { ensureTools } from "../rehearsal/tools/tools";
import { countOf, failureLines, failuresOf, leftOut, totalLine, type Count } from "./mochaCount";
import { tooLate, type EndedPart } from "./timeLimit";

/** Each runs the parts of those before it, too. `.ci/run` takes `--long`, which has to end within 75 minutes. */
const SCOPES = ["", "--long", "--all"] as const;
type Scope = (typeof SCOPES)[number];
/** `--long` begins no part that may end later. The rest of CI's time is for `npm ci` and the cluster's removal. */
const LONG_MINUTES = 69;

/** One part of `npm test`; mocha parts are counted by their own summary, the others as one each. */
interface Part {
  readonly name: string;
  readonly command: readonly string[];
  /** The narrowest scope that runs it; a narrower one counts its tests as skipped. @default "" */
  readonly from?: Scope;
  /** Minutes that it takes on two quiet cores, beside the parts that run with it. Without them it is always begun. */
  readonly usual?: number;
}

function mocha(...words: string[]): readonly string[] {
  const load = ["--no-config", "--require", "./test/support/loadTypeScript.cjs"];
  return ["npx", "mocha", "--exit", ...load, "--timeout", "3600000", ...words];
}

const WITHOUT_TOOLS: readonly Part[] = [
  { name: "format", command: ["npm", "run", "-s", "format"] },
  { name: "lint", command: ["npm", "run", "-s", "lint"] },
  { name: "types", command: ["npm", "run", "-s", "typecheck"] },
  { name: "tests that need no tools", command: ["npx", "mocha"], usual: 3 },
];

/** These need no cluster, so they use the time in which a move waits. */
const BESIDE_THE_MOVES: readonly Part[] = [
  { name: "contracts of the tools", command: mocha("test/contract/*.test.ts"), from: "--long", usual: 18 },
  { name: "mutations", command: mocha("test/mutations/*.test.ts"), from: "--long", usual: 3 },
];

const UPGRADES = "test/e2e/upgrade.test.ts";
const UPGRADES_IN_CI = "729c86a.*(end of stage backup|server was stopped)|193e37c.*data was carried over";

/** One after the other: each owns the namespace `openbao`. */
const ON_THE_CLUSTER: readonly Part[] = [
  { name: "the throw-away cluster", command: mocha("test/e2e/cluster.test.ts") },
  {
    name: "contracts on the cluster",
    command: mocha("test/e2e/contract/*.test.ts"),
    from: "--long",
    usual: 3,
  },
  { name: "three upgrades", command: mocha(UPGRADES, "--grep", UPGRADES_IN_CI), from: "--long", usual: 9 },
  { name: "a restore, then harden", command: mocha("test/e2e/restore.test.ts"), from: "--long", usual: 5 },
  { name: "a move that is killed in each stage", command: mocha("test/e2e/rehearsal.test.ts"), usual: 16 },
  { name: "a plain Helm release, rolled back once", command: mocha("test/e2e/plainHelm.test.ts"), usual: 12 },
  {
    name: "the other upgrades",
    command: mocha(UPGRADES, "--invert", "--grep", UPGRADES_IN_CI),
    from: "--all",
  },
  { name: "the walk of the manual", command: mocha("test/e2e/walk.test.ts"), from: "--all" },
  { name: "servers from their backups", command: mocha("test/e2e/backups.test.ts"), from: "--all" },
  { name: "other ways to move", command: mocha("test/e2e/otherWays.test.ts"), from: "--all" },
  { name: "migrations with Argo CD", command: mocha("test/e2e/argoCd*.test.ts"), from: "--all" },
  { name: "rehearsals like production", command: mocha("test/e2e/like.test.ts"), from: "--all" },
];

interface Result {
  readonly name: string;
  readonly count: Count;
  readonly output: string;
  readonly summary: string;
}

/** @param live shows the output as it comes, and not only in the result */
function run(command: readonly string[], live: boolean): Promise<Pick<Result, "count" | "output">> {
  const [program = "", ...args] = command;
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        output += text;
        if (live) process.stdout.write(text);
      });
    child.on("error", reject);
    child.on("close", (code) => resolve({ count: countOf(output, code ?? 1), output }));
  });
}

const minutesNow = (): number => performance.now() / 60_000;
const endedParts: EndedPart[] = [];

function whyLeftOut({ from = "", usual }: Part, scope: Scope): string | undefined {
  if (SCOPES.indexOf(from) > SCOPES.indexOf(scope)) return `left out; npm test -- ${from} runs it`;
  if (scope !== "--long" || usual === undefined) return undefined;
  return tooLate(usual, LONG_MINUTES - minutesNow(), endedParts);
}

async function runPart(part: Part, scope: Scope, live: boolean): Promise<Result> {
  const { name, command, usual } = part;
  const why = whyLeftOut(part, scope);
  if (why !== undefined) {
    const { count, output } = await run([...command, "--dry-run"], false);
    return { name, output, count: leftOut(count), summary: why };
  }
  const started = minutesNow();
  if (live) console.log(`\n=== ${name}`);
  const ended = await run(command, live);
  if (!live) console.log(`\n=== ${name}\n${ended.output}`);
  const took = minutesNow() - started;
  if (usual !== undefined) endedParts.push({ usual, took });
  return { name, ...ended, summary: `${took.toFixed(1)} minutes` };
}

function thrown(name: string, error: unknown): Result {
  const output = error instanceof Error ? error.message : String(error);
  return { name, output, count: countOf("", 1), summary: "threw" };
}

/** The cluster's removal is a test, too: it throws by name at anything that it leaves. */
function removeCluster(): Promise<Result> {
  const name = "the cluster's removal";
  return down(console.log).then(
    () => ({ name, output: "", count: countOf("", 0), summary: "nothing is left" }),
    (error: unknown) => thrown(name, error),
  );
}

async function main(scope: Scope): Promise<void> {
  const results: Result[] = [];
  const inTurn = async (parts: readonly Part[], live: boolean) => {
    for (const part of parts)
      results.push(await runPart(part, scope, live).catch((error: unknown) => thrown(part.name, error)));
  };
  await inTurn(WITHOUT_TOOLS, true);
  try {
    await ensureTools(console.log);
    await up(console.log);
    await Promise.all([inTurn(ON_THE_CLUSTER, true), inTurn(BESIDE_THE_MOVES, false)]);
  } catch (error) {
    results.push(thrown("the tools and the cluster", error));
  }
  if (process.env["KEEP_CLUSTER"] !== "1") results.push(await removeCluster());

  const failed = results.filter(({ count }) => count.failed > 0);
  for (const { name, output } of failed) console.log(`\n=== failed: ${name}\n${failuresOf(output)}`);
  console.log();
  for (const { name, count, summary } of results) console.log(`${name} (${summary}): ${totalLine([count])}`);
  for (const line of failed.flatMap(({ output }) => failureLines(output))) console.log(`FAILED ${line}`);
  console.log(`\n${totalLine(results.map(({ count }) => count))}`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}

const words = process.argv.slice(2).join(" ");
const scope = SCOPES.find((one) => one === words);
if (scope === undefined) {
  console.error(`npm test: ${words}: expected nothing, -- --long or -- --all`);
  process.exitCode = 2;
} else void main(scope);
