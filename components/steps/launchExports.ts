// What launch.mjs needs to run a step.
export { findStep } from "./loadStep.ts";
export { main } from "./runStep.ts";
