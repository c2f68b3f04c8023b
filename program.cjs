// Loads index.ts and all that it needs. The program.cjs of a user's project requires this file.

// Pulumi's SDK takes a stack trace for each resource. To map them all to the SDK's TypeScript sources takes 0.2 s a run.
Error.prepareStackTrace = undefined;
require("./components/run/deferTypeScript.cjs").deferTypeScript();

module.exports = require("./components/run/loadPart.cjs").loadPart("program").default;
