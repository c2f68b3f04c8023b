import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { runPulumi } from "../../../../components/cli/stage/loggedPulumi.ts";
import { keepEnvironment } from "../../../support/keptEnvironment.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("runPulumi", () => {
  keepEnvironment("PULUMI_SKIP_UPDATE_CHECK");

  it("skips Pulumi's update check, unless the user has set PULUMI_SKIP_UPDATE_CHECK", async () => {
    const PATH = tempFolder("pulumi");
    writeFileSync(join(PATH, "pulumi"), '#!/bin/sh\n[ "$PULUMI_SKIP_UPDATE_CHECK" = "$1" ]\n', {
      mode: 0o755,
    });
    delete process.env["PULUMI_SKIP_UPDATE_CHECK"];
    assert.equal(await runPulumi(["true"], { PATH }, "ignore"), 0);
    process.env["PULUMI_SKIP_UPDATE_CHECK"] = "false";
    assert.equal(await runPulumi(["false"], { PATH }, "ignore"), 0);
  });

  it("answers Ctrl-Z with a message instead of pausing, but only while Pulumi runs", async () => {
    const PATH = tempFolder("pulumi");
    writeFileSync(join(PATH, "pulumi"), "#!/bin/sh\n", { mode: 0o755 });
    const running = runPulumi([], { PATH }, "ignore");
    const write = mock.method(process.stderr, "write", () => true);
    process.emit("SIGTSTP", "SIGTSTP");
    write.mock.restore();
    await running;
    assert.match(String(write.mock.calls[0]?.arguments[0]), /does not pause/);
    assert.equal(process.listenerCount("SIGTSTP"), 0);
  });
});
