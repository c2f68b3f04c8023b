// Declares the contract tests of a program that comes only from conda-forge.
import { executablesOnPath, locate } from "../../rehearsal/tools/locate.ts";
import { partOf } from "../../rehearsal/tools/toolList.ts";
import { ensureTools } from "../../rehearsal/tools/tools.ts";

/** Like `describe`, but installs the program first. The suite is skipped without micromamba, and fails if the download does. */
export function describeWith(binary: string, title: string, suite: () => void): void {
  if (locate(partOf(binary)).found === undefined && executablesOnPath("micromamba").length === 0) {
    describe.skip(`${title} (SKIPPED: micromamba is not on PATH)`, suite);
    return;
  }
  describe(title, () => {
    before(() => ensureTools(console.log, [binary]));
    suite();
  });
}
