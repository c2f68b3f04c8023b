import assert from "node:assert/strict";
import { compareStep } from "../../../../components/steps/inventorySteps.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { comparing } from "../../../support/fakes/comparing.ts";

const step = () => compareStep("compare-verify");

describe("a comparison with the inventory of the cutover", () => {
  it("says how many transit keys decrypt their old ciphertexts", async () => {
    const { context } = await comparing();
    assert.equal((await runPhases(step(), context)).observed["decrypted"], 1);
  });

  it("refuses if a transit key decrypts an old ciphertext to a different plaintext", async () => {
    const { context, said } = await comparing((content) => (content.transitMaterial = "other"));
    await assert.rejects(runPhases(step(), context), /^Refused: found 0 items lost and 1 older/);
    assert.ok(said.some((line) => /^regressed: transit-key item \S{8}: an old ciphertext/.test(line)));
    assert.match(said.at(-1)!, /^Compared \d+ items: 0 lost, 1 older than before\.$/);
  });

  it("refuses if a transit key is lost, and passes once inventory.accepted has its id", async () => {
    const { context, said } = await comparing((content) => delete content.transit["k1"]);
    await assert.rejects(runPhases(step(), context), /^Refused: found 1 item lost and 0 older/);
    const [id = ""] = said.flatMap((line) => /^lost: transit-key item (\S{8}):/.exec(line)?.[1] ?? []);
    const input = { ...context.input, accepted: [id] };
    assert.equal((await runPhases(step(), { ...context, input })).result, "done");
  });
});
