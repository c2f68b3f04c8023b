import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import type { JournalEntry } from "../../../../components/cluster/journal.ts";
import { runGate } from "../../../../components/gate/gate.ts";
import { stepsForConfig } from "../../../../components/run/plan.ts";
import { withNamedRollbackMode } from "../../../../components/run/state/rollbackProgress.ts";
import { inputOfStep } from "../../../../components/steps/inputOfStep.ts";
import { configOf, raftFixture } from "../../../support/fixtures/gateFixture.ts";
import { withJournal } from "../../../support/fixtures/movedStates.ts";

type Row = readonly [step: string, beat: string, observed?: Record<string, unknown>];

const ON_RAFT: Row[] = [
  ["pause", "done"],
  ["stop", "done"],
  ["unseal-0", "done"],
];
const begin = (way?: string): Row => ["rollback-begin", "act", { flipped: true, way }];
const modeAfter = (rows: readonly Row[], values = {}) =>
  withNamedRollbackMode(
    configOf({ rollback: true, ...values }),
    [...ON_RAFT, ...rows].map(([step, beat, observed = {}]) => ({ step, beat, observed }) as JournalEntry),
  ).rollback;

describe("the value true of the config key rollback", () => {
  it("keeps every write, with each migration method", () => {
    const snapshot = { file: "a.snap" };
    assert.equal(modeAfter([]), "keep-writes");
    assert.equal(modeAfter([], { carry: "none", snapshot }), "one-node");
    assert.equal(modeAfter([], { carry: "restore", snapshot }), "one-node");
  });

  it("gives the steps that mode, also if the journal was not read", () => {
    const config = configOf({ rollback: true });
    const steps = stepsForConfig(config);
    assert.ok(steps.some(({ id }) => id === "rollback-trial"));
    assert.match(
      JSON.stringify(
        inputOfStep(
          steps.find(({ id }) => id === "rollback-swap")!,
          config,
        ),
      ),
      /keep-writes/,
    );
  });

  for (const [when, rows, mode] of [
    ["release 1.5 has begun a rollback with it", [begin()], "discard-writes"],
    ["that rollback was continued by this release", [begin(), begin("discard-writes")], "discard-writes"],
    [
      "the command unseal has run during that rollback",
      [begin(), ["unseal-command", "done"]],
      "discard-writes",
    ],
    ["that rollback has ended", [begin(), ["rollback-resume", "done"]], "discard-writes"],
    ["the user has switched that rollback to keep-writes", [begin(), begin("keep-writes")], "keep-writes"],
    [
      "a new migration has followed that rollback",
      [begin(), ["rollback-resume", "done"], ...ON_RAFT],
      "keep-writes",
    ],
    ["the rollback was begun with discard-writes", [begin("discard-writes")], "keep-writes"],
  ] as const)
    it(`means ${mode} if ${when}`, () => assert.equal(modeAfter(rows), mode));

  it("has the same meaning for the preflight checks and for the command status", async () => {
    for (const [rows, mode] of [
      [[], "keep-writes"],
      [[begin()], "discard-writes"],
    ] as const) {
      const { access } = withJournal(raftFixture(), [...ON_RAFT, ...rows]);
      const config = configOf({ stage: "replicas", rollback: true });
      const gate = await runGate({ ok: true, config }, access);
      assert.deepEqual([gate.config.rollback, gate.report.rollbackMode], [mode, mode]);
      const { next } = await readStatus(config, access, "prod");
      assert.equal(JSON.stringify(next.commands).includes("--discard-writes"), mode === "discard-writes");
    }
  });
});
