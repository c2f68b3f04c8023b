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
  it("are those of the cutover from the stop to the unseal", () => {
    assert.deepEqual(stepsAfter(STOPPED), ["stop", "carry", "flip", "roll", "unseal-0"]);
  });

  it("are those of a rollback that has begun, up to its unseal", () => {
    assert.equal(
      stepsAfter(rollingBack("keep-writes"), { rollback: "keep-writes" }).at(-1),
      "rollback-unseal",
    );
    assert.equal(stepsAfter(rollingBack(), { rollback: "true" }).at(-1), "rollback-unseal");
  });

  it("begin only a rollback that keeps every write", () => {
    assert.equal(stepsAfter(STOPPED, { rollback: "keep-writes" })[0], "rollback-begin");
    assert.deepEqual(stepsAfter(STOPPED, { rollback: "true" }), []);
    assert.deepEqual(stepsAfter(rollingBack("keep-writes"), { rollback: "true" }), []);
  });

  it("are none outside an outage, or for a stage during a rollback", () => {
    assert.deepEqual(stepsAfter(ON_RAFT, { rollback: "keep-writes" }), []);
    assert.deepEqual(stepsAfter(rollingBack("keep-writes")), []);
  });
});
