import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startAllOrNone, crdFolder, realControllers } from "../../../rehearsal/flux/controllers.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the rehearsal's Flux controllers", () => {
  keepEnvironment("PATH");

  it("are all stopped when one of them does not start", async () => {
    const running: string[] = [];
    const start = (name: string): Promise<void> => {
      if (name === "second") return Promise.reject(new Error("it has ended"));
      running.push(name);
      return Promise.resolve();
    };
    const stop = () => Promise.resolve(void running.splice(0));
    await assert.rejects(startAllOrNone(["first", "second"], start, stop), /it has ended/);
    assert.deepEqual(running, []);
  });

  it("include the real helm-controller if it is on PATH, and then require a folder with its CRDs beside it", () => {
    const dir = tempFolder("helm-controller");
    process.env["PATH"] = dir;
    assert.deepEqual(realControllers(), ["source-controller", "kustomize-controller"]);
    writeFileSync(join(dir, "helm-controller"), "", { mode: 0o755 });
    assert.throws(realControllers, /has no folder "crds" beside it; copy config\/crd\/bases/);
    mkdirSync(join(dir, "crds"));
    assert.equal(realControllers().at(-1), "helm-controller");
    assert.equal(crdFolder("helm-controller"), join(dir, "crds"));
  });
});
