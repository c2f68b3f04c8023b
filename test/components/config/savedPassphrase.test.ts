import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { pulumi, setConfig, stackCommandLine } from "../../../components/config/commands.ts";
import { passphrasePath } from "../../../components/config/savedPassphrase.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("a printed Pulumi command, if init has saved the passphrase", () => {
  keepEnvironment("PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE");
  const before = process.cwd();
  beforeEach(() => {
    delete process.env["PULUMI_CONFIG_PASSPHRASE"];
    delete process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
    process.chdir(tempFolder("project"));
    mkdirSync(dirname(passphrasePath("prod")));
    writeFileSync(passphrasePath("prod"), "x");
  });
  afterEach(() => process.chdir(before));
  const destroy = (stack = "prod") => stackCommandLine(pulumi("destroy"), stack);

  it("sets PULUMI_CONFIG_PASSPHRASE_FILE, even if it is printed by the stage command, which has already set that variable", () => {
    const expected = "PULUMI_CONFIG_PASSPHRASE_FILE=.pulumi-passphrases/prod pulumi destroy --stack prod";
    assert.equal(destroy(), expected);
    process.env["PULUMI_CONFIG_PASSPHRASE_FILE"] = resolve(passphrasePath("prod"));
    assert.equal(destroy(), expected);
  });

  it("gets no such variable for another stack, for pulumi config set, or if another passphrase is exported", () => {
    assert.match(destroy("other"), /^pulumi /);
    assert.match(stackCommandLine(setConfig({ stage: "land" }), "prod"), /^pulumi /);
    process.env["PULUMI_CONFIG_PASSPHRASE_FILE"] = "other";
    assert.match(destroy(), /^pulumi /);
  });
});
