// Runs one step, whose name is the last argument: node components/steps/launch.mjs NAME
// Existing Pulumi stacks store the path of this file, so it must not move. Older stacks also pass the former
// path of the step's file instead of NAME, which must keep working.
import { createRequire } from "node:module";
import { basename } from "node:path";

const require = createRequire(import.meta.url);
const { main, findStep } = require("../run/loadPart.cjs").loadPart("steps");

const name = basename(process.argv.at(-1), ".ts");
const step = findStep(name);
if (step === undefined) throw new Error(`"${name}" is not a step`);
main(step);
