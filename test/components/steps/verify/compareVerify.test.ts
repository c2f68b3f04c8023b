import assert from "node:assert/strict";
import { compareVerify } from "../../../../components/steps/verify/compareVerify.ts";
import { comparing } from "../../../support/fakes/comparing.ts";

describe("step compare-verify, if step carry has already verified the copied data,", () => {
  async function carried() {
    const { context } = await comparing((content) => delete content.kv1["top"]);
    await context.journal.append({ step: "carry", beat: "done", observed: { entries: 50 } });
    return context;
  }

  it("skips the comparison, and sends no request to OpenBao", async () => {
    const facts = await compareVerify.act({ ...(await carried()), bao: () => assert.fail("a request") });
    assert.deepEqual(Object.keys(facts), ["note"]);
  });

  it("still compares the content if inventory.strict is set", async () => {
    const context = await carried();
    await assert.rejects(
      compareVerify.act({ ...context, input: { ...context.input, strict: true } }),
      /1 item lost/,
    );
  });
});
