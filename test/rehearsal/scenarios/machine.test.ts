import assert from "node:assert/strict";
import { parseOptions } from "../../../rehearsal/options/options";
import { binariesFor, usesKind } from "../../../rehearsal/scenarios/machine";
import { clientBinaries } from "../../../rehearsal/tools/tools";

describe("which cluster a rehearsal gets", () => {
  const laptop = { hasKind: true, canBuild: false, hasBuilt: false };
  const root = { hasKind: true, canBuild: true, hasBuilt: false };

  for (const [what, words, machine, expected] of [
    ["kind on a laptop", "", laptop, true],
    ["kind on a laptop that lacks it, so that the check names it", "", { ...laptop, hasKind: false }, true],
    ["kind for root, too, also with another version", "--openbao 2.6.2", root, true],
    ["the built one for root without kind", "", { ...root, hasKind: false }, false],
    ["the built one where it is up", "", { ...root, hasBuilt: true }, false],
    ["the built one for an option that needs it", "--flux", root, false],
    ["the built one for a binary of the user's", "--openbao ./bao", root, false],
    ["the one that is named", "--context mine", laptop, false],
  ] as const)
    it(`is ${what}`, () => assert.equal(usesKind(words.split(" ").filter(Boolean), machine), expected));

  it("needs only clients if it is not built", () => {
    assert.deepEqual(binariesFor(parseOptions(["--context", "mine"]), []), clientBinaries);
  });
});
