import assert from "node:assert/strict";
import { parseOptions } from "../../../rehearsal/options/parseOptions";
import { binariesFor, usesKind } from "../../../rehearsal/scenarios/machine";
import { clientBinaries } from "../../../rehearsal/tools/tools";

const optionsOf = (words: string) => parseOptions(words.split(" ").filter(Boolean));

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
    it(`is ${what}`, () =>
      assert.equal(
        usesKind(optionsOf(words), () => undefined, machine),
        expected,
      ));

  for (const words of [
    "--cleanup",
    "--flux",
    "--lost --carry restore-file",
    "--elsewhere",
    "--around",
    "--round-trip 100",
    "--openbao ./bao",
    "--made-by ./bao --history upgraded",
  ])
    it(`is not kind with ${words}, and the user reads why`, () => {
      const reason = new RegExp(`${words.split(" ")[0]} does not work with kind: it `);
      assert.throws(
        () => usesKind(optionsOf(words), assert.fail, laptop),
        ({ message }: Error) => reason.test(message) && !/\bGo\b/.test(message),
      );
      const lines: string[] = [];
      const onKind = usesKind(optionsOf(words), (line) => lines.push(line), root);
      assert.equal(onKind, false);
      assert.match(lines.join(), reason);
    });

  it("needs gpg for --harden shares, so that the first check lists it", () => {
    const options = parseOptions(["--context", "mine", "--harden", "shares:5/3"]);
    assert.deepEqual(binariesFor(options, []), [...clientBinaries, "gpg"]);
  });

  it("needs only clients if it is not built", () => {
    assert.deepEqual(binariesFor(parseOptions(["--context", "mine"]), []), clientBinaries);
  });
});
