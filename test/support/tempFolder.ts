import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterTests } from "./cleanUp.ts";

/** A new, empty folder, which is removed when the tests end. */
export function tempFolder(name: string): string {
  const folder = mkdtempSync(join(tmpdir(), `${name}-`));
  // A process that a test has killed can still be writing its last file.
  afterTests(() => rmSync(folder, { recursive: true, force: true, maxRetries: 10 }));
  return folder;
}
