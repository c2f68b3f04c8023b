import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { stringify } from "yaml";
import { writeValuesFile } from "../../../../components/release/values/valuesFile.ts";
import { GitFolder } from "../../local/gitFolder.ts";
import { ONLY_FOR_MIGRATED_SERVERS } from "../../../../components/chart/modes.ts";

describe("the values file that the program writes for the user", () => {
  it("begins with a comment that warns against using it for servers that are not migrated", () => {
    const file = new GitFolder().at("values.yaml");
    writeValuesFile(file, "server: {}\n");
    assert.equal(readFileSync(file, "utf8"), `# ${ONLY_FOR_MIGRATED_SERVERS}\nserver: {}\n`);
  });

  it("is ignored by Git only if it contains a credential", () => {
    const folder = new GitFolder();
    for (const [name, token] of Object.entries({ literal: "abc", reference: "env://TOKEN" })) {
      const config = `seal "transit" {\n  token = "${token}"\n}\n`;
      writeValuesFile(folder.at(name), stringify({ server: { ha: { raft: { config } } } }));
    }
    assert.deepEqual(folder.added(), ["reference"]);
  });
});
