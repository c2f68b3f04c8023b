import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { MUTATIONS } from "./mutations.ts";

const PARTS = [
  "components",
  "rehearsal",
  "test",
  "docs",
  "index.ts",
  "config.ts",
  "program.cjs",
  "program.mjs",
];
const SETTINGS = ["package.json", "package-lock.json", "tsconfig.json", "Pulumi.yaml", "README.md"];

/**
 * Without its guard, a wait may never end. A run that exceeds this limit does not count as a failing test.
 */
const RUN_MS = 120_000;

interface Ran {
  readonly fullTitle: string;
  readonly err: { readonly code?: string; readonly stack?: string };
}

interface Report {
  readonly passes: readonly Ran[];
  readonly failures: readonly Ran[];
}

describe("the tests catch a known bug when its guard is removed from the code:", () => {
  let project: string;
  const green = new Map<string, Report>();

  before(() => {
    project = mkdtempSync(join(tmpdir(), "controls-"));
    for (const part of [...PARTS, ...SETTINGS])
      cpSync(join(PROJECT_ROOT, part), join(project, part), { recursive: true });
    symlinkSync(join(PROJECT_ROOT, "node_modules"), join(project, "node_modules"));
  });
  after(() => rmSync(project, { recursive: true, force: true }));

  it("the list of mutations covers every known bug", () => {
    const upstream = [
      "devantler-tech/platform#1965",
      "devantler-tech/platform#1964",
      "devantler-tech/platform#1982",
      "devantler-tech/platform#1985",
      "devantler-tech/platform#1996",
      "devantler-tech/platform#2028",
    ];
    const others = [
      "openbao/openbao#2466",
      "openbao/openbao#3921",
      "hashicorp/vault#12487",
      "kubernetes/kubernetes#73056",
      "abort-exit-0",
      "stale migrate lock",
    ];
    const found = [
      "zero-byte skip",
      "OnDelete boot",
      "DIY lock race",
      "double init",
      "wrong advice",
      "key to a stranger",
      "write without the Lease",
      "narrowed Service",
      "cleaned name",
    ];
    assert.deepEqual([...new Set(MUTATIONS.map(({ bug }) => bug))], [...upstream, ...others, ...found]);
  });

  for (const { bug, says, guard, find, by, test, red } of MUTATIONS)
    it(`${bug}: ${says}`, () => {
      const file = join(project, guard);
      const source = readFileSync(file, "utf8");
      assert.equal(source.split(find).length, 2, `the guard is not once in ${guard}`);
      const before = whole(test);
      assert.deepEqual(titles(before.failures), [], `${test} is red with its guards`);
      const guarding = titles(before.passes).filter((title) => red.test(title));
      assert.notDeepEqual(guarding, [], `no test of ${test} has that title`);
      try {
        writeFileSync(
          file,
          source.replace(find, () => by),
        );
        const { failures } = run(test, red.source);
        const seen = failures.filter((one) => guarding.includes(one.fullTitle) && isVerdict(one));
        const others = failures.map(({ fullTitle, err }) => `${fullTitle}: ${err.stack?.split("\n")[0]}`);
        assert.notDeepEqual(seen, [], `not red without its guard; failed: ${others.join("; ") || "nothing"}`);
      } finally {
        writeFileSync(file, source);
      }
    });

  /** Runs, once for each file and with every guard in place, the tests that the mutations select. */
  function whole(test: string): Report {
    const all = MUTATIONS.filter((one) => one.test === test).map(({ red }) => `(?:${red.source})`);
    const seen = green.get(test) ?? run(test, all.join("|"));
    green.set(test, seen);
    return seen;
  }

  /** @throws Error if the tests did not run. A file that does not load does not count as a failing test. */
  function run(test: string, grep: string): Report {
    const mocha = join(PROJECT_ROOT, "node_modules/mocha/bin/mocha.js");
    const load = ["--no-config", "--require", "./test/support/rootHooks.ts"];
    const options = [...load, "--timeout", "60000", "--reporter", "json", "--grep", grep];
    const { stdout, stderr } = spawnSync(process.execPath, [mocha, ...options, test], {
      cwd: project,
      encoding: "utf8",
      timeout: RUN_MS,
      env: { ...process.env, PROPERTY_RUNS: "tenth" },
    });
    try {
      return JSON.parse(stdout.slice(stdout.indexOf("{\n"))) as Report;
    } catch {
      throw new Error(`${test} did not run:\n${stdout.slice(-500)}\n${stderr.slice(-1500)}`);
    }
  }
});

function titles(tests: readonly Ran[]): string[] {
  return tests.map(({ fullTitle }) => fullTitle);
}

/** Returns false for a test that timed out, or that failed only because the mutation broke the code. */
function isVerdict({ err }: Ran): boolean {
  return err.code !== "ERR_MOCHA_TIMEOUT" && !/\b(Type|Reference|Syntax)Error\b/.test(err.stack ?? "");
}
