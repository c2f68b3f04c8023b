// Declares the tests of the row of scenarios.ts that the environment names. Each row gets a mocha process of its own.
import assert from "node:assert/strict";
import { LIGHT_LOAD } from "../../rehearsal/load/clientLoad.ts";
import { runsIn, SCENARIO } from "../scopes.ts";
import {
  assertEveryClaimHolds,
  rehearse,
  reportOf,
  type RehearsedRun,
} from "../support/onCluster/rehearsedRun.ts";
import { argumentsOf, SCENARIOS, type Rehearsed } from "./scenarios.ts";

const row = SCENARIOS.find(({ name }) => name === process.env[SCENARIO]);
assert.ok(row, `${SCENARIO} must name a row of test/e2e/scenarios.ts`);

describe(`${row.name}, up to stage ${row.until} (${"options" in row ? row.options : row.setUp})`, function () {
  if ("options" in row) return rehearsalTests(row);
  this.bail(true);
  row.tests(row.until);
});

function rehearsalTests(rehearsed: Rehearsed): void {
  let run: RehearsedRun;
  before(async () => {
    Object.assign(process.env, { [LIGHT_LOAD]: "1", ...rehearsed.env });
    run = await rehearse(...argumentsOf(rehearsed));
  });

  it("ends with exit code 0, and every claim of its report holds", () => {
    assert.equal(run.code, 0, run.why);
    assertEveryClaimHolds(reportOf(run));
  });

  for (const claim of rehearsed.claims)
    it(`proves: ${claim}`, () => {
      const found = reportOf(run).claims.find((one) => one.claim === claim);
      assert.equal(found?.holds, true, found?.seen ?? "the report does not make this claim");
    });

  it("leaks no key, token or value into Pulumi's state, verbose logs, a process's arguments or environment, temporary files, Git, Job logs, Kubernetes objects or the audit log", () =>
    assert.deepEqual(run.leaks, [], run.leaks.join("; ")));

  for (const [from, tests] of rehearsed.afterwards ?? []) if (runsIn(from)) tests(() => run);
}
