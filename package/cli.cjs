#!/usr/bin/env node
// The executable of the installed package. Each command does the same as the npm script of that name in a
// checkout.
const { isInstalled, loadPart } = require("../components/run/loadPart.cjs");

if (process.argv[2] === "rehearse") {
  process.argv.splice(2, 1);
  if (isInstalled) loadPart("rehearse");
  else {
    require("../components/run/refuseOldNode.cjs").refuseOldNode();
    // In a checkout's bundle, the rehearsal would not find the files next to its sources.
    require("tsx/cjs");
    require("../rehearsal/rehearse.ts");
  }
} else require("../components/cli/launch.cjs");
