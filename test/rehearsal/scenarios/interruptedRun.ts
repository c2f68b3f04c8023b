// A rehearsal in the middle of a stage. interrupt.test.ts starts it as a separate process, with a fake pulumi
// on PATH.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { endOnSignal, whatIsLeft } from "../../../rehearsal/scenarios/interrupt.ts";
import { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";

const [runDir = "", graceMs = ""] = process.argv.slice(2);
const note = (name: string): void => writeFileSync(join(runDir, name), "");

endOnSignal({
  log: (line) => console.log(line),
  left: whatIsLeft(undefined),
  stopStandIns: () => Promise.resolve(note("stopped")),
  graceMs: Number(graceMs),
});
const stack = new PulumiStack({ runDir, kubeconfig: "", config: {}, log: () => undefined });
void stack.up().then(() => note("went on"));
