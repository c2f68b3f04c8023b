import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

/** Matches esbuild's comment above the code of a package's file, and captures the folder of that package. */
const PACKAGE_COMMENT = /^\/\/ (\S*node_modules\/(?:@[^/]+\/)?[^/]+)\/\S+$/gm;

/** Returns the name, version and license of each package whose code is in one of the built files. */
export function licenseText(builtFiles: readonly string[]): string {
  const comments = builtFiles.flatMap((file) => [...readFileSync(file, "utf8").matchAll(PACKAGE_COMMENT)]);
  const folders = new Set(comments.map(([, folder]) => join(PROJECT_ROOT, folder!)));
  const sections = new Set([...folders].map(licenseSection));
  return ["The files in this folder contain code of the following packages.", ...[...sections].sort()].join(
    "\n\n",
  );
}

function licenseSection(folder: string): string {
  const read = (file: string): string => readFileSync(join(folder, file), "utf8").trim();
  const { name, version, license } = JSON.parse(read("package.json")) as Record<string, string>;
  const notices = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  return [`==== ${name} ${version} (${license})`, ...notices.map(read)].join("\n\n");
}
