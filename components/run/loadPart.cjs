// Loads a part of the program. An installed package loads it from dist/, which was built when the package was
// packed (package/build/). A checkout bundles it from the current sources (bundle.cjs).
const { existsSync } = require("node:fs");
const { basename, dirname, join } = require("node:path");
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
  return require("./bundle.cjs").loadBundle(part, `./${PARTS[part]}`);
}

module.exports = { isInstalled, loadPart, PARTS };
