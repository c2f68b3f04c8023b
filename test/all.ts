// npm test: runs the parts of parts.ts that the option selects.
import { down, up } from "../rehearsal/cluster/cluster.ts";
import { ensureTools } from "../rehearsal/tools/tools.ts";
import { clusterRefusal, readMachine } from "./clusterNeeds.ts";
import { report, runHere, runIfInTime, runPart, runQuickParts } from "./partRunner.ts";
import { ON_A_CLUSTER, staticChecks, UNIT_TESTS, WITHOUT_CLUSTER, type Part } from "./parts.ts";
import { leftOutLines, runsIn, SCOPE, SCOPES } from "./scopes.ts";

/** The time after CI's deadline in which the cluster may still be removed. */
const REMOVAL_MS = 90_000;

const QUICK_PARTS = [UNIT_TESTS, ...staticChecks("all")];

async function setUp(parts: readonly Part[]): Promise<void> {
  await ensureTools(console.log);
  await ensureTools(
    console.log,
    parts.flatMap(({ builds }) => builds ?? []),
  );
  await up(console.log);
}

/**
 * Runs two parts at a time, in two lanes. The first lane has the cluster, and the second runs the parts that
 * need none. A lane that has finished its own parts takes over parts of the other. The second lane does that
 * only with `hasSecondCluster`, and then builds a cluster for each scenario.
 */
async function runParts(isWanted: (part: Part) => boolean, hasSecondCluster: boolean): Promise<void> {
  const [beside, waiting] = [WITHOUT_CLUSTER.filter(isWanted), ON_A_CLUSTER.filter(isWanted)];
  const needsCluster = waiting.length > 0;
  const refusal = needsCluster ? clusterRefusal(readMachine(), process.argv.slice(2)) : undefined;
  if (refusal !== undefined) {
    console.error(refusal);
    process.exit(1);
  }
  await runQuickParts(QUICK_PARTS.filter(isWanted));
  if (needsCluster && !(await runHere("the tools and the cluster", () => setUp([...beside, ...waiting]))))
    return;
  const take = (fits: (part: Part) => boolean): Part | undefined => {
    const at = waiting.findIndex(fits);
    return at < 0 ? undefined : waiting.splice(at, 1)[0];
  };
  const firstLane = async (): Promise<void> => {
    const isOwn = ({ from, isMovable }: Part): boolean => !isMovable || from !== "--all";
    for (let part; (part = take(isOwn) ?? take(() => true) ?? beside.shift());)
      await runIfInTime(part, waiting, true);
  };
  const secondLane = async (): Promise<void> => {
    for (let part; (part = beside.shift());) await runIfInTime(part, beside, false);
    for (let part; hasSecondCluster && (part = take(({ isMovable }) => isMovable === true));)
      await runPart({ ...part, command: ["test/e2e/secondCluster.sh", ...part.command] }, false);
  };
  await Promise.all([firstLane(), secondLane()]);
  // Removing the cluster is a test, too: it throws an error that names anything that is left behind.
  if (needsCluster && process.env["KEEP_CLUSTER"] !== "1")
    await runHere("the cluster's removal", () => down(console.log), REMOVAL_MS);
}

const [option = "", ...named] = process.argv.slice(2);
const names = [...QUICK_PARTS, ...WITHOUT_CLUSTER, ...ON_A_CLUSTER].map(({ name }) => name);
const scope = SCOPES.find((one) => one === option);
if (option === "--only" && named.length > 0 && named.every((name) => names.includes(name)))
  void runParts(({ name }) => named.includes(name), false).then(() => report());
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
