import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { passphraseFor } from "../../../components/cli/passphrase.ts";
import { passphrasePath } from "../../../components/config/savedPassphrase.ts";
import type { StageArguments } from "../../../components/cli/stage/stageArguments.ts";
import { STAGE_EXIT, runStage } from "../../../components/cli/stage/stageRun.ts";
import { FakePulumi } from "../../support/fakes/fakePulumi.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";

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

  it("is asked for once and passed to Pulumi's preview and update, but is not exported in this process", async () => {
    const stack = "organization/openbao-migration/prod";
    assert.equal(await runStage({ ...WANTED, stack }, fixture), STAGE_EXIT.done);
    assert.equal(fixture.asked, 1);
    assert.deepEqual(fixture.passphrases, ["correct horse", "correct horse"]);
    assert.equal(process.env["PULUMI_CONFIG_PASSPHRASE"], undefined);
  });

  it("may be empty", async () => {
    fixture.typed = "";
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.done);
    assert.deepEqual(fixture.passphrases, ["", ""]);
  });

  it("is not asked for if it is exported, or if the stack has no passphrase", async () => {
    for (const name of ["PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"]) {
      process.env[name] = "x";
      assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.done);
      delete process.env[name];
    }
    writeFileSync(join(fixture.folder, "Pulumi.prod.yaml"), "config:\n  a:encryptionsalt: c\n");
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.done);
    assert.equal(fixture.asked, 0);
  });

  it("stops the command before Pulumi starts if nobody can type it, and the message says which variable to export", async () => {
    fixture.typed = undefined;
    await assert.rejects(
      runStage(WANTED, fixture),
      /Nothing was done.*\n +export PULUMI_CONFIG_PASSPHRASE_FILE=FILE/,
    );
    assert.deepEqual(fixture.calls, []);
  });
});

describe("the passphrase of a stack that Pulumi has created", () => {
  /** Pulumi 3.259.0 wrote this for the passphrase "correct horse". */
  const SALT = "v1:WFb/yIu4J70=:v1:DaDxaBAbvTkGK90w:NApHR1q4NAEIrBY8NfBqcZeSZEp3kw==";
  let terminal: FakePulumi;
  beforeEach(() => {
    terminal = new FakePulumi();
    writeFileSync(join(terminal.folder, "Pulumi.prod.yaml"), `encryptionsalt: ${SALT}\r\nconfig: {}\n`);
  });
  function save(passphrase: string): string {
    const file = join(terminal.folder, passphrasePath("prod"));
    mkdirSync(dirname(file));
    writeFileSync(file, `${passphrase}\n`);
    return file;
  }

  it("is accepted if the user types the right one", async () =>
    assert.deepEqual(await passphraseFor("prod", terminal, {}), {
      PULUMI_CONFIG_PASSPHRASE: "correct horse",
    }));

  it("is refused after one attempt if it is wrong, and the message does not quote it", async () => {
    terminal.typed = "CANARY";
    await assert.rejects(
      passphraseFor("prod", terminal, {}),
      ({ message }: Error) =>
        /^Nothing was done: that is not the passphrase of stack prod/.test(message) &&
        !message.includes("CANARY"),
    );
    assert.equal(terminal.asked, 1);
  });

  it("is not asked for if init has saved it, and an exported passphrase takes precedence over the saved one", async () => {
    const file = save("correct horse");
    assert.deepEqual(await passphraseFor("org/project/prod", terminal, {}), {
      PULUMI_CONFIG_PASSPHRASE_FILE: file,
    });
    for (const env of [{ PULUMI_CONFIG_PASSPHRASE: "" }, { PULUMI_CONFIG_PASSPHRASE_FILE: "other" }])
      assert.deepEqual(await passphraseFor("prod", terminal, env), {});
    assert.equal(terminal.asked, 0);
  });

  it("is refused with the name of the saved file if that file has a different passphrase", async () => {
    save("an earlier one");
    await assert.rejects(passphraseFor("prod", terminal, {}), /\.pulumi-passphrases\/prod does not contain/);
  });
});
