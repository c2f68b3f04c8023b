import assert from "node:assert/strict";
import { stringify } from "yaml";
import { writeValuesFile } from "../../../../components/release/values/valuesFile";
import { GitFolder } from "../../local/gitFolder";

describe("the values file", () => {
  it("is ignored by Git only if it contains a credential", () => {
    const folder = new GitFolder();
    for (const [name, token] of Object.entries({ literal: "abc", reference: "env://TOKEN" })) {
      const config = `seal "transit" {\n  token = "${token}"\n}\n`;
      writeValuesFile(folder.at(name), stringify({ server: { ha: { raft: { config } } } }));
    }
    assert.deepEqual(folder.added(), ["reference"]);
  });
});
