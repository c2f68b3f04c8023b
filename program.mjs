// What Pulumi runs in a checkout. Pulumi imports the program of a package of ES modules, and demands a single export.
export { default } from "./program.cjs";
