import assert from "node:assert/strict";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { keyBackupName } from "../../../../components/openbao/keys/keySecretWriter.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { rollbackInit } from "../../../../components/steps/rollback/rollbackInit.ts";
import { CLAIM, keySecretOf } from "../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET, type StepFixture, SECRETS } from "../../../support/fixtures/stepContext.ts";
import { moved, noServer, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { refuses } from "../../../support/refuses.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const COPY = keyBackupName({ name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" });
const keys = (of: string) => keySecretOf(`unseal-key of ${of}`, `root-token of ${of}`);

/** Returns the state after a reseed from file storage, once the rollback has set the new store aside. */
async function reseeded(): Promise<{ fixture: StepFixture; context: AnyContext }> {
  const fixture = noServer(moved("rollback-init"));
  fixture.kube.put(`${SECRETS}/${COPY}`, keys("the source"));
  fixture.kube.put(KEY_SECRET, keys("the reseed"));
  fixture.kube.put(CLAIM, { data: { state: "kept", holder: "a", pod: "openbao-0" } });
  await fixture.done("set-aside", { keyCopy: COPY });
  await fixture.done("rollback-swap");
  return { fixture, context: fixture.on("reseed") };
}

const held = (fixture: StepFixture) => fixture.kube.peek<{ data: object }>(KEY_SECRET)?.data;
const copies = (fixture: StepFixture) =>
  fixture.kube.writesTo(SECRETS, "create").map(({ body }) => (body as { data: object }).data);

describe("step rollback-init", () => {
  it("restores the old keys to the key Secret, and keeps a copy of the keys of the reseeded store (F26)", async () => {
    const { fixture, context } = await reseeded();
    assert.equal((await runPhases(rollbackInit, context)).result, "done");
    assert.deepEqual(held(fixture), keys("the source").data);
    assert.deepEqual(copies(fixture), [keys("the reseed").data]);
  });

  it("fails if something overwrites the old keys right after they were restored (F26)", async () => {
    const { fixture, context } = await reseeded();
    fixture.kube.onWrite(
      ({ path }) => path === KEY_SECRET && void fixture.kube.put(path, keys("another store")),
    );
    await refuses(runPhases(rollbackInit, context), "F26", /was changed after the old keys were put back/);
    assert.equal(await resultOf(context, "rollback-init"), undefined);
  });

  it("resets the record of the initialisation, so that a later migration may initialise its own store (F67)", async () => {
    const { fixture, context } = await reseeded();
    await runPhases(rollbackInit, context);
    assert.equal(fixture.kube.peek<{ data: { state: string } }>(CLAIM)?.data.state, "not-made");
  });

  it("does only the remaining work after a killed run, and nothing on a further run (F67)", async () => {
    const { fixture, context } = await reseeded();
    fixture.kube.put(KEY_SECRET, keys("the source"));
    assert.equal((await runPhases(rollbackInit, context)).result, "done");
    assert.deepEqual([held(fixture), copies(fixture)], [keys("the source").data, []]);
    fixture.kube.writes.length = 0;
    assert.equal((await runPhases(rollbackInit, context)).result, "already-done");
    assert.deepEqual(fixture.kube.writes, []);
  });

  it("restores the old keys if the key Secret is missing, or was left empty by a killed initialisation (F15)", async () => {
    for (const now of [undefined, { data: { "unseal-key": "", "root-token": "" } }]) {
      const { fixture, context } = await reseeded();
      if (now === undefined) await fixture.kube.remove(KEY_SECRET);
      else fixture.kube.put(KEY_SECRET, now);
      await runPhases(rollbackInit, context);
      assert.deepEqual(held(fixture), keys("the source").data);
    }
  });

  it("restores the old keys if somebody has already returned the server to file storage by hand (F67)", async () => {
    const { fixture, context } = await reseeded();
    await fixture.done("rollback-resume");
    await fixture.done("set-aside", { keyCopy: COPY });
    fixture.statefulSet(1).pod0("rev-1").release(OLD_VALUES, true);
    Object.assign(fixture.servers["openbao-0"]!, { up: true });
    fixture.servers["openbao-0"]!.seal["storage_type"] = "file";
    assert.equal((await runPhases(rollbackInit, context)).result, "done");
    assert.deepEqual(held(fixture), keys("the source").data);
  });

  it("refuses to replace the keys of a store that may still be serving (F26)", async () => {
    const { fixture, context } = await reseeded();
    await fixture.wrote("rollback-resume", "done");
    await fixture.done("set-aside", { keyCopy: COPY });
    fixture.kube.writes.length = 0;
    await refuses(runPhases(rollbackInit, context), "F72");
    assert.deepEqual(held(fixture), keys("the reseed").data);
  });

  it("fails and leaves the key Secret unchanged if the copy of the old keys is gone (F26)", async () => {
    const { fixture, context } = await reseeded();
    await fixture.kube.remove(`${SECRETS}/${COPY}`);
    await assert.rejects(
      runPhases(rollbackInit, context),
      /contains no keys that could be put back.*\[F26\]/,
    );
    assert.deepEqual(held(fixture), keys("the reseed").data);
  });

  it("does not overwrite keys that were written to the key Secret while it made its copy (F26)", async () => {
    const { fixture, context } = await reseeded();
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb !== "create" || path !== SECRETS) return;
      const { metadata } = fixture.kube.peek<KubeObject>(KEY_SECRET)!;
      fixture.kube.put(KEY_SECRET, {
        ...keys("a third"),
        metadata: { ...metadata, resourceVersion: "other" },
      });
    });
    await assert.rejects(runPhases(rollbackInit, context));
    assert.deepEqual(held(fixture), keys("a third").data);
  });
});
