// The fault matrix that `npm run faults -- --list` prints, from the records of coverage.ts.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MUTATIONS } from "../mutations/mutations.ts";
import { FAULT_ROWS, type FaultRow } from "./coverage.ts";

const TESTS = join(import.meta.dirname, "..");

const HEAD = `# Faults

The codes F1, F2 and so on name faults that the move was built against. The table says which tests break each one, and
how a fault campaign injects it. The last column says what one machine cannot inject, or what nothing injects yet.

Campaigns (docs/contributing.md#fault-campaigns) take faults as the column "Campaign" writes them, with a step, a call or a number
as an example: \`npm run faults -- --faults "..."\`. The list below the tables explains each fault: what it does, for how long, where, and
what the run must do under it.

- A campaign breaks the calls that a clean run was seen to make, in an order that the seed decides. No call comes again
  before each had its turn, and the summary counts them.
- Other ways than \`migrate\` forward need their option: \`--carry\`, \`--rollback STAGE\` or \`--cleanup\`. \`--at-once\` is the
  quickest way to many runs: one \`pulumi up\` through all stages, with one fault.
- Packets, volumes and nodes (\`world:...\`) are repaired when their time is over, when the run ends, and on a signal. If a
  campaign was killed, the next \`npm run faults\`, \`rehearse\`, \`bench\`, \`cluster -- up\` or \`cluster -- down\` repairs them.
- \`--continue\` counts the results of another program, or of other options, apart.
- After every run the campaign checks the claims of the report (nothing lost, one cluster, every acknowledged write
  readable), that the key Secret is unchanged, and that nothing leaked.

| Row | Fault | Tests | Campaign | Besides | Not injected, and why |
| --- | ----- | ----- | -------- | ------- | --------------------- |
`;

const MUTATIONS_HEAD = `
## Positive controls

Known bugs, and what guards against each here. \`npm run controls\` takes one guard after the other out of a copy of the
project, and demands that the test named beside it turns red.

| What happens without the guard | Guard | Test |
| ------------------------------ | ----- | ---- |
`;

/**
 * Returns the test files that name the fault's code. Planted hazards count as checks.test.ts, which runs
 * them.
 */
export function testsOf({ row }: FaultRow, files: ReadonlyMap<string, string>): string[] {
  const named = new RegExp(`\\bF${row}\\b`);
  const found = [...files].filter(([, text]) => named.test(text)).map(([file]) => file);
  const shown = found.map((file) =>
    file.includes("/planted/") ? "components/gate/checks/checks.test.ts" : file,
  );
  return [...new Set(shown)].filter((file) => /\.test\.ts$/.test(file)).sort();
}

/** Returns the text of each file that can name a fault's code, by its path below test/. */
export function testFiles(): ReadonlyMap<string, string> {
  const names = readdirSync(TESTS, { recursive: true, encoding: "utf8" }).filter(
    (name) =>
      /\.test\.ts$|\/planted\/\w+Hazards\.ts$/.test(name) && !/hazardCoverage|faults\/coverage/.test(name),
  );
  return new Map(names.sort().map((name) => [name, readFileSync(join(TESTS, name), "utf8")]));
}

export function faultMatrix(): string {
  const files = testFiles();
  const rows = FAULT_ROWS.map((one) => {
    const tests = testsOf(one, files).map((file) => file.replace(/\.test\.ts$/, ""));
    const campaign = (one.campaign ?? []).map((text) => `\`${text}\``);
    const cells = [`F${one.row}`, one.fault, tests.join(", "), campaign.join(", "), one.also, one.not];
    return rowOf(cells);
  });
  const mutations = MUTATIONS.map(({ says, guard, test }) =>
    rowOf([says, guard.replace(/^components\//, ""), test.replace(/^test\/|\.test\.ts$/g, "")]),
  );
  return `${HEAD}${rows.join("\n")}\n${MUTATIONS_HEAD}${mutations.join("\n")}\n`;
}

function rowOf(cells: readonly (string | undefined)[]): string {
  return `| ${cells.map((cell) => (cell ?? "").replaceAll("|", "\\|")).join(" | ")} |`;
}
