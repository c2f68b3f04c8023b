import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

/** Atomically creates or replaces a file, and gives it mode 0600. */
export function replacePrivateFile(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  const draft = temporaryPathFor(path);
  rmSync(draft, { force: true });
  writeFileSync(draft, text, { mode: 0o600, flag: "wx" });
  renameSync(draft, path);
}

/** Returns the path of the temporary file that is written first, and then renamed to `path`. */
export function temporaryPathFor(path: string): string {
  return join(dirname(path), `.${basename(path)}.openbao-land`);
}
