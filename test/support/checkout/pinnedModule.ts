import { spawnSync } from "node:child_process";
import { tmpdir } from "node:os";

/** A Go module whose files are read, but not built. */
export interface PinnedModule {
  readonly module: string;
  readonly version: string;
  /** As go.sum has it. */
  readonly sum: string;
}

const DOWNLOAD_SECONDS = 180;

/**
 * Downloads a module into Go's module cache, unless it is already there.
 * @returns its folder, or why it is not available
 * @throws Error if the module has another checksum
 */
export function pinnedModule({ module, version, sum }: PinnedModule): { dir: string } | { why: string } {
  const env = { ...process.env, GO111MODULE: "on", GOWORK: "off", GOFLAGS: "" };
  const answer = spawnSync("go", ["mod", "download", "-json", `${module}@${version}`], {
    cwd: tmpdir(),
    env,
    encoding: "utf8",
    timeout: DOWNLOAD_SECONDS * 1000,
    maxBuffer: 1 << 24,
  });
  if (answer.error !== undefined) return { why: answer.error.message };
  const said = parsed(answer.stdout);
  if (said.Dir === undefined || said.Sum === undefined)
    return { why: (said.Error ?? answer.stderr).trim().slice(0, 300) };
  if (said.Sum !== sum)
    throw new Error(
      `${module}@${version} has checksum ${said.Sum}, expected ${sum}: it is not the release that this project was tested with`,
    );
  return { dir: said.Dir };
}

function parsed(text: string): { readonly Dir?: string; readonly Sum?: string; readonly Error?: string } {
  try {
    return JSON.parse(text) as object;
  } catch {
    return {};
  }
}
