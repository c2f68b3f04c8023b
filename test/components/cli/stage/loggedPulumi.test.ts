import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runPulumi } from "../../../../components/cli/stage/loggedPulumi";
import { keepEnvironment } from "../../../support/keptEnvironment";
import { tempFolder } from "../../../support/tempFolder";

describe("runPulumi", () => {
  keepEnvironment("PULUMI_SKIP_UPDATE_CHECK");

  it("skips Pulumi's update check, unless the user has set that variable", async () => {
    const PATH = tempFolder("pulumi");
    writeFileSync(join(PATH, "pulumi"), '#!/bin/sh\n[ "$PULUMI_SKIP_UPDATE_CHECK" = "$1" ]\n', {
      mode: 0o755,
    });
    delete process.env["PULUMI_SKIP_UPDATE_CHECK"];
    assert.equal(await runPulumi(["true"], { PATH }, "ignore"), 0);
    process.env["PULUMI_SKIP_UPDATE_CHECK"] = "false";
    assert.equal(await runPulumi(["false"], { PATH }, "ignore"), 0);
  });
});
