import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { yamlEdit } from "../../components/checkout/yamlEdit.ts";
import { helmText } from "../../components/release/values/helmText.ts";
import { toYaml } from "../../components/text/toYaml.ts";
import { ensureTools, toolPath } from "../../rehearsal/tools/tools.ts";
import { tempFolder } from "../support/tempFolder.ts";

/* The real Helm and Kustomize read the strings that this program writes. No cluster is contacted. */

const WORDS =
  `off yes on n Y NO True null ~ 0o7 0O7 017 08 0x1F 0X1f 0b11 0b-1 1e3 1E+3 1e_3 1_000 +1 +_1 1. .5 .inf
  .NaN 12:30 2027-01-08 2027-1-8T1:2:3Z = - ? a?b *a &a !a #a @a {a} a\u0085b a\u2028b a\u007fb \ufeffa`.split(
    /[ \n]+/,
  );
const SIGNS = ["", ..."08_+-.:eXo"];
/** Every text of up to four of these signs. */
const NUMBER_LIKE = [1, 2, 3].reduce(
  (all) => all.flatMap((start) => SIGNS.map((sign) => start + sign)),
  SIGNS,
);
const VALUES = {
  list: [...WORDS, " a", "a: b", "a\n off\n", "\ta\nb\n", "\n\ta\n", ...new Set(NUMBER_LIKE)],
  keys: Object.fromEntries(WORDS.map((one) => [one, one])),
};

/** Returns the values as Helm has read them from this file. */
function readByHelm(text: string): unknown {
  const chart = tempFolder("strings");
  mkdirSync(join(chart, "templates"));
  writeFileSync(join(chart, "Chart.yaml"), "{ apiVersion: v2, name: strings, version: 1.0.0 }\n");
  writeFileSync(join(chart, "templates/values.yaml"), "json: {{ toJson .Values | b64enc }}\n");
  const output = execFileSync(toolPath("helm"), ["template", chart, "--values", "-"], { input: text });
  return JSON.parse(Buffer.from(parse(output.toString()).json, "base64").toString());
}

describe("the strings in the YAML that this program writes", () => {
  before(() => ensureTools(console.log, ["helm", "kubectl"]));
  const edits = Object.entries(VALUES).map(([key, value]) => ({ path: [key], value }));
  for (const [title, write] of Object.entries({
    "a values file": () => toYaml(VALUES),
    "values in flow style": () => toYaml(VALUES, { collectionStyle: "flow" }),
    "the values for Helm's standard input": () => helmText(VALUES),
    "an edit of a file in Git": () => yamlEdit("# Ours\n", "values.yaml", 0, edits),
  }))
    it(`reach the real Helm unchanged in ${title}`, () => {
      assert.deepEqual(readByHelm(write()), VALUES);
    });

  it("pass through the real Kustomize unchanged", () => {
    const folder = tempFolder("strings");
    // Kustomize itself cannot write the other characters.
    const words = WORDS.filter((one) => /^[ -~]*$/.test(one));
    const spec = Object.fromEntries(words.map((one) => [one, one]));
    const object = { apiVersion: "example.test/v1", kind: "Words", metadata: { name: "words" }, spec };
    writeFileSync(join(folder, "kustomization.yaml"), "resources: [object.yaml]\n");
    writeFileSync(join(folder, "object.yaml"), toYaml(object));
    const rendered = execFileSync(toolPath("kubectl"), ["kustomize", folder], { encoding: "utf8" });
    assert.deepEqual(readByHelm(rendered), object);
  });

  it("are unchanged for a reader of YAML 1.2", () => {
    assert.deepEqual(parse(toYaml(VALUES)), VALUES);
  });
});
