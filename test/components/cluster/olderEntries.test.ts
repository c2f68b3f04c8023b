import assert from "node:assert/strict";
import { verifiedByAct, type Step } from "../../../components/run/step.ts";
import { driftFacts, driftMessage, blockingDrifts } from "../../../components/steps/land/drift.ts";
import { runWithNext } from "../../../components/steps/runStep.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { withTodaysFields } from "../../../components/cluster/olderEntries.ts";
import type { EveryStep } from "../../../components/cluster/stepFacts.ts";
import { deriveState } from "../../../components/run/state/deriveState.ts";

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

describe("the facts that are read from a refusal in the journal", () => {
  const factsOf = (stored: JournalEntry) => {
    const entry = withTodaysFields(stored);
    const { hazard, podsChanged = false, chartChanged = false }: EveryStep = entry.observed;
    return [
      hazard,
      podsChanged,
      chartChanged,
      blockingDrifts([DRIFTS[0]], deriveState([entry])).length === 0,
    ];
  };

  it("come from the entry's stored fields, and not from the wording of its message", async () => {
    assert.deepEqual(factsOf(await journalEntry("other words", driftFacts(DRIFTS))), [
      "I39",
      true,
      true,
      true,
    ]);
    assert.deepEqual(factsOf(await journalEntry(driftMessage(DRIFTS), {})), ["I39", false, false, false]);
  });

  it("are parsed from the message if release 1.1.0 wrote the entry", async () => {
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
