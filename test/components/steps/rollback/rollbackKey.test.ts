import assert from "node:assert/strict";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { rollbackKey } from "../../../../components/steps/rollback/rollbackKey.ts";
import { KEY_SECRET, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { provesKeys } from "../../../support/fakes/keyProofJobs.ts";
import { moved, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { sealedStore } from "../../../support/fixtures/sealedStore.ts";
import { rejection } from "../../../support/refuses.ts";
import { keySecretOf } from "../../../support/fixtures/emptyStoreFixture.ts";
import { printed } from "../../../support/printed.ts";
import { readState } from "../../../../components/run/state/readState.ts";

const COPY = "openbao-unseal-before-reseed";
const keys = (unsealKey: string) => keySecretOf(unsealKey, "of-a-test");

describe("the keys of the old file storage, in the rollback of a reseed (F24)", () => {
  const store = sealedStore();
  const other = sealedStore();

  /**
   * Returns three nodes that serve from the new store. The key proof's Job reads the entries of the old
   * store.
   */
  async function reseeded(copied?: string): Promise<{ fixture: StepFixture; context: AnyContext }> {
    const fixture = moved("rollback-key");
    provesKeys(fixture, store);
    fixture.kube.put(KEY_SECRET, keys(other.key));
    if (copied !== undefined) fixture.kube.put(`/api/v1/namespaces/openbao/secrets/${COPY}`, keys(copied));
    await fixture.wrote("rollback-begin", "act", { flipped: true });
    await fixture.done("set-aside", { keyCopy: COPY });
    return { fixture, context: fixture.on("reseed") };
  }

  it("are read from their backup Secret and proven while Raft still serves", async () => {
    const { context } = await reseeded(store.key);
    assert.deepEqual((await runPhases(rollbackKey, context)).observed, { keys: COPY, terms: 1 });
  });

  for (const [title, copied, why] of [
    [
      "are refused if they do not unseal the old store",
      other.key,
      /"openbao-unseal-before-reseed" does not unseal the old store/,
    ],
    [
      "are reported if their backup Secret is gone",
      undefined,
      /"openbao-unseal-before-reseed" was not found/,
    ],
  ] as const)
    it(`${title}, before anything is stopped, so the rollback can be cancelled`, async () => {
      const { fixture, context } = await reseeded(copied);
      const error = await rejection(runPhases(rollbackKey, context));
      assert.match(error.message, why);
      assert.match(printed(error), /Nothing was stopped \[F24\]\n[^]*openbao-migration:rollback false$/);
      assert.equal((await readState(fixture.context)).rollback.cancellable, "now");
    });

  it("are read from the key Secret if no copy was made when the store was set aside", async () => {
    const { fixture, context } = await reseeded();
    await fixture.done("set-aside");
    fixture.kube.put(KEY_SECRET, keys(store.key));
    assert.equal((await runPhases(rollbackKey, context)).observed["keys"], "openbao-unseal");
  });

  it("are no longer needed once the server is back on file storage, or Raft's files are set aside", async () => {
    const back = new StepFixture("rollback-key").release(OLD_VALUES, true).rendered("file");
    assert.equal((await rollbackKey.observe(back.context)).state, "done");
    const { fixture, context } = await reseeded();
    await fixture.done("rollback-swap");
    assert.equal((await rollbackKey.observe(context)).state, "done");
  });
});
