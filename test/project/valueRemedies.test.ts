// Makes sure that test/contract/valueRemedies.test.ts renders every remedy that changes Helm values.
import assert from "node:assert/strict";
import { join } from "node:path";
import { filesIn, findMentions, type Mention } from "../contract/valueRemedies/advice.ts";
import { CHANGES } from "../contract/valueRemedies/changes.ts";
import { PRINTED } from "../contract/valueRemedies/printed.ts";

/** Sentences that edit what the user has already written, which keeps the rest of the value. */
const EDITS_IN_PLACE =
  /\b(?:[Rr]emove[ds]?|rename|Correct|lower|Move the (?:text|config)|In the audit blocks|Write the server's config)\b/;
/** Sentences that only describe a value. The last is about harden.seal.values, whose lists the program appends. */
const DESCRIBES =
  /^Changes to the|^In place of CONFIG, paste|: see below\.$|volumes names$|^standalone mode for|has storage "raft"$|config is (?:not in|left out)|differs from|seal[.-]values/;

function isSafe({ file, value, sentence, context }: Mention): boolean {
  if (EDITS_IN_PLACE.test(sentence) || DESCRIBES.test(sentence)) return true;
  if (file.endsWith(".md")) return /replaces\s+the\s+chart's\s+default/.test(context);
  if (value.includes("securityContext")) return context.includes("wholeSecurityContext(");
  return new RegExp(`keepRest\\([^)]*"${value}"`).test(context);
}

describe("advice that changes Helm values", () => {
  let mentions: Mention[];
  before(() => (mentions = findMentions()));
  const describeAll = (some: readonly Mention[]): string[] =>
    some.map(({ file, value, sentence }) => `${value} in ${file}: ${sentence}`);

  it("names only values that are in the table CHANGES, which a contract test renders with the chart", () => {
    assert.ok(mentions.some(({ file }) => file.endsWith("seLinuxChecks.ts")));
    const isRendered = ({ value }: Mention): boolean =>
      Object.keys(CHANGES).some((name) => `${name}.`.startsWith(`${value}.`));
    assert.deepEqual(describeAll(mentions.filter((one) => !isRendered(one))), []);
  });

  it("keeps the rest of a value that Helm or the chart replaces as a whole", () => {
    const unsafe = mentions.filter((one) => CHANGES[one.value]?.replaces === true && !isSafe(one));
    assert.deepEqual(describeAll(unsafe), []);
  });

  it("prints YAML values only from the source files in the table PRINTED, whose advice a contract test renders with the chart", () => {
    // The spec of an object, a list, and the copy of a monitor are no Helm values.
    const prints =
      /\b(?:serverValues|wholeSecurityContext)\(|["'`](?:server|ui|global):(?:["'`\n]|\\n)|snippetOf\(toYaml\((?!\{ spec|\[|copyForAll)/g;
    const places = filesIn("components", ".ts")
      .filter(([file]) => file !== "components/gate/checks/shared/valuesRemedy.ts")
      .flatMap(([file, text]) => (text.match(prints) ?? []).map(() => file));
    assert.deepEqual(places.sort(), PRINTED.map(({ file }) => join("components/gate", `${file}.ts`)).sort());
  });
});
