import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { inventoryKey, saveInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { rollbackCompare } from "../../../../components/steps/rollback/rollbackCompare.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { remedyOf } from "../../../../components/config/remedy.ts";
import { notComparedSentence } from "../../../../components/run/comparisonLine.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";

/**
 * Returns a server that is back on file storage, with an inventory of Raft. The steps in `later` were done
 * after that inventory.
 */
async function back(...later: string[]): Promise<AnyContext & Pick<ModelOpenBao, "content" | "planted">> {
  const fixture = new StepFixture("rollback-compare");
  const { kube, context } = fixture;
  const model = new ModelOpenBao(modelContent());
  const hmacKey = await inventoryKey(kube, "openbao");
  for (const label of ["cutover", "rollback"])
    await saveInventory(storeOf(kube), label, await takeInventory(model, "token", { hmacKey }));
  await fixture.done("inventory-cutover");
  await fixture.done("rollback-inventory", { entries: 12 });
  for (const step of later) await fixture.done(step);

  return {
    ...context,
    content: model.content,
    planted: model.planted,
    bao: intercepted(context, ({ method, path, call }) => model.request(method, path, call)),
  };
}

describe("step rollback-compare, which counts the writes that a rollback discarded (hazard F67)", () => {
  afterEach(() => mock.restoreAll());

  it("counts them with the inventory that was taken on Raft", async () => {
    const { observed } = await runPhases(rollbackCompare, await back("rollback-swap"));
    assert.deepEqual(observed["leftBehind"], { entries: 0, newerVersions: 0, others: 0 });
  });

  it("counts an overwritten secret that has no versions, but not a deletion after the rollback", async () => {
    const ctx = await back("rollback-swap");
    const raft = new ModelOpenBao(modelContent());
    raft.content.kv1["top"] = { n: "written on Raft" };
    const hmacKey = await inventoryKey(ctx.kube, "openbao");
    await saveInventory(storeOf(ctx.kube), "rollback", await takeInventory(raft, "token", { hmacKey }));
    delete ctx.content.kv1["app/db"];
    assert.deepEqual((await rollbackCompare.act(ctx)).leftBehind, {
      entries: 0,
      newerVersions: 0,
      others: 1,
    });
  });

  it("also reports that transit still decrypts the ciphertexts from the cutover", async () => {
    assert.equal((await runPhases(rollbackCompare, await back())).observed["decrypted"], 1);
  });

  it("skips the comparison and succeeds if the token is rejected, as a token created on Raft would be (F27)", async () => {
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
    it(`skips the comparison and succeeds if somebody has deleted the Secret inventory${gone}`, async () => {
      const ctx = await back();
      await ctx.kube.remove(`/api/v1/namespaces/openbao/secrets/openbao-raft-migration-inventory${gone}`);
      const { result, observed } = await runPhases(rollbackCompare, ctx);
      assert.equal(result, "done");
      assert.match(String(observed["note"]), note);
    });

  it("fails on a temporary error such as HTTP 503, and succeeds on the next run (F7)", async () => {
    const ctx = await back();
    const cut = intercepted(ctx, () => ({ status: 503, body: { errors: [] } }));
    await assert.rejects(runPhases(rollbackCompare, { ...ctx, bao: cut }), /503/);
    assert.equal((await runPhases(rollbackCompare, ctx)).result, "done");
  });

  it("does not use the inventory of a cancelled rollback, after which the migration continued", async () => {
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

  it("counts a client's deletion as deleted and not as lost, unless inventory.strict is set", async () => {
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

  it("does not count the issuer of identity tokens as added, although the inventory of the copied data lacks it", async () => {
    const ctx = await afterClientDelete();
    const mounts = { "GET sys/mounts": { "identity/": { type: "identity", uuid: "u", accessor: "a" } } };
    ctx.content.more = mounts;
    const hmacKey = await inventoryKey(ctx.kube, "openbao");
    const onCopy = await takeInventory(new ModelOpenBao(ctx.content), "token", { hmacKey });
    await saveInventory(storeOf(ctx.kube), "rollback", onCopy);
    ctx.content.more = { ...mounts, "GET identity/oidc/config": { issuer: "https://id.example.test" } };
    assert.equal((await rollbackCompare.act(ctx)).added, 0);
  });

  describe("after a trial that has read only a sample", () => {
    async function saveTrialOf({ kube }: AnyContext, copy: ModelOpenBao): Promise<void> {
      const hmacKey = await inventoryKey(kube, "openbao");
      const names = await takeInventory(copy, "token", { hmacKey, namesOnly: true });
      await saveInventory(storeOf(kube), "rollback", names);
    }

    async function afterSampledTrial(...laterTrials: object[]) {
      const ctx = await afterClientDelete();
      await saveTrialOf(ctx, new ModelOpenBao(ctx.content));
      for (const observed of [{ sampled: true }, ...laterTrials])
        await ctx.journal.append({ step: "rollback-trial", beat: "done", observed });
      return ctx;
    }

    /** Returns the context with the id that the remedy of this failure accepts. */
    async function followRemedy(ctx: AnyContext, failure: RegExp): Promise<AnyContext> {
      const error = await rollbackCompare.act(ctx).then(
        () => assert.fail("the step has passed"),
        (thrown: Error) => thrown,
      );
      assert.match(error.message, failure);
      const [, id] = /accepted\[0\]\W+([0-9a-f]{8})/.exec(JSON.stringify(remedyOf(error)))!;
      return { ...ctx, input: { ...ctx.input, accepted: [id!] } };
    }

    it("reads every secret, and says so", async () => {
      const facts = await rollbackCompare.act(await afterSampledTrial());
      assert.match(notComparedSentence(facts)!, /3 items that were only checked to be readable/);
    });

    for (const path of ["old/app/db", "secret/data/app/api"])
      it(`stops if ${path} cannot be read, and passes once the user accepts that`, async () => {
        const ctx = await afterSampledTrial();
        ctx.content.unreadable = [path];
        const accepting = await followRemedy(ctx, /cannot read 1 secret/);
        const namesFile = join(tempFolder("names"), "names");
        const facts = await rollbackCompare.act({ ...accepting, input: { ...accepting.input, namesFile } });
        assert.match(facts.warnings!.join(), /cannot read 1 secret.*accepted/);
        assert.match(readFileSync(namesFile, "utf8"), /^cannot be read: "\w+\/app\/\w+"$/m);
        assert.match(notComparedSentence(facts)!, /3 items that were only checked to exist/);
      });

    it("counts a secret as deleted if it is listed, but a read does not find it", async () => {
      const ctx = await afterSampledTrial();
      const { deleted: byClient } = await rollbackCompare.act(ctx);
      ctx.planted.set("old/app/db", 404);
      const facts = await rollbackCompare.act(ctx);
      assert.equal(facts.deleted, byClient! + 1);
      assert.match(notComparedSentence(facts)!, /2 items that were only checked to be readable/);
    });

    it("stops if a folder cannot be listed, and reads its secrets in the next run", async () => {
      const ctx = await afterSampledTrial();
      ctx.planted.set("old/app/", 500);
      await assert.rejects(rollbackCompare.act(ctx), /failed to list 1 folder/);
      ctx.planted.clear();
      assert.match(notComparedSentence(await rollbackCompare.act(ctx))!, /3 items .* to be readable/);
    });

    it("stops if a folder cannot be listed that a client has created since the trial", async () => {
      const ctx = await afterSampledTrial();
      ctx.content.kv1["new/db"] = {};
      ctx.planted.set("old/new/", 500);
      await followRemedy(ctx, /failed to list 1 folder/);
    });

    it("stops if a folder cannot be listed, although the trial was repeated without any secrets", async () => {
      const ctx = await afterSampledTrial({ sampled: false, withoutMounts: true });
      await saveTrialOf(ctx, new ModelOpenBao({ ...ctx.content, kv1: {}, kv2: {} }));
      ctx.planted.set("old/", 500);
      await followRemedy(ctx, /failed to list 1 folder/);
    });

    it("stops if a folder cannot be listed, although the trial's inventory is gone", async () => {
      const ctx = await afterSampledTrial();
      await ctx.kube.remove("/api/v1/namespaces/openbao/secrets/openbao-raft-migration-inventory-rollback");
      ctx.planted.set("old/", 500);
      await followRemedy(ctx, /failed to list 1 folder/);
    });

    it("tolerates a folder that the trial could not list either, without calling all secrets readable", async () => {
      const ctx = await afterSampledTrial();
      const damaged = new ModelOpenBao(ctx.content);
      for (const { planted } of [damaged, ctx]) planted.set("old/app/", 500);
      await saveTrialOf(ctx, damaged);
      assert.match(notComparedSentence(await rollbackCompare.act(ctx))!, /only checked to exist/);
    });

    it("tolerates a volatile folder that cannot be listed", async () => {
      const ctx = await afterSampledTrial();
      ctx.planted.set("old/app/", 500);
      const facts = await rollbackCompare.act({ ...ctx, input: { ...ctx.input, volatile: ["old/app"] } });
      assert.equal(facts.outsideSample, undefined);
    });

    it("tolerates an unreadable secret under a volatile path, without calling it readable", async () => {
      const ctx = await afterSampledTrial();
      ctx.content.unreadable = ["old/app/db"];
      const facts = await rollbackCompare.act({ ...ctx, input: { ...ctx.input, volatile: ["old/app"] } });
      assert.match(notComparedSentence(facts)!, /only checked to exist/);
    });

    it("also reads every secret if the trial was repeated on the stopped store, without any secrets", async () => {
      const ctx = await afterSampledTrial({ sampled: false, withoutMounts: true });
      ctx.content.unreadable = ["old/app/db"];
      await assert.rejects(rollbackCompare.act(ctx), /cannot read 1 secret/);
    });

    it("is no dead end if so many reads fail that the reading gives up", async () => {
      const ctx = await afterSampledTrial();
      for (let n = 0; n < 120; n++) {
        ctx.content.kv1[`damaged-${n}`] = {};
        ctx.planted.set(`old/damaged-${n}`, 500);
      }
      const facts = await rollbackCompare.act(await followRemedy(ctx, /more than 100 reads failed/));
      assert.match(facts.warnings!.join(), /outside the trial's sample were not read/);
    });
  });

  it("fails if mounts are missing", async () => {
    const ctx = await afterClientDelete();
    ctx.content.more = { "GET sys/mounts": {} };
    await assert.rejects(rollbackCompare.act(ctx), /a mount is missing.*Raft's files are kept/);
  });
});
