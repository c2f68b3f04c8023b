import { buildSync } from "esbuild";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";

/**
 * Bundles a script with its imports, once per process, which saves a second at each start of the script.
 * @param folder the folder in the project that the bundle gets as `__dirname`
 */
export function bundledScript(script: string, folder: string): string {
  const known = made.get(script);
  if (known !== undefined) return known;
  const own = mkdtempSync(join(tmpdir(), "bundled-script-"));
  process.on("exit", () => rmSync(own, { recursive: true, force: true }));
  const outfile = join(own, "script.cjs");
  buildSync({
    entryPoints: [script],
    bundle: true,
    platform: "node",
    target: "node26",
    format: "cjs",
    define: { __dirname: JSON.stringify(join(PROJECT_ROOT, folder)) },
    outfile,
    logLevel: "silent",
  });
  made.set(script, outfile);
  return outfile;
}

const made = new Map<string, string>();
