import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { planSteps } from "../../components/run/plan.ts";
import type { StepRecord } from "../../components/run/stepRecord.ts";
import { fencedRun, LOST, type FencedRun } from "./fencedRun.ts";
import { fenceFixtures, type FenceFixture } from "./fenceFixtures.ts";
import type { Path } from "../support/fixtures/obeyedFixture.ts";
import { scriptOf } from "../support/fixtures/stepFixtures.ts";

/**
 * These steps write only to Git, this machine, the nodes or a probe's own pods, or only after a snapshot,
 * which needs a real server.
 */
const ELSEWHERE = [
  "backup-file",
  "snapshot-drill",
  "git-keys",
  "git-keys-land",
  "land-git",
  "network-probe",
  "restart-nodes",
  "rollback-trial",
  "talos-firewall",
];
const ONLY_LOOK = [
  "ending",
  "ask-replicas",
  "compare-cutover",
  "compare-restarted",
  "compare-verify",
  "external-secrets",
  "rollback-compare",
  "snapshot",
];

/** Each step once, with the migration methods that have it. */
const steps = new Map<string, { record: StepRecord; paths: Path[] }>();
for (const method of Object.values(MIGRATION_METHODS)) {
  for (const record of planSteps(3, method)) {
    // The steps of stage harden are tested with the real OpenBao, in test/contract.
    if (record.stage === "harden") continue;
    const known = steps.get(record.id) ?? { record, paths: [] };
    // Outside the stages backup and cutover, a step behaves the same with every migration method.
    if (known.paths.includes(MIGRATION_METHODS.migrate) && !["backup", "cutover"].includes(record.stage))
      continue;
    steps.set(record.id, { ...known, paths: [...known.paths, method] });
  }
}

describe("the protection against two runs at once (F9, F10):", () => {
  const writes = new Map<string, number>();

  for (const [id, { record, paths }] of steps) {
    it(`step ${id} checks its Lease right before each write, and writes nothing once the Lease is lost (F9)`, async () => {
      const step = await scriptOf(record.script);
      let last: Promise<unknown> = Promise.resolve();
      const run = (fixture: FenceFixture, lostFrom?: number): Promise<FencedRun> => {
        const work = async () => {
          const { context, outside, end } = await fixture.make();
          return fencedRun(step, context, lostFrom, outside).finally(end);
        };
        if (fixture.alone !== true) return work();
        const inTurn = last.then(work);
        last = inTurn.catch(() => undefined);
        return inTurn;
      };
      const all = paths.flatMap((method) => fenceFixtures(id, method));
      const runs = await Promise.all(all.map(async (fixture) => ({ fixture, held: await run(fixture) })));
      // Runs with the same checks and writes would lose the Lease in the same places, so one of them is
      // enough.
      const different = new Map(runs.map((one) => [[...one.held.fences, ...one.held.writes].join(), one]));
      for (const { fixture, held } of runs) {
        writes.set(id, (writes.get(id) ?? 0) + held.writes.length);
        assert.deepEqual(
          held.unfenced,
          [],
          `${fixture.name}: written without a look at the Lease just before`,
        );
      }
      await Promise.all(
        [...different.values()].flatMap(({ fixture, held }) =>
          held.fences.map(async (fence, at) => {
            const lost = await run(fixture, at + 1);
            const where = `${fixture.name}: the Lease is lost at ${fence}`;
            assert.deepEqual(lost.afterLoss, [], where);
            // A step that fails in this fixture before its first change may keep that error while it cleans up.
            const own =
              at > 0 && held.writes.length === 0 && held.error !== undefined ? [String(held.error)] : [];
            assert.ok(
              [`LeaseHeld: ${LOST}`, ...own].includes(String(lost.error)),
              `${where}: ${String(lost.error)}`,
            );
          }),
        ),
      );
    });
  }

  it("the tests' fixtures make every step write, except the steps that are listed as only reading or as writing elsewhere", () => {
    const silent = [...steps.keys()].filter((id) => writes.get(id) === 0);
    assert.deepEqual(silent.sort(), [...ELSEWHERE, ...ONLY_LOOK].sort());
  });
});
