// The Node.js language host that this project builds is older than the Pulumi CLI, and does not get the
// runtime options of Pulumi.yaml from it. So it loads the TypeScript compiler in every run, which a user's
// host does not. A launcher script passes the option `typescript: false` on, as the CLI of its time did.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { quoted } from "./commandStandIn.ts";
import { locate, partDir, toolPath } from "./locate.ts";
import { partOf } from "./toolList.ts";

const HOST = "pulumi-language-nodejs";

/** Returns the launcher's path and text, or undefined unless the host that this project has built is used. */
function launcher(): { readonly path: string; readonly text: string } | undefined {
  const part = partOf(HOST);
  if (locate(part).found?.from !== "cache") return undefined;
  // Pulumi starts the host in the program's folder.
  const text = `#!/bin/sh
if grep -qs '^ *typescript: false' Pulumi.yaml; then set -- -typescript=false "$@"; fi
exec ${quoted(toolPath(HOST))} "$@"
`;
  return { path: join(partDir(part), "launcher", HOST), text };
}

/** Returns true if no launcher is needed, or if it is installed. */
export function isHostLauncherCurrent(): boolean {
  const wanted = launcher();
  return (
    wanted === undefined || (existsSync(wanted.path) && readFileSync(wanted.path, "utf8") === wanted.text)
  );
}

export function installHostLauncher(): void {
  const wanted = launcher();
  if (wanted === undefined) return;
  mkdirSync(dirname(wanted.path), { recursive: true });
  const fresh = `${wanted.path}.${process.pid}`;
  writeFileSync(fresh, wanted.text, { mode: 0o755 });
  renameSync(fresh, wanted.path);
}

/** Returns the executable that Pulumi should start as its language host. */
export function languageHost(): string {
  return (isHostLauncherCurrent() ? launcher()?.path : undefined) ?? toolPath(HOST);
}
