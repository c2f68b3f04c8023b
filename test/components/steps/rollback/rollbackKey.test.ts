import assert from "node:assert/strict";
import { runPhases } from "../../../../components/steps/runStep";
import type { AnyContext } from "../../../../components/run/step";
import { rollbackState } from "../../../../components/run/rollbackState";
import { rollbackKey } from "../../../../components/steps/rollback/rollbackKey";
import { KEY_SECRET, StepFixture } from "../../../support/fixtures/stepContext";
import { provesKeys } from "../../../support/keyProofJobs";
import { moved, OLD_VALUES } from "../../../support/fixtures/rollbackFixture";
import { sealedStore } from "../../../support/fixtures/sealedStore";
import { rejection } from "../../../support/refuses";
import { keySecretOf } from "../../../support/fixtures/emptyStoreFixture";
import { printed } from "../../../support/printed";

const COPY = "openbao-unseal-before-reseed";
const keys = (unsealKey: string) => keySecretOf(unsealKey, "of-a-test");

describe("the keys of the file storage that a reseed is taken back to (F24)", () => {
  const store = sealedStore();
  const other = sealedStore();

  /** Three nodes serve from the new store; the Job finds the old one's entries. */
  async function reseeded(copied?: string): Promise<{ fixture: StepFixture; context: AnyContext }> {
    const fixture = moved("rollback-key");
    provesKeys(fixture, store);
    fixture.kube.put(KEY_SECRET, keys(other.key));
    if (copied !== undefined) fixture.kube.put(`/api/v1/namespaces/openbao/secrets/${COPY}`, keys(copied));
    await fixture.wrote("rollback-begin", "act", { flipped: true });
    await fixture.done("set-aside", { keyCopy: COPY });
    return { fixture, context: fixture.on("reseed") };
  }

  it("are proved in their copy, while Raft serves", async () => {
    const { context } = await reseeded(store.key);
    assert.deepEqual((await runPhases(rollbackKey, context)).observed, { keys: COPY, terms: 1 });
  });

  for (const [title, copied, why] of [
    [
      "open nothing: the server is not stopped for them",
      other.key,
      /"openbao-unseal-before-reseed" does not unseal the file storage/,
    ],
    ["are gone: the server is not stopped either", undefined, /"openbao-unseal-before-reseed" was not found/],
  ] as const)
    it(`${title}, and the move can go on`, async () => {
      const { fixture, context } = await reseeded(copied);
      const error = await rejection(runPhases(rollbackKey, context));
      assert.match(error.message, why);
      assert.match(printed(error), /Nothing was stopped \[F24\]\n[^]*openbao-migration:rollback false$/);
      assert.equal(rollbackState(await fixture.context.journal.entries()).cancellable, "now");
    });

  it("are those of the key Secret where none were held when the store was set aside", async () => {
    const { fixture, context } = await reseeded();
    await fixture.done("set-aside");
    fixture.kube.put(KEY_SECRET, keys(store.key));
    assert.equal((await runPhases(rollbackKey, context)).observed["keys"], "openbao-unseal");
  });

  it("are asked for no more once the server is back, or Raft is put aside", async () => {
    const back = new StepFixture("rollback-key").release(OLD_VALUES, true).rendered("file");
    assert.equal((await rollbackKey.observe(back.context)).state, "done");
    const { fixture, context } = await reseeded();
    await fixture.done("rollback-swap");
    assert.equal((await rollbackKey.observe(context)).state, "done");
  });
});
