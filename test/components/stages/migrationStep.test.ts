import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { configSchema } from "../../../components/config/configSchema.ts";
import { MigrationStep } from "../../../components/stages/migrationStep.ts";
import { passedStep } from "../../../components/run/plan.ts";
import { buildInput } from "../../../components/run/stepInput.ts";

/** Like the command plugin, the mock returns an id in a preview too, but no result. */
async function finishedIn(preview: boolean): Promise<{ known: boolean; value: string }> {
  const mocks: pulumi.runtime.Mocks = {
    newResource: ({ name, inputs }) => ({
      id: `${name}-id`,
      state: { ...(inputs as object), ...(!preview && { stdout: "{}" }) },
    }),
    call: () => ({}),
  };
  await pulumi.runtime.setMocks(mocks, "openbao-migration", "test", preview);
  const config = configSchema.parse({ stage: "network" });
  const record = passedStep("network");
  const input = buildInput(record.id, [], config);
  const { finished } = new MigrationStep("step", { record, input }) as unknown as {
    finished: { isKnown: Promise<boolean>; promise(): Promise<string> };
  };
  return { known: await finished.isKnown, value: await finished.promise() };
}

describe("a migration step", () => {
  it("has an unknown result in the preview of its first run, so that nothing reads its evidence too early", async () => {
    assert.equal((await finishedIn(true)).known, false);
  });

  it("has its script's output as its result in an update", async () => {
    assert.deepEqual(await finishedIn(false), { known: true, value: "{}" });
  });
});
