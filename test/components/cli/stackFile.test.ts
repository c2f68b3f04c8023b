import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { stackConfig, stackFile } from "../../../components/cli/stackFile";
import { tempFolder } from "../../support/tempFolder";

describe("the config keys that a command needs", () => {
  const folder = tempFolder("stack-file");
  const read = (line: string) => {
    writeFileSync(stackFile(folder, "prod"), `config:\n  openbao-migration:${line}\n`);
    return stackConfig(folder, "prod", ["keyFile", "keySecret", "unseal"]);
  };

  it("never fall back to their defaults", () => {
    assert.throws(() => read("keyFile: { secure: v1 }"), /keyFile as an encrypted secret/);
    assert.throws(() => read("keySecret: { name: { secure: v1 } }"), /keySecret as an encrypted secret/);
    assert.throws(() => read("unseal: peple"), /unseal is .*; expected/);
  });

  it("are read although another key is encrypted or missing", () => {
    assert.equal(read("tokenFile: { secure: v1 }").unseal, "secret");
    assert.equal(read("unseal: people").unseal, "people");
  });
});
