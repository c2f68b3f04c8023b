// What launch.mjs needs to run a step.
export { findStep } from "./loadStep";
export { main } from "./runStep";
