import assert from "node:assert/strict";
import type { KubeObject } from "../../../../components/cluster/kubeObject";
import { keyBackupName } from "../../../../components/openbao/keys/keySecretWriter";
import { runPhases } from "../../../../components/steps/runStep";
import type { AnyContext } from "../../../../components/run/step";
import { rollbackInit } from "../../../../components/steps/rollback/rollbackInit";
import { CLAIM, keySecretOf } from "../../../support/fixtures/emptyStoreFixture";
import { KEY_SECRET, type StepFixture, SECRETS } from "../../../support/fixtures/stepContext";
import { moved, noServer, OLD_VALUES } from "../../../support/fixtures/rollbackFixture";
import { refuses } from "../../../support/refuses";

const COPY = keyBackupName({ name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" });
const keys = (of: string) => keySecretOf(`unseal-key of ${of}`, `root-token of ${of}`);

/** After a reseed from file storage, with the store of the reseed put aside. */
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

describe("the way back of an init", () => {
  it("puts the old keys back, and keeps those of the reseed, the only ones of its store (F26)", async () => {
    const { fixture, context } = await reseeded();
    assert.equal((await runPhases(rollbackInit, context)).result, "done");
    assert.deepEqual(held(fixture), keys("the source").data);
    assert.deepEqual(copies(fixture), [keys("the reseed").data]);
  });

  it("is not done if something overwrites the old keys as soon as they are back (F26)", async () => {
    const { fixture, context } = await reseeded();
    fixture.kube.onWrite(
      ({ path }) => path === KEY_SECRET && void fixture.kube.put(path, keys("another store")),
    );
    await refuses(runPhases(rollbackInit, context), "F26", /was changed after the old keys were put back/);
    assert.equal(await context.journal.done("rollback-init"), undefined);
  });

  it("lets a later move initialise its store, which a claim that says kept would forbid (F67)", async () => {
    const { fixture, context } = await reseeded();
    await runPhases(rollbackInit, context);
    assert.equal(fixture.kube.peek<{ data: { state: string } }>(CLAIM)?.data.state, "not-made");
  });

  it("finds a death after either write, and does the rest only (F67)", async () => {
    const { fixture, context } = await reseeded();
    fixture.kube.put(KEY_SECRET, keys("the source"));
    assert.equal((await runPhases(rollbackInit, context)).result, "done");
    assert.deepEqual([held(fixture), copies(fixture)], [keys("the source").data, []]);
    fixture.kube.writes.length = 0;
    assert.equal((await runPhases(rollbackInit, context)).result, "already-done");
    assert.deepEqual(fixture.kube.writes, []);
  });

  it("fills a key Secret that is gone, or that waits for the keys of an init that died (F15)", async () => {
    for (const now of [undefined, { data: { "unseal-key": "", "root-token": "" } }]) {
      const { fixture, context } = await reseeded();
      if (now === undefined) await fixture.kube.remove(KEY_SECRET);
      else fixture.kube.put(KEY_SECRET, now);
      await runPhases(rollbackInit, context);
      assert.deepEqual(held(fixture), keys("the source").data);
    }
  });

  it("ends what somebody began by hand, where the server is on file storage (F67)", async () => {
    const { fixture, context } = await reseeded();
    await fixture.done("rollback-resume");
    await fixture.done("set-aside", { keyCopy: COPY });
    fixture.statefulSet(1).pod0("rev-1").release(OLD_VALUES, true);
    Object.assign(fixture.servers["openbao-0"]!, { up: true });
    fixture.servers["openbao-0"]!.seal["storage_type"] = "file";
    assert.equal((await runPhases(rollbackInit, context)).result, "done");
    assert.deepEqual(held(fixture), keys("the source").data);
  });

  it("takes no key from a store that may serve (F26)", async () => {
    const { fixture, context } = await reseeded();
    await fixture.wrote("rollback-resume", "done");
    await fixture.done("set-aside", { keyCopy: COPY });
    fixture.kube.writes.length = 0;
    await refuses(runPhases(rollbackInit, context), "F72");
    assert.deepEqual(held(fixture), keys("the reseed").data);
  });

  it("stops where the copy is gone, with the key Secret as it was (F26)", async () => {
    const { fixture, context } = await reseeded();
    await fixture.kube.remove(`${SECRETS}/${COPY}`);
    await assert.rejects(
      runPhases(rollbackInit, context),
      /contains no keys that could be put back.*\[F26\]/,
    );
    assert.deepEqual(held(fixture), keys("the reseed").data);
  });

  it("writes over no key that came in while it copied (F26)", async () => {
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
