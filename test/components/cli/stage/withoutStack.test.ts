import assert from "node:assert/strict";
import { stepsThatEndOutage, withSettings } from "../../../../components/cli/stage/withoutStack";
import type { JournalEntry } from "../../../../components/cluster/journal";
import { configOf } from "../../../support/fixtures/gateFixture";

type Row = readonly [step: string, beat: string, observed?: object];

function stepsAfter(rows: readonly Row[], settings: Record<string, string> = {}): string[] {
  const history = rows.map(([step, beat, observed = {}]) => ({
    step,
    beat,
    observed,
    time: "2027-01-01T00:00:00Z",
  }));
  const config = withSettings(configOf({ stage: "verify" }), settings);
  return stepsThatEndOutage(history as JournalEntry[], config).map(({ id }) => id);
}

const STOPPED: Row[] = [["stop", "done"]];
const ON_RAFT: Row[] = [...STOPPED, ["unseal-0", "done"]];
const rollingBack = (rollbackMode?: string): Row[] => [
  ...ON_RAFT,
  ["rollback-begin", "act", { way: rollbackMode }],
  ["rollback-stop", "done"],
];

describe("the steps that end an outage without Pulumi", () => {
  it("are the cutover's steps from stop to unseal-0 if the cutover has stopped the server", () => {
    assert.deepEqual(stepsAfter(STOPPED), ["stop", "carry", "flip", "roll", "unseal-0"]);
  });

  it("are the rollback's steps up to rollback-unseal if a rollback has begun", () => {
    assert.equal(
      stepsAfter(rollingBack("keep-writes"), { rollback: "keep-writes" }).at(-1),
      "rollback-unseal",
    );
    assert.equal(stepsAfter(rollingBack(), { rollback: "true" }).at(-1), "rollback-unseal");
  });

  it("start a new rollback only if it keeps every write, and never change a rollback to discarding them", () => {
    assert.equal(stepsAfter(STOPPED, { rollback: "keep-writes" })[0], "rollback-begin");
    assert.deepEqual(stepsAfter(STOPPED, { rollback: "true" }), []);
    assert.deepEqual(stepsAfter(rollingBack("keep-writes"), { rollback: "true" }), []);
  });

  it("are none if there is no outage, or if the config asks for a stage during a rollback", () => {
    assert.deepEqual(stepsAfter(ON_RAFT, { rollback: "keep-writes" }), []);
    assert.deepEqual(stepsAfter(rollingBack("keep-writes")), []);
  });
});
