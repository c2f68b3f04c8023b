import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createStageIo } from "../../../../components/cli/stage/stageCommand";
import { tempFolder } from "../../../support/tempFolder";

function assertUndoable(delivery: string): void {
  const [before, folder] = [process.cwd(), tempFolder("stack")];
  const config = `config:\n  openbao-migration:stage: cutover\n  openbao-migration:delivery: ${delivery}\n`;
  writeFileSync(join(folder, "Pulumi.prod.yaml"), config);
  process.chdir(folder);
  try {
    createStageIo("cutover", { stack: "prod", json: false, verbose: false }).assertUndoable();
  } finally {
    process.chdir(before);
  }
}

describe("--undo-on-failure", () => {
  it("is refused if the rollback would wait for the user's values during the outage", () => {
    assert.throws(
      () => assertUndoable("external"),
      /Nothing was done: .*delivery external.*delivery: argocd/,
    );
  });

  it("is accepted if this program applies the values", () => {
    assert.doesNotThrow(() => assertUndoable("helm"));
  });
});
