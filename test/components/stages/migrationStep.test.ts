import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { configSchema } from "../../../components/config/configSchema";
import { MigrationStep } from "../../../components/stages/migrationStep";
import { passedStep } from "../../../components/run/plan";
import { buildInput } from "../../../components/run/stepInput";

/** What the command plugin does in a preview, too: it makes up the id, and leaves the result open. */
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
  it("is not finished in the preview of its first run: nothing may read its evidence yet", async () => {
    assert.equal((await finishedIn(true)).known, false);
  });

  it("is finished once its script has given its result", async () => {
    assert.deepEqual(await finishedIn(false), { known: true, value: "{}" });
  });
});
