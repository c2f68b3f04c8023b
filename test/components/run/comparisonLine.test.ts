import assert from "node:assert/strict";
import { comparisonSentence, concludeComparison } from "../../../components/run/comparisonLine.ts";
import { Refused } from "../../../components/run/step.ts";
import { runWithNext } from "../../../components/steps/runStep.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";

describe("the summary line of a comparison", () => {
  it("gives the number of compared items, and the count of each kind of difference", () =>
    assert.equal(
      comparisonSentence({
        equal: 1000,
        lost: 1,
        regressed: 2,
        newer: 3,
        changed: 4,
        added: 50,
        excused: 6,
        entriesNotCompared: 7,
      }),
      "Compared 1,010 items: 1 lost, 2 older than before, 3 with newer writes, 4 changed, 6 allowed to differ",
    ));

  it("is left out if the count of equal or of lost items is missing", () =>
    assert.deepEqual(
      [{ equal: 3 }, { lost: 0 }].map((counts) => comparisonSentence(counts)),
      [undefined, undefined],
    ));

  it("is logged even if the step then refuses, and the refusal's journal entry gets the counts", async () => {
    const { context, said } = new StepFixture("compare-verify");
    const judge = () => {
      throw new Refused("lost", "F23");
    };
    const step = {
      id: "compare-verify",
      reads: [],
      observe: () => Promise.resolve({ state: "todo", observed: {} } as const),
      act: () => Promise.resolve(concludeComparison(context, { equal: 2, lost: 1 }, { judge })),
      verify: () => Promise.resolve({}),
    };
    await assert.rejects(
      runWithNext(step, step.id, () => context, assert.ifError),
      Refused,
    );
    assert.equal(said.at(-1), "Compared 3 items: 1 lost.");
    const last = (await context.journal.entries()).at(-1);
    assert.deepEqual(
      [last?.beat, last?.observed],
      ["refused", { equal: 2, lost: 1, why: "lost [F23]", hazard: "F23" }],
    );
  });
});
