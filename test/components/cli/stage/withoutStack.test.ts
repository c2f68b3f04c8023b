import assert from "node:assert/strict";
import { stepsThatEndOutage, withSettings } from "../../../../components/cli/stage/withoutStack.ts";
import type { JournalEntry } from "../../../../components/cluster/journal.ts";
import { readStatusFacts } from "../../../../components/gate/read/readStatusFacts.ts";
import { configOf, NS, standaloneFixture, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";

type Row = readonly [step: string, beat: string, observed?: object];

/** Returns the steps for a StatefulSet that is scaled to 0. The test of dead ends has the other states. */
async function stepsAfter(
  rows: readonly Row[],
  settings: Record<string, string> = {},
): Promise<string[] | undefined> {
  const history = rows.map(([step, beat, observed = {}]) => ({
    step,
    beat,
    observed,
    time: "2027-01-01T00:00:00Z",
  }));
  const config = withSettings(configOf({ stage: "verify" }), settings);
  const { kube, access } = standaloneFixture();
  kube.patch(STATEFUL_SET, { spec: { replicas: 0 } });
  kube.drop(`${NS}/pods/openbao-0`);
  const { facts } = await readStatusFacts(config, access, () => true);
  const journal = { known: true, value: history as JournalEntry[] } as const;
  const steps = stepsThatEndOutage({ ...facts, journal }, config, false);
  return steps === "unseal" ? [steps] : steps?.map(({ id }) => id);
}

const STOPPED: Row[] = [["stop", "done"]];
const ON_RAFT: Row[] = [...STOPPED, ["unseal-0", "done"]];
const rollingBack = (rollbackMode?: string): Row[] => [
  ...ON_RAFT,
  ["rollback-begin", "act", { way: rollbackMode }],
  ["rollback-stop", "done"],
];

describe("the steps that end an outage without Pulumi", () => {
  it("are the cutover's steps from stop to unseal-0 if the cutover has stopped the server", async () => {
    assert.deepEqual(await stepsAfter(STOPPED), ["stop", "carry", "flip", "roll", "unseal-0"]);
  });

  it("are the rollback's steps up to rollback-unseal if a rollback has begun", async () => {
    assert.equal(
      (await stepsAfter(rollingBack("keep-writes"), { rollback: "keep-writes" }))?.at(-1),
      "rollback-unseal",
    );
    assert.equal(
      (await stepsAfter(rollingBack(), { rollback: "discard-writes" }))?.at(-1),
      "rollback-unseal",
    );
  });

  it("start a new rollback only if it keeps every write, and never change a rollback to discarding them", async () => {
    assert.equal((await stepsAfter(STOPPED, { rollback: "keep-writes" }))?.[0], "rollback-begin");
    assert.deepEqual(await stepsAfter(STOPPED, { rollback: "discard-writes" }), []);
    assert.deepEqual(await stepsAfter(rollingBack("keep-writes"), { rollback: "discard-writes" }), []);
  });

  it("are none if there is no outage, or if the config asks for a stage during a rollback", async () => {
    assert.deepEqual(await stepsAfter(ON_RAFT, { rollback: "keep-writes" }), undefined);
    assert.deepEqual(await stepsAfter(rollingBack("keep-writes")), []);
  });
});
