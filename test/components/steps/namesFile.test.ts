import assert from "node:assert/strict";
import { chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { compareStep } from "../../../components/steps/inventorySteps.ts";
import { runPhases } from "../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { comparing } from "../../support/fakes/comparing.ts";
import type { ModelContent } from "../../support/fakes/modelOpenBao.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { rejection } from "../../support/refuses.ts";

const lose = (content: ModelContent) => delete content.kv1["top"];

function asking(context: AnyContext, input: Partial<AnyContext["input"]>): AnyContext {
  return { ...context, input: { ...context.input, ...input } };
}

describe("a secret that a client deleted after the cutover (F23)", () => {
  let folder = "";
  beforeEach(() => (folder = tempFolder("openbao-names")));

  it("makes the comparison refuse without naming it, until inventory.accepted has its id", async () => {
    const { context, said } = await comparing(lose);
    const error = await rejection(runPhases(compareStep("compare-verify"), context));
    assert.match(error.message, /^found 1 item lost .*inventory\.namesFile.*inventory\.accepted/);
    assert.ok(!error.message.includes("old/top"));
    const [, id = ""] = /^lost: kv1 item (\S{8}):/.exec(said.find((line) => line.startsWith("lost")) ?? "")!;
    const { observed } = await runPhases(compareStep("compare-verify"), asking(context, { accepted: [id] }));
    assert.deepEqual([observed["lost"], observed["excused"]], [0, 1]);
  });

  it("is named only in the file that inventory.namesFile sets, which gets mode 0600, and in no message", async () => {
    const { context, said } = await comparing(lose);
    const namesFile = join(folder, "names.txt");
    writeFileSync(namesFile, "of an earlier run");
    chmodSync(namesFile, 0o644);
    const run = runPhases(compareStep("compare-verify"), asking(context, { namesFile }));
    const message = await run.then(
      () => "",
      (error: Error) => error.message,
    );
    const [lost, mount] = readFileSync(namesFile, "utf8").split("\n");
    assert.match(lost!, /^lost \S{8}: kv1 "old\/top" \(absent after\)$/);
    assert.match(mount!, /^not compared: "cloud\//);
    assert.equal(statSync(namesFile).mode & 0o777, 0o600);
    assert.ok(message !== "" && !JSON.stringify([message, said]).includes("old/top"));
  });

  it("is still reported as lost if the file for the names cannot be written", async () => {
    const { context, said } = await comparing(lose);
    writeFileSync(join(folder, "file"), "");
    const namesFile = join(folder, "file", "names.txt");
    const run = runPhases(compareStep("compare-verify"), asking(context, { namesFile }));
    await assert.rejects(run, /^Refused: found 1 item lost/);
    assert.ok(said.some((line) => /could not be written to .* name another path/.test(line)));
  });
});
