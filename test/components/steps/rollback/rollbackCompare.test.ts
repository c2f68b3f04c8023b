import assert from "node:assert/strict";
import { mock } from "node:test";
import { takeInventory } from "../../../../components/openbao/inventory/inventory";
import { inventoryKey, saveInventory } from "../../../../components/openbao/inventory/inventoryStore";
import { runPhases } from "../../../../components/steps/runStep";
import type { AnyContext } from "../../../../components/run/step";
import { rollbackCompare } from "../../../../components/steps/rollback/rollbackCompare";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao";
import { StepFixture } from "../../../support/fixtures/stepContext";
import { intercepted } from "../../../support/fakes/fakeOpenBao";

/** Back on file storage, with an inventory that was taken of Raft; `later` are steps that were done after that. */
async function back(...later: string[]): Promise<AnyContext & { content: ModelContent }> {
  const fixture = new StepFixture("rollback-compare");
  const { kube, context } = fixture;
  const model = new ModelOpenBao(modelContent());
  const hmacKey = await inventoryKey(kube, "openbao");
  for (const label of ["cutover", "rollback"])
    await saveInventory(kube, "openbao", label, await takeInventory(model, "token", { hmacKey }));
  await fixture.done("inventory-cutover");
  await fixture.done("rollback-inventory", { entries: 12 });
  for (const step of later) await fixture.done(step);

  return {
    ...context,
    content: model.content,
    bao: intercepted(context, ({ method, path, call }) => model.request(method, path, call)),
  };
}

describe("what a rollback says that it left behind (hazard F67)", () => {
  afterEach(() => mock.restoreAll());

  it("is counted by the inventory that it took of Raft", async () => {
    const { observed } = await runPhases(rollbackCompare, await back("rollback-swap"));
    assert.deepEqual(observed["leftBehind"], { entries: 0, newerVersions: 0, others: 0 });
  });

  it("includes an overwritten secret that has no versions, but no delete after the rollback", async () => {
    const ctx = await back("rollback-swap");
    const raft = new ModelOpenBao(modelContent());
    raft.content.kv1["top"] = { n: "written on Raft" };
    const hmacKey = await inventoryKey(ctx.kube, "openbao");
    await saveInventory(ctx.kube, "openbao", "rollback", await takeInventory(raft, "token", { hmacKey }));
    delete ctx.content.kv1["app/db"];
    assert.deepEqual((await rollbackCompare.act(ctx)).leftBehind, {
      entries: 0,
      newerVersions: 0,
      others: 1,
    });
  });

  it("says, too, that transit decrypts the ciphertexts of the cutover again", async () => {
    assert.equal((await runPhases(rollbackCompare, await back())).observed["decrypted"], 1);
  });

  it("is not counted with a token that was made on Raft, and the rollback goes on to its end (F27)", async () => {
    const ctx = await back();
    const refusing = intercepted(ctx, () => ({ status: 403, body: { errors: ["permission denied"] } }));
    const { result, observed } = await runPhases(rollbackCompare, { ...ctx, bao: refusing });
    assert.equal(result, "done");
    assert.match(String(observed["note"]), /^not compared: .*403/);
  });

  for (const [gone, note] of [
    ["-cutover", /^not compared: the inventory "cutover" is no longer stored$/],
    ["-key", /^not compared: the HMAC key of the stored inventory is gone$/],
  ] as const)
    it(`is not counted where somebody has deleted the Secret inventory${gone}, and the rollback goes on to its end`, async () => {
      const ctx = await back();
      await ctx.kube.remove(`/api/v1/namespaces/openbao/secrets/openbao-raft-migration-inventory${gone}`);
      const { result, observed } = await runPhases(rollbackCompare, ctx);
      assert.equal(result, "done");
      assert.match(String(observed["note"]), note);
    });

  it("is tried again after any other fault: a connection that was cut is no answer (F7)", async () => {
    const ctx = await back();
    const cut = intercepted(ctx, () => ({ status: 503, body: { errors: [] } }));
    await assert.rejects(runPhases(rollbackCompare, { ...ctx, bao: cut }), /503/);
    assert.equal((await runPhases(rollbackCompare, ctx)).result, "done");
  });

  it("is not counted by one of before a step forward, when that rollback was called off", async () => {
    const { observed } = await runPhases(rollbackCompare, await back("follower-1", "rollback-swap"));
    assert.equal(observed["leftBehind"], undefined);
  });
});

describe("the comparison after a rollback that keeps the writes", () => {
  async function afterClientDelete() {
    const ctx = await back();
    await ctx.journal.append({ step: "rollback-swap", beat: "done", observed: { kept: 50 } });
    delete ctx.content.kv1["top"];
    return ctx;
  }

  it("counts a client's delete, unless it is strict", async () => {
    const ctx = await afterClientDelete();
    const { lost, deleted } = await rollbackCompare.act(ctx);
    assert.deepEqual([lost, deleted], [0, 1]);
    await assert.rejects(
      rollbackCompare.act({ ...ctx, input: { ...ctx.input, strict: true } }),
      /1 item lost/,
    );
  });

  it("says that the mounts were not compared if the trial had none of their data", async () => {
    const ctx = await afterClientDelete();
    await ctx.journal.append({ step: "rollback-trial", beat: "done", observed: { withoutMounts: true } });
    ctx.content.kv1["not on the copy"] = {};
    const { added, typesNotCompared } = await rollbackCompare.act(ctx);
    assert.deepEqual([added, typesNotCompared], [0, "cloud, kv, transit"]);
  });

  it("does not count the issuer of identity tokens as added, which no copy has", async () => {
    const ctx = await afterClientDelete();
    const mounts = { "GET sys/mounts": { "identity/": { type: "identity", uuid: "u", accessor: "a" } } };
    ctx.content.more = mounts;
    const hmacKey = await inventoryKey(ctx.kube, "openbao");
    const onCopy = await takeInventory(new ModelOpenBao(ctx.content), "token", { hmacKey });
    await saveInventory(ctx.kube, "openbao", "rollback", onCopy);
    ctx.content.more = { ...mounts, "GET identity/oidc/config": { issuer: "https://id.example.test" } };
    assert.equal((await rollbackCompare.act(ctx)).added, 0);
  });

  it("stops at missing mounts", async () => {
    const ctx = await afterClientDelete();
    ctx.content.more = { "GET sys/mounts": {} };
    await assert.rejects(rollbackCompare.act(ctx), /a mount is missing.*Raft's files are kept/);
  });
});
