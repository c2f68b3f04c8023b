import { execFile } from "node:child_process";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

/** Packs each chart of the folder `charts` into `folder`, and writes the index of a Helm repository beside them. */
export async function packCharts(helm: string, charts: string, folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const run = (...args: string[]) => promisify(execFile)(helm, args, { timeout: 60_000 });
  for (const chart of readdirSync(charts)) await run("package", join(charts, chart), "--destination", folder);
  await run("repo", "index", folder);
}
