#!/usr/bin/env node
// The executable of the installed package. Each command does the same as the npm script of that name in a
// checkout.
if (process.argv[2] === "rehearse") {
  process.argv.splice(2, 1);
  require("../components/run/loadPart.cjs").loadPart("rehearse");
} else require("../components/cli/launch.cjs");
