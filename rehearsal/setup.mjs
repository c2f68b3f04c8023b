// Installs the npm packages if any is missing or has a different version than the lock file, and builds dist/ if a source
// has changed. This script uses no npm package, because it runs before anything is installed.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { isBuiltFromSources } from "../components/run/buildStamp.cjs";
import { refuseOldNode } from "../components/run/refuseOldNode.cjs";
import { refuseWindows } from "../components/run/refuseWindows.cjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

/**
 * Compares the installed versions with the lock file. File times are not used, because a needless reinstall
 * would break a rehearsal that is running.
 */
function isInstalled() {
  const marker = join(root, "node_modules", ".package-lock.json");
  if (!existsSync(marker)) return false;
  const [there, wanted] = [marker, join(root, "package-lock.json")].map(
    (file) => JSON.parse(readFileSync(file, "utf8")).packages,
  );
  return Object.entries(wanted).every(([name, { version, optional }]) => {
    // The empty name is the project itself. An optional package may be absent, because npm installs only
    // those for this platform.
    if (name === "") return true;
    return there[name] === undefined ? optional === true : there[name].version === version;
  });
}

function succeeds(program, args) {
  // The standard output of `npm pack` must contain only the name of the packed file. Errors still show.
  return spawnSync(program, args, { cwd: root, stdio: ["inherit", "ignore", "inherit"] }).status === 0;
}

refuseWindows();
refuseOldNode();
if (!isInstalled()) {
  console.error("Installing npm packages (npm ci) ...");
  // These two options override the settings that an outer npm command, such as `npm pack --dry-run`, passes on.
  const complete = ["--include=dev", "--dry-run=false"];
  if (
    !succeeds("npm", ["ci", "--ignore-scripts", ...complete, "--no-audit", "--no-fund", "--loglevel=error"])
  )
    process.exit(1);
}
if (!isBuiltFromSources() && !succeeds(process.execPath, ["package/build/build.ts"])) {
  // Only a package needs the build. After a run with sudo, for example, a checkout's dist/ belongs to root.
  if (process.env.npm_lifecycle_event === "prepare" && process.env.npm_command !== "ci") process.exit(1);
  console.error("dist/ could not be built, so the program runs from its sources, which is slower.");
}
