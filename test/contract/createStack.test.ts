import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { createStack, takenStacks } from "../../components/cli/init/createStack.ts";
import type { InitTerminal } from "../../components/cli/init/newPassphrase.ts";
import { passphraseFor } from "../../components/cli/passphrase.ts";
import { pulumi, setConfig, stackCommandLine, type Command } from "../../components/config/commands.ts";
import { passphrasePath } from "../../components/config/savedPassphrase.ts";
import { pulumiEnv } from "../../rehearsal/tools/tools.ts";
import { tempFolder } from "../support/tempFolder.ts";

describe("the stack that init creates with the real Pulumi", () => {
  const [folderBefore, envBefore] = [process.cwd(), process.env];
  const OPTIONS = { isLoggedIn: true, savePassphrase: false };
  beforeEach(() => {
    const inherited = Object.entries(envBefore).filter(([name]) => !name.startsWith("PULUMI_"));
    const backend = `file://${tempFolder("state")}`;
    process.env = { ...Object.fromEntries(inherited), ...pulumiEnv(), PULUMI_BACKEND_URL: backend };
    process.chdir(tempFolder("project"));
    writeFileSync("Pulumi.yaml", "name: openbao-migration\nruntime: nodejs\n");
  });
  afterEach(() => {
    process.env = envBefore;
    process.chdir(folderBefore);
  });

  function typing(typed: string): InitTerminal {
    const askHidden = () => Promise.resolve(typed);
    return { folder: process.cwd(), isInteractive: true, show: () => undefined, askHidden };
  }
  const runAsPrinted = (command: Command) =>
    spawnSync("sh", { input: stackCommandLine(command, "prod"), env: process.env, encoding: "utf8" });

  it("asks for no passphrase later if the user only pressed Enter, and the printed config commands work with it", async () => {
    assert.deepEqual(await createStack("prod", OPTIONS, typing("")), []);
    assert.deepEqual(Object.keys(await passphraseFor("prod", typing("wrong"))), [
      "PULUMI_CONFIG_PASSPHRASE_FILE",
    ]);
    const waiver = setConfig({ "waivers[0].check": "a", "waivers[0].reason": "b" });
    for (const command of [waiver, pulumi("config", "set", "--secret", "a", "b")]) {
      const { status, stderr } = runAsPrinted(command);
      assert.equal(status, 0, stderr);
    }
  });

  it("accepts only the passphrase that was typed", async () => {
    assert.deepEqual(await createStack("prod", OPTIONS, typing(" pässword ")), []);
    assert.deepEqual(await passphraseFor("prod", typing(" pässword ")), {
      PULUMI_CONFIG_PASSPHRASE: " pässword ",
    });
    await assert.rejects(passphraseFor("prod", typing("pässword")), /not the passphrase/);
  });

  it("is listed among the backend's stacks, even from an empty folder", async () => {
    assert.deepEqual(await takenStacks(), []);
    await createStack("prod", OPTIONS, typing("first"));
    assert.deepEqual(await takenStacks(), ["prod"]);
    process.chdir(tempFolder("empty"));
    assert.deepEqual(await takenStacks(), ["prod"]);
  });

  it("is not created again, and gets no saved passphrase, if it already exists in the backend", async () => {
    await createStack("prod", OPTIONS, typing("first"));
    rmSync("Pulumi.prod.yaml");
    assert.deepEqual(await createStack("prod", OPTIONS, typing("")), ["pulumi stack init prod"]);
    assert.equal(existsSync(passphrasePath("prod")), false);
  });
});
