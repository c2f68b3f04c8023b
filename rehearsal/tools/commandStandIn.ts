import { createHash } from "node:crypto";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { scriptText } from "./ownPrograms.ts";

const SOURCES = resolve(import.meta.dirname, "..", "standins", "commandPlugin");
const BUNDLE = /^stand-in-[0-9a-f]{16}\.cjs$/;

/** A line in the stand-in's launcher script that distinguishes it from the real plugin. */
export const STAND_IN_MARK = "# stand-in of openbao-raft-migration";

/**
 * Returns true if the stand-in plugin is installed, and matches both this checkout's sources and the current
 * Node.js binary.
 */
export function isStandInInstalled(launcherPath: string): boolean {
  const folder = dirname(launcherPath);
  if (!existsSync(launcherPath) || !existsSync(join(folder, bundleName()))) return false;
  return readFileSync(launcherPath, "utf8") === launcher(folder);
}

/**
 * Installs the stand-in plugin as one bundled file and a launcher script. Pulumi starts the plugin for every
 * preview and update, and a bundle starts much faster than its sources.
 */
export function installStandIn(launcherPath: string): void {
  const folder = dirname(launcherPath);
  mkdirSync(folder, { recursive: true });
  const bundle = join(folder, bundleName());
  if (!existsSync(bundle)) {
    const fresh = `${bundle}.${process.pid}`;
    writeFileSync(fresh, scriptText("standins/commandPlugin/main"));
    renameSync(fresh, bundle);
  }
  const fresh = `${launcherPath}.${process.pid}`;
  writeFileSync(fresh, launcher(folder));
  chmodSync(fresh, 0o755);
  renameSync(fresh, launcherPath);
  for (const entry of readdirSync(folder)) {
    if (BUNDLE.test(entry) && entry !== bundleName()) rmSync(join(folder, entry), { force: true });
  }
}

/**
 * Returns the launcher script. It uses the absolute path of the current Node.js binary, so the plugin does
 * not depend on PATH.
 */
function launcher(folder: string): string {
  const commandLine = [process.execPath, join(folder, bundleName())].map(quoted).join(" ");
  return `#!/bin/sh\n${STAND_IN_MARK}\nexec ${commandLine} "$@"\n`;
}

/**
 * Returns the bundle's file name. The name contains a digest of the sources and of the libraries' versions, so a bundle
 * from another checkout or from older sources is never reused.
 */
function bundleName(): string {
  const hash = createHash("sha256").update(readFileSync(join(PROJECT_ROOT, "package.json")));
  for (const entry of readdirSync(SOURCES).sort()) {
    if (entry.endsWith(".ts")) hash.update(`\0${entry}\0`).update(readFileSync(join(SOURCES, entry)));
  }
  return `stand-in-${hash.digest("hex").slice(0, 16)}.cjs`;
}

export function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
