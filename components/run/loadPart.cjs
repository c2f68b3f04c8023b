// Loads a part of the program from dist/, which package/build/ has built. One file starts much faster than hundreds of
// sources, and a step may run during the outage. A checkout whose sources have changed since the build runs those.
const { existsSync } = require("node:fs");
const { enableCompileCache } = require("node:module");
const { basename, dirname, join } = require("node:path");
const { isBuiltFromSources } = require("./buildStamp.cjs");
const { refuseOldNode } = require("./refuseOldNode.cjs");
const { refuseWindows } = require("./refuseWindows.cjs");

const root = join(__dirname, "../..");
const isInstalled = basename(dirname(root)) === "node_modules";

/** The module that each part exports, relative to the project's folder. Its built file is dist/PART.cjs. */
const PARTS = {
  cli: "components/cli/main",
  program: "index",
  steps: "components/steps/launchExports",
  library: "package/library",
  rehearse: "rehearsal/rehearse",
};

function loadBuiltFile(name) {
  const file = join(root, "dist", name);
  if (existsSync(file)) return require(file);
  throw new Error(
    `The installed package has no file dist/${name}. It was probably packed with npm's setting ignore-scripts, ` +
      "which skips the build. Pack it again with --ignore-scripts=false, and install the new file.",
  );
}

/** Returns the exports of a part. */
function loadPart(part) {
  refuseOldNode();
  // The network policies and alerts that a user's own program imports work on every platform.
  if (part !== "library") refuseWindows();
  if (isInstalled) return loadBuiltFile(`${part}.cjs`);
  enableCompileCache(join(root, "node_modules/.cache/v8"));
  return isBuiltFromSources() ? loadBuiltFile(`${part}.cjs`) : require(join(root, `${PARTS[part]}.ts`));
}

module.exports = { loadPart, PARTS };
