#!/usr/bin/env node
// The commands of the installed package: each runs what the npm script of the same name runs in a checkout.
const { runMain } = require("node:module");
const { join } = require("node:path");

const [command, ...rest] = process.argv.slice(2);
if (command === "rehearse") {
  require("tsx/cjs");
  process.argv = [process.execPath, join(__dirname, "../rehearsal/rehearse.ts"), ...rest];
  runMain();
} else require("../components/cli/launch.cjs");
