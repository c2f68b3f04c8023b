import * as pulumi from "@pulumi/pulumi";
import assert from "node:assert/strict";
import { readSettings } from "../../../components/run/storedSettings.ts";
import { shareSettings } from "../../../components/stages/shareSettings.ts";
import { configOf, standaloneFixture } from "../../support/fixtures/gateFixture.ts";

const MOCKS = { newResource: () => ({ id: "", state: {} }), call: () => ({}) };

describe("storing the settings in the cluster for other operators", () => {
  for (const isPreview of [true, false])
    it(isPreview ? "writes nothing in a preview" : "writes them in an update", async () => {
      await pulumi.runtime.setMocks(MOCKS, "project", "stack", isPreview);
      const fixture = standaloneFixture();
      await shareSettings({ kube: fixture.kube, config: configOf(), state: await fixture.readState() });
      assert.equal(
        (await readSettings(fixture.kube, "openbao"))?.settings?.carry,
        isPreview ? undefined : "migrate",
      );
    });
});
