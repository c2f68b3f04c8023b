import assert from "node:assert/strict";
import { OpenBaoUnreachable } from "../../../../components/openbao/openBaoClient.ts";
import { rotateKey } from "../../../../components/steps/harden/rotateKey.ts";
import { failing, hardenFixture, NO_CONTENT, withData } from "../../../support/fixtures/hardenFixture.ts";
import { STEP_KEY } from "../../../support/fixtures/stepContext.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const ROTATE = "POST sys/rotate";

async function restarted() {
  const made = hardenFixture(rotateKey, { "unseal-key": STEP_KEY }, {});
  const keyring = { term: 1 };
  made.answers["GET sys/key-status"] = () => withData(keyring);
  await made.fixture.done("restart-sealed");
  return { ...made, keyring };
}

describe("step rotate-key", () => {
  for (const [what, reply, says] of [
    ["refuses the rotation", failing(500), /the new encryption key/],
    ["accepts the rotation but keeps its key", NO_CONTENT, /still encrypts with its key number 1/],
  ] as const)
    it(`fails, and is not recorded as done, if OpenBao ${what}`, async () => {
      const { fixture, answers, run } = await restarted();
      answers[ROTATE] = () => reply;
      await assert.rejects(run(), says);
      assert.equal(await resultOf(fixture.context, "rotate-key"), undefined);
    });

  it("does not rotate a second time if the rotation succeeded but its reply was lost", async () => {
    const { answers, keyring, run } = await restarted();
    answers[ROTATE] = () => {
      keyring.term++;
      throw new OpenBaoUnreachable("socket hang up");
    };
    await assert.rejects(run(), /socket hang up/);
    assert.deepEqual(await run(), { result: "already-done", observed: { term: 2 } });
  });
});
