import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { stackConfig, stackFile, stackValues } from "../../../components/cli/stackFile.ts";
import { parseConfig } from "../../../components/config/readConfig.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the config keys that a command needs", () => {
  const folder = tempFolder("stack-file");
  const read = (line: string) => {
    writeFileSync(stackFile(folder, "prod"), `config:\n  openbao-migration:${line}\n`);
    return stackConfig(folder, "prod", ["keyFile", "keySecret", "unseal"]);
  };

  it("cause an error, instead of falling back to their defaults, if they are encrypted or invalid", () => {
    assert.throws(() => read("keyFile: { secure: v1 }"), /keyFile as an encrypted secret/);
    assert.throws(() => read("keySecret: { name: { secure: v1 } }"), /keySecret as an encrypted secret/);
    assert.throws(() => read("unseal: peple"), /unseal is .*; expected/);
  });

  it("are read even if a key that the command does not need is encrypted or missing", () => {
    assert.equal(read("tokenFile: { secure: v1 }").unseal, "secret");
    assert.equal(read("unseal: people").unseal, "people");
  });
});

describe("a token that was pasted into the config key tokenFile", () => {
  const folder = tempFolder("stack-file");

  for (const token of [
    "s.0123456789abcdefghijklmn",
    "hvs.CAESI0123456789_abcdefghij-klmn",
    "0a1b2c3d-0000-4000-8000-0123456789ab",
  ])
    for (const tag of ["", "!secret "])
      it(`is refused without being printed, if it is ${tag}${token}`, async () => {
        writeFileSync(stackFile(folder, "prod"), `config:\n  stage: network\n  tokenFile: ${tag}${token}\n`);
        const warnings: unknown[] = [];
        const onWarning = (warning: Error) => warnings.push(warning);
        process.on("warning", onWarning);
        const result = parseConfig(stackValues(folder, "prod"));
        await setImmediate();
        process.off("warning", onWarning);
        assert.deepEqual(warnings, []);
        assert.match(JSON.stringify(result.ok || result.findings), /the path of a file, not its content/);
        assert.ok(!JSON.stringify(result.ok || result.findings).includes(token));
        assert.equal(stackConfig(folder, "prod").tokenFile, undefined);
      });
});

describe("the server's namespace in a stack's file", () => {
  const folder = tempFolder("stack-file");
  const read = (text: string) => {
    writeFileSync(stackFile(folder, "prod"), text);
    return stackConfig(folder, "prod").namespace;
  };
  const START = "config:\n  openbao-migration:stage: land\n";

  for (const [form, text] of Object.entries({
    "CR line endings": "# prod\rconfig:\r  openbao-migration:namespace: vault\r",
    "a key without the project's prefix": `${START}  namespace: vault\n`,
    "a YAML merge key": `${START}  <<: { "openbao-migration:namespace": vault }\n`,
  }))
    it(`is read from a file with ${form}`, () => assert.equal(read(text), "vault"));

  for (const [when, text, message] of [
    ["is empty", "", /names no server/],
    ["is too large", START.padEnd(1_000_001), /Pulumi\.prod\.yaml has 1000001 bytes/],
    [
      "has an alias inside its own anchor",
      `${START}  git: &a { b: *a }\n`,
      /Pulumi\.prod\.yaml cannot be read/,
    ],
    ["has an empty config section", "encryptionsalt: x\nconfig:\n", /names no server/],
    ["has only another project's keys", "config:\n  other-project:namespace: vault\n", /names no server/],
    [
      "has the namespace key outside the config section",
      `${START}openbao-migration:namespace: vault\n`,
      /outside of "config:"/,
    ],
    [
      "has a misspelled namespace key",
      `${START}  openbao-migration:namspace: vault\n`,
      /unknown key openbao-migration:namspace/,
    ],
  ] as const)
    it(`causes an error, instead of falling back to the default, if the file ${when}`, () =>
      assert.throws(() => read(text), message));
});
