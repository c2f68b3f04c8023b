import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { chooseNewPassphrase, type InitTerminal } from "../../../../components/cli/init/newPassphrase.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

function terminalThatTypes(typed: string | undefined, isInteractive = true) {
  const [questions, said]: [string[], string[]] = [[], []];
  const terminal: InitTerminal = {
    folder: tempFolder("passphrase"),
    isInteractive,
    show: (text) => void said.push(text),
    askHidden: (question) => (questions.push(question), Promise.resolve(typed)),
  };
  return { terminal, questions, said };
}

describe("the passphrase of a new stack", () => {
  it("is generated into a private, Git-ignored file if the user only presses Enter, and is never shown", async () => {
    const { terminal, questions, said } = terminalThatTypes("");
    const file = (await chooseNewPassphrase("prod", false, terminal, {}))!["PULUMI_CONFIG_PASSPHRASE_FILE"]!;
    const passphrase = readFileSync(file, "utf8").trim();
    assert.deepEqual([questions.length, statSync(file).mode & 0o777, passphrase.length], [1, 0o600, 43]);
    assert.ok(!said.join().includes(passphrase));
    assert.match(said.join().replaceAll("\n", " "), /holds no key or token/);
    const git = (...args: string[]) => execFileSync("git", args, { cwd: terminal.folder, encoding: "utf8" });
    git("init", "--quiet");
    assert.equal(git("status", "--porcelain"), "");
  });

  it("is generated without a question with --save-passphrase, and an existing one is never replaced", async () => {
    const { terminal, questions } = terminalThatTypes(undefined, false);
    const saved = async () =>
      readFileSync(
        (await chooseNewPassphrase("prod", true, terminal, {}))!["PULUMI_CONFIG_PASSPHRASE_FILE"]!,
        "utf8",
      );
    assert.equal(await saved(), await saved());
    assert.deepEqual(questions, []);
  });

  it("is not saved to a file if the user typed it, exported it, or gave no answer", async () => {
    for (const [typed, save, env, expected] of [
      ["mine", false, {}, { PULUMI_CONFIG_PASSPHRASE: "mine" }],
      ["", true, { PULUMI_CONFIG_PASSPHRASE: "" }, {}],
      [undefined, false, {}, undefined],
    ] as const) {
      const { terminal } = terminalThatTypes(typed);
      assert.deepEqual(await chooseNewPassphrase("prod", save, terminal, env), expected);
      assert.deepEqual(readdirSync(terminal.folder), []);
    }
  });
});
