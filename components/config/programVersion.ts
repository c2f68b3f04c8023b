import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "./projectRoot.ts";

let cachedVersion: string | undefined;

/** Returns the version of this program, such as "1.0.0". Its only source is package.json. */
export function programVersion(): string {
  cachedVersion ??= (
    JSON.parse(readFileSync(join(PROJECT_ROOT, "package.json"), "utf8")) as { version: string }
  ).version;
  return cachedVersion;
}
