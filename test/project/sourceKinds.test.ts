import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { SOURCE_KINDS } from "../../components/sources/sourceKinds.ts";

const COMPONENTS = join(PROJECT_ROOT, "components");
const TYPE = `"(?:${SOURCE_KINDS.map(({ type }) => type).join("|")})"`;
/** The word `file` is also a kind of path, a state of a path, and the origin of a snapshot. */
const COMPARISON = new RegExp(
  `(?<!kind|state|from|"from"\\)) [=!]== ${TYPE}|${TYPE} [=!]== |case ${TYPE}|${TYPE}[^\\]\\n]*\\]\\.includes`,
);
/** These files compare the type of a tar entry, of an audit device, and of a line that their own script prints. */
const OTHER_MEANINGS = ["openbao/backupArchive.ts", "openbao/neededFiles.ts", "server/volumeStores.ts"];

describe("the folder of each kind of source in components/sources (docs/contributing.md)", () => {
  it("exists for each kind, and for nothing else", () => {
    const entries = readdirSync(join(COMPONENTS, "sources"), { withFileTypes: true });
    const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
    assert.deepEqual(folders, SOURCE_KINDS.map(({ folder }) => folder).sort());
  });

  it("is the only code that compares a storage with the name of its type", () => {
    const comparing = readdirSync(COMPONENTS, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".ts") && !file.startsWith("sources/"))
      .filter((file) => COMPARISON.test(readFileSync(join(COMPONENTS, file), "utf8")));
    assert.deepEqual(comparing.sort(), OTHER_MEANINGS);
  });
});
