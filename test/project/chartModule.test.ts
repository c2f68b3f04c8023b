// Makes sure that only components/chart spells the chart's values, so that a renamed value changes one file.
import assert from "node:assert/strict";
import { filesIn, mentionsInCode } from "../contract/valueRemedies/advice.ts";

/** The values of the two modes in any form: dotted, as a list of keys, as an object, as YAML or as properties. */
const MODE_VALUE =
  /(?<!VALUES\.)\bha\b(?!-)|\bserver(?:\??\.|", "|"\]\)?\["|: \{\s*)standalone\b|\bstandalone(?:\??\.|", "|"\]\)?\["|: \{\s*|:", " +)(?:enabled|config)\b/;

describe("the files of components/ outside chart/", () => {
  const files = filesIn("components", ".ts").filter(([file]) => !file.startsWith("components/chart/"));
  const filesWith = (pattern: RegExp): string[] =>
    files.filter(([, text]) => pattern.test(text)).map(([file]) => file);

  it("never name the chart's values for standalone and HA mode, not even in a comment", () => {
    for (const form of [
      "// Returns server.ha.replicas.",
      'at(server, "standalone", "enabled")',
      "{ server: { standalone: { config } } }",
      '["standalone:", "  enabled: true"]',
      'record(values["server"])["ha"]',
      "values.server?.standalone",
    ])
      assert.match(form, MODE_VALUE);
    assert.deepEqual(filesWith(MODE_VALUE), []);
  });

  it("never write the path of a Helm value into a string, but take it from VALUES", () => {
    assert.equal(mentionsInCode("example.ts", 'fail("Set server.image.tag.")').length, 1);
    const spelled = files.flatMap(([file, text]) => mentionsInCode(file, text));
    assert.deepEqual(
      spelled.map(({ file, value }) => `${value} in ${file}`),
      [],
    );
  });
});
