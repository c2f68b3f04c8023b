import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../../../components/config/migrationMethod.ts";
import { Journal } from "../../../../../components/cluster/journal.ts";
import { contentOf } from "../../../../../components/openbao/inventory/coverage.ts";
import { loadInventory } from "../../../../../components/openbao/inventory/inventoryStore.ts";
import { keyFingerprint } from "../../../../../components/openbao/keys/proveKey.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { stop } from "../../../../../components/steps/cutover/stop.ts";
import { comparing } from "../../../../support/fakes/comparing.ts";
import { jobsEnd } from "../../../../support/fakes/jobsEnd.ts";
import { STEP_KEY, StepFixture, SCALE } from "../../../../support/fixtures/stepContext.ts";
import { storeOf } from "../../../../support/fixtures/inventoryAccess.ts";

const PROOF = { store: "store", fingerprint: keyFingerprint(STEP_KEY, "store"), largest: 5 };

/** Runs step stop as `holder` on a full volume, after the fixture's Lease holder ran the checks before it. */
async function stopBy(holder: string): Promise<{ error: unknown; stopped: boolean }> {
  const fixture = await new StepFixture("stop").release({}, true).rendered("raft").done("file-copy");
  await fixture.done("key-proof-cutover", PROOF);
  await fixture.tried();
  await new Journal(fixture.kube, "openbao", holder).append({
    step: "inventory-cutover",
    beat: "done",
    observed: {},
  });
  jobsEnd(fixture, 24, { freeKiB: 5 });
  let stopped = false;
  fixture.kube.onWrite(({ path }) => {
    if (!path.endsWith("/scale")) return;
    stopped = true;
    fixture.stopped();
  });
  const fence = { ...fixture.context.lease, holder };
  let error: unknown;
  await runPhases(stop, { ...fixture.context, lease: fence }).catch((caught: unknown) => (error = caught));
  return { error, stopped };
}

describe("the last checks before step stop stops the server", () => {
  it("are repeated if an earlier run did them, and the server keeps running if they find a full volume (hazards F24 and F33)", async () => {
    const { error, stopped } = await stopBy("a later run");
    assert.match(String(error), /the volume no longer has room.*The server keeps running.*\[F33\]$/);
    assert.equal(stopped, false);
  });

  it("are not repeated if the same run has already done them", async () => {
    const { holder } = new StepFixture("stop").context.lease;
    assert.deepEqual(await stopBy(holder), { error: undefined, stopped: true });
  });

  it("are skipped if an interrupted run has already scaled the server to 0 (hazard F1)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    await fixture.done("key-proof-cutover", PROOF);
    await fixture.done("inventory-cutover");
    fixture.statefulSet(0).servers["openbao-0"]!.up = false;
    const fence = { ...fixture.context.lease, holder: "a later run" };
    const writes = fixture.kube.writes.length;
    await stop.act({ ...fixture.context, lease: fence });
    assert.equal(fixture.kube.writes.length, writes);
  });

  it("refuse a reseed if clients have since written an item that no Job creates again (hazard I48)", async () => {
    const { context } = await comparing((content) => (content.kv1["app/new"] = { n: 1 }));
    const before = await loadInventory(storeOf(context.kube), "cutover");
    const reseed = { jobs: [], discard: contentOf(before!).map(({ name }) => name) };
    const fixture = {
      ...context,
      input: { ...context.input, step: "stop", method: MIGRATION_METHODS.reseed, reseed },
    };
    const earlier = new Journal(context.kube, "openbao", "an earlier run");
    for (const step of ["inventory-cutover", "reseed-check"])
      await earlier.append({ step, beat: "done", observed: {} });
    await assert.rejects(stop.act(fixture), /no Job creates again: old\/ \(kv1, 1\)\. .*\[I48\]$/);
  });

  it("refuse, and leave the server running, if somebody has changed the unseal key since it was tested (hazard F26)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).provenKey("0d".repeat(32));
    await assert.rejects(stop.act(fixture.context), /somebody has changed the unseal key.*\[F26\]$/);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
  });
});
