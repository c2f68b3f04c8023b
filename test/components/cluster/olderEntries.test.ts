import assert from "node:assert/strict";
import { hasReported, refusalIn } from "../../../components/cluster/olderEntries";
import { verifiedByAct, type Step } from "../../../components/run/step";
import { driftFacts, driftMessage } from "../../../components/steps/land/drift";
import { runWithNext } from "../../../components/steps/runStep";
import { StepFixture } from "../../support/fixtures/stepContext";

const DRIFTS = [
  { part: "objects", object: "Service openbao", field: "spec.type", how: "different" },
  { part: "pods", object: "pod openbao-1", field: "changed since step resume", how: "gone" },
  {
    part: "release",
    object: "release",
    field: "chart",
    how: "2, but before step resume 1",
    isNewChart: true,
  },
] as const;

async function journalEntry(why: string, facts: object) {
  const { context } = new StepFixture("zero-drift");
  const step: Step = {
    id: "zero-drift",
    reads: [],
    observe: async () => ({ state: "refuse", hazard: "I39", why, facts }),
    act: () => assert.fail(),
    verify: verifiedByAct<object>,
  };
  await assert.rejects(
    runWithNext(
      step,
      step.id,
      () => context,
      () => undefined,
    ),
  );
  return (await context.journal.entries())[0]!;
}

describe("the facts of a refusal", () => {
  const factsOf = (entry: Parameters<typeof refusalIn>[0]) => {
    const { hazard, podsChanged = false, chartChanged = false } = refusalIn(entry);
    return [hazard, podsChanged, chartChanged, hasReported(entry, DRIFTS[0])];
  };

  it("do not depend on its wording", async () => {
    assert.deepEqual(factsOf(await journalEntry("other words", driftFacts(DRIFTS))), [
      "I39",
      true,
      true,
      true,
    ]);
    assert.deepEqual(factsOf(await journalEntry(driftMessage(DRIFTS), {})), ["I39", false, false, false]);
  });

  it("are read from the message of release 1.1.0", async () => {
    const why =
      "pod openbao-1 changed since step resume (gone); chart (2, but before step resume 1); Service openbao spec.type (different, by x) [I39]";
    assert.deepEqual(factsOf({ ...(await journalEntry("", {})), observed: { why } }), [
      "I39",
      true,
      true,
      true,
    ]);
  });
});
