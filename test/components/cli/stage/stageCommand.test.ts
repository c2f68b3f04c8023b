import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createStageIo } from "../../../../components/cli/stage/stageCommand.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

function canUndoAlone(delivery: string): boolean {
  const [before, folder] = [process.cwd(), tempFolder("stack")];
  const config = `config:\n  openbao-migration:stage: cutover\n  openbao-migration:delivery: ${delivery}\n`;
  writeFileSync(join(folder, "Pulumi.prod.yaml"), config);
  process.chdir(folder);
  try {
    return createStageIo("cutover", { stack: "prod", json: false, verbose: false }).canUndoAlone();
  } finally {
    process.chdir(before);
  }
}

describe("the stage command's flag --undo-on-failure", () => {
  it("cannot roll back with delivery external, because the rollback would wait for the user's values during the outage", () => {
    assert.equal(canUndoAlone("external"), false);
  });

  it("can roll back with Flux, Helm and Argo CD, where this program applies the values", () => {
    assert.deepEqual(["flux", "helm", "argocd"].map(canUndoAlone), [true, true, true]);
  });
});
