import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { planSteps } from "../../../components/run/plan.ts";
import { plannedRounds, remainingRounds, type RoundSettings } from "../../../components/run/unsealRounds.ts";
import { deriveState } from "../../../components/run/state/deriveState.ts";

const THREE: RoundSettings = { release: "bao", replicas: 3, method: MIGRATION_METHODS.migrate };
const UNTIL_VERIFY = ["trial.1", "trial.2", "unseal-0.0", "follower-1.1", "follower-2.2"];

function done(step: string, observed: object = {}): JournalEntry {
  return { time: "2026-01-01T00:00:00.000Z", holder: "tester", step, beat: "done", observed };
}

function ids(settings: Partial<RoundSettings>, journal: readonly JournalEntry[] = []): string[] {
  return plannedRounds({ ...THREE, ...settings }, deriveState(journal)).map(({ id }) => id);
}

describe("the planned rounds in which key holders unseal a server", () => {
  it("are six with three nodes, and the last is for the snapshot drill or else for a restart of the first server", () => {
    assert.deepEqual(ids({ hasSnapshotDrill: true }), [...UNTIL_VERIFY, "snapshot-drill.1"]);
    assert.deepEqual(ids({}), [...UNTIL_VERIFY, "restart-nodes.0"]);
  });

  it("include a restart if there is only one node, and one more round for each additional follower", () => {
    assert.deepEqual(ids({ replicas: 1, hasSnapshotDrill: true }).slice(3), [
      "restart-nodes.0",
      "snapshot-drill.1",
    ]);
    assert.equal(ids({ replicas: 5 }).length, 8);
  });

  it("include a restart of each node if the method has no trial migration, and are still six", () => {
    assert.deepEqual(ids({ method: MIGRATION_METHODS.none, hasSnapshotDrill: true }), [
      "follower-1.1",
      "follower-2.2",
      "restart-nodes.0",
      "restart-nodes.1",
      "restart-nodes.2",
      "snapshot-drill.1",
    ]);
  });

  it("each have a distinct description, and belong to a step and stage of the plan", () => {
    for (const path of [MIGRATION_METHODS.migrate, MIGRATION_METHODS.none])
      for (const replicas of [1, 3, 7]) {
        const rounds = plannedRounds(
          { ...THREE, method: path, replicas, hasSnapshotDrill: true },
          deriveState([]),
        );
        const stages = new Map(planSteps(replicas, path).map(({ id, stage }) => [id, stage]));
        assert.equal(new Set(rounds.map(({ purpose }) => purpose)).size, rounds.length);
        for (const { step, stage } of rounds) assert.equal(stages.get(step), stage, step);
      }
  });

  it("keep their numbers while the migration advances", () => {
    const journal = [done("trial"), done("unseal-0"), done("follower-1")];
    assert.deepEqual(ids({}, journal), ids({}));
    assert.deepEqual(
      remainingRounds(THREE, deriveState(journal)).map(({ id }) => id),
      ["follower-2.2", "restart-nodes.0"],
    );
  });

  it("are counted from 1 again after replicas was raised, before and after the new nodes have joined", () => {
    const one = [
      done("trial"),
      done("unseal-0"),
      done("apply-replicas", { peers: [{}] }),
      done("restart-nodes", { restarted: 1 }),
    ];
    const grown = [
      ...one,
      done("follower-1"),
      done("follower-2"),
      done("apply-replicas", { peers: [{}, {}, {}] }),
    ];
    for (const journal of [one, grown])
      assert.deepEqual(ids({}, journal), ["follower-1.1", "follower-2.2", "restart-nodes.0"]);
    assert.equal(ids({ method: MIGRATION_METHODS.none }, grown).length, 5);
  });
});
