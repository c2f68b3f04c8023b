import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CommitTree } from "../../../../components/checkout/readers/commitTree.ts";
import { textAt } from "../../../../components/cluster/fields.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

/** Commits the text as a file, and returns the YAML documents that are read from that commit. */
async function documentsOf(text: string): Promise<unknown[]> {
  const folder = tempFolder("commit");
  writeFileSync(join(folder, "app.yaml"), text);
  const author = ["-c", "user.name=Test", "-c", "user.email=test@example.test"];
  for (const args of [["init"], ["add", "."], [...author, "commit", "-m", "Add a manifest"]])
    execFileSync("git", args, { cwd: folder, stdio: "ignore" });
  const tree = await CommitTree.open(folder, "HEAD");
  await tree.load(["app.yaml"]);
  return tree.documents("app.yaml");
}

describe("a manifest that is read from a commit", () => {
  for (const [content, text] of [
    ["a merge key", "base: &base { path: apps/prod }\nspec:\n  <<: *base\n"],
    ["a Helm expression as a value", "name: {{ .Values.name }}\nspec:\n  path: apps/prod\n"],
    ["a line of a Helm template", "{{- if .Values.on }}\nspec:\n  path: apps/prod\n{{- end }}\n"],
    ["a key that appears twice", "spec:\n  path: apps/old\n  path: apps/prod\n"],
    [
      "a list whose closing bracket is not indented",
      "resources: [\n  ../base\n]\nspec:\n  path: apps/prod\n",
    ],
    ["a quoted text whose second line is not indented", "spec:\n  note: 'one\n  two'\n  path: apps/prod\n"],
    ["a comment directly after a value", 'spec:\n  path: "apps/prod"# The only cluster.\n'],
    ["a binary value", "data: !!binary aGk=\nspec:\n  path: apps/prod\n"],
    ["a tagged timestamp", "since: !!timestamp 2026-01-01\nspec:\n  path: apps/prod\n"],
    ["a set", "names: !!set { a, b }\nspec:\n  path: apps/prod\n"],
  ] as const)
    it(`keeps its fields if it has ${content}`, async () => {
      const paths = (await documentsOf(text)).map((document) => textAt(document, "spec", "path"));
      assert.deepEqual(paths, ["apps/prod"]);
    });
});
