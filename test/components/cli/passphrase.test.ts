import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { StageArguments } from "../../../components/cli/stage/stageArguments";
import { runStage } from "../../../components/cli/stage/stageRun";
import { FakePulumi } from "../../support/fakes/fakePulumi";
import { keepEnvironment } from "../../support/keptEnvironment";

const WANTED: StageArguments = { stack: "prod", stage: "backup", yes: false, json: false, verbose: false };

describe("the passphrase of npm run stage", () => {
  keepEnvironment("PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE");
  let fixture: FakePulumi;
  beforeEach(() => {
    delete process.env["PULUMI_CONFIG_PASSPHRASE"];
    delete process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
    fixture = new FakePulumi();
    // Pulumi puts the salt below the config.
    writeFileSync(join(fixture.folder, "Pulumi.prod.yaml"), "config:\n  a:b: c\nencryptionsalt: v1:abc=\n");
  });
  afterEach(() => rmSync(fixture.folder, { recursive: true }));

  it("is asked for once, and given to both commands of Pulumi, not to this process", async () => {
    const stack = "organization/openbao-migration/prod";
    assert.equal(await runStage({ ...WANTED, stack }, fixture), 0);
    assert.equal(fixture.asked, 1);
    assert.deepEqual(fixture.passphrases, ["correct horse", "correct horse"]);
    assert.equal(process.env["PULUMI_CONFIG_PASSPHRASE"], undefined);
  });

  it("may be empty", async () => {
    fixture.typed = "";
    assert.equal(await runStage(WANTED, fixture), 0);
    assert.deepEqual(fixture.passphrases, ["", ""]);
  });

  it("is not asked for where it is exported, or where the stack has none", async () => {
    for (const name of ["PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"]) {
      process.env[name] = "x";
      assert.equal(await runStage(WANTED, fixture), 0);
      delete process.env[name];
    }
    writeFileSync(join(fixture.folder, "Pulumi.prod.yaml"), "config:\n  a:encryptionsalt: c\n");
    assert.equal(await runStage(WANTED, fixture), 0);
    assert.equal(fixture.asked, 0);
  });

  it("stops at once where nobody can type it, and says what to export", async () => {
    fixture.typed = undefined;
    await assert.rejects(
      runStage(WANTED, fixture),
      /Nothing was done.*\n +export PULUMI_CONFIG_PASSPHRASE_FILE=FILE/,
    );
    assert.deepEqual(fixture.calls, []);
  });
});
