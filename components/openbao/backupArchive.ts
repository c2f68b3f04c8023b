import { createHash } from "node:crypto";
import { tarEntries } from "../local/tarFile.ts";

/**
 * Names inside the archive that jobs/backupFile.sh creates. The manifest has one line for each file: its
 * SHA-256, two spaces, and its path.
 */
const MANIFEST = "backup.manifest";
const FOLDER = "backup/";

/**
 * Summarises a set of lines in constant memory, as their count and the sum of their digests. The order of the
 * lines does not affect the result.
 */
class LineSum {
  count = 0;
  sum = 0n;

  add(line: string): void {
    this.count++;
    this.sum += BigInt(`0x${createHash("sha256").update(line, "latin1").digest("hex")}`);
  }
}

/** GNU's sha256sum escapes backslashes and carriage returns in a path, and then begins the line with a backslash. */
function unescaped(line: string): string {
  if (!line.startsWith("\\")) return line;
  return line.slice(1).replace(/\\[\\r]/g, (escape) => (escape === "\\r" ? "\r" : "\\"));
}

/**
 * Reads a backup file to its end, and compares each entry with the manifest. Memory use does not grow with
 * the file size.
 * @param manifest the SHA-256 of the manifest, as reported by the Job that made the backup
 * @returns a description of the problem that contains no entry names, or undefined if the backup is intact
 */
export async function archiveProblem(file: string, manifest: string): Promise<string | undefined> {
  const [listed, found] = [new LineSum(), new LineSum()];
  let ownManifest: string | undefined;
  try {
    for await (const entry of tarEntries(file)) {
      const { name, type } = entry.header;
      const hash = createHash("sha256");
      let rest = "";
      for await (const piece of entry) {
        hash.update(piece);
        if (name !== MANIFEST) continue;
        const lines = (rest + piece.toString("latin1")).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) listed.add(unescaped(line));
      }
      const digest = hash.digest("hex");
      if (name === MANIFEST) ownManifest = digest;
      else if (type === "file") found.add(`${digest}  ${name.slice(FOLDER.length)}`);
    }
  } catch (error) {
    return `the backup file is cut off or damaged (${(error as Error).message})`;
  }
  if (ownManifest !== manifest)
    return "the manifest in the backup file differs from the manifest that step file-copy verified";
  if (found.count !== listed.count)
    return `the backup file has ${found.count} entries, expected ${listed.count}`;
  return found.sum === listed.sum
    ? undefined
    : "the checksum of an entry in the backup file differs from the checksum that step file-copy verified";
}
