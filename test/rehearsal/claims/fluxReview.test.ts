import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { ranSincePause } from "../../../rehearsal/claims/fluxReview.ts";

describe("the rehearsal's claim that Flux's parent Kustomization reconciled while its child was paused", () => {
  const entry = (step: string, kind: JournalEntry["beat"], time: string): JournalEntry =>
    ({ step, beat: kind, time, observed: {} }) as unknown as JournalEntry;
  const journal = [
    entry("pause", "act", "2026-11-24T10:00:00Z"),
    entry("pause", "done", "2026-11-24T10:00:05Z"),
  ];

  it("holds only if the parent reconciled after step pause had finished", () => {
    assert.equal(ranSincePause("2026-11-24T10:00:04Z", journal).holds, false);
    assert.equal(ranSincePause("2026-11-24T10:00:40Z", journal).holds, true);
  });

  it("fails if the time of the reconciliation or of the pause is unknown", () => {
    assert.equal(ranSincePause(undefined, journal).holds, false);
    assert.equal(ranSincePause("2026-11-24T10:00:40Z", []).holds, false);
  });
});
