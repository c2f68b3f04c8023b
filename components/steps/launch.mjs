// Starts one step by its name, the last argument: node components/steps/launch.mjs NAME
// All steps are made into one file and run from there. Where that fails, the sources run as they are.
// Stacks have this file's path in their state, and in place of NAME a path that the step's file once had: both must go on.
import { createRequire } from "node:module";
import { basename } from "node:path";

const STEPS = "components/steps";
const require = createRequire(import.meta.url);
const { bundle, run, sourcesIn } = require("../run/bundle.cjs");

const sources = sourcesIn(STEPS).filter((path) => path.endsWith(".ts"));
const files = new Map(sources.map((path) => [basename(path, ".ts"), path]));

function stepsFile() {
  const steps = [...files].map(
    ([name, path]) => `  ${name}: () => require(${JSON.stringify(path)}).default,`,
  );
  const contents = `export { main } from "./runStep";\nexport const steps = {\n${steps.join("\n")}\n};`;
  return bundle({ name: "steps", contents, resolveDir: STEPS });
}

function load(name) {
  try {
    const { main, steps } = run(stepsFile());
    return { main, step: steps[name]() };
  } catch (error) {
    process.stderr.write(`the step runs from its sources, which is slower: ${error.message}\n`);
    require("tsx/cjs");
    return { main: require("./runStep.ts").main, step: require(files.get(name)).default };
  }
}

const name = basename(process.argv.at(-1), ".ts");
const { main, step } = files.has(name) ? load(name) : {};
if (step === undefined) throw new Error(`"${name}" is no step`);
main(step);
