// A data volume with a stand-in for a PebbleDB store. Its tables and logs have a line PATH:CONTENT for each write.
import { appendFileSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type Entries, FakeVolume, FILES, ofClients } from "./fakeVolume.ts";
import { scriptFolders } from "../../../components/jobs/jobFiles.ts";
import { PEBBLEDB } from "../../../components/sources/pebbleDb/pebbleDb.ts";

const FENCE_NAME = "marker.format-version.999999.this-store-was-migrated-to-raft";

/** A `bao operator migrate` between file storage, that stand-in, and the Raft store of fakeVolume.ts. */
const MIGRATING_BAO = `
PATH=/usr/bin:/bin
set -- $(sed -n 's/^storage_[a-z]* "\\([a-z]*\\)".*/\\1/p; s/^  path = "\\(.*\\)"/\\1/p' "\${3#-config=}")
lines=$(case $1 in
  file) cd "$2" && grep -R --include='_*' '' * ;;
  raft) cat "$2/vault.db" ;;
  pebbledb) cat "$2"/*.sst "$2"/*.log 2> /dev/null ;;
esac | awk -F : '{ last[$1] = $0 } END { for (path in last) print last[path] }' | sort)
cd "$4" || exit
case $3 in
  file) echo "$lines" | sed 's|/[^/]*:.*||' | xargs mkdir -p
    echo "$lines" | awk '{ at = index($0, ":"); printf "%s", substr($0, at + 1) > substr($0, 1, at - 1) }' ;;
  raft) mkdir -p raft && echo log > raft/raft.db && echo "$lines" > vault.db ;;
  pebbledb) echo MANIFEST-000001 > CURRENT && echo new > MANIFEST-000001 && echo "$lines" > 000002.log ;;
esac
echo "$lines" | sed -E 's/:.*//; s|/_([^/]*)$|/\\1|; s/^/copied key: path=/' >&2
echo "Success! All of the keys have been migrated."`;

const linesOf = (entries: Entries): string =>
  Object.entries(entries)
    .map(([path, content]) => `${path}:${content}\n`)
    .join("");

export class PebbleDbVolume extends FakeVolume {
  override readonly bao: string = MIGRATING_BAO;
  protected override readonly jobFiles: Entries;
  readonly folder: string;

  /** @param folder the store's folder on the volume, which is empty for its root */
  constructor(folder: string) {
    super();
    const entries = this.fileEntries();
    for (const name of readdirSync(this.data)) rmSync(join(this.data, name), { recursive: true });
    this.folder = folder;
    this.scripts = scriptFolders(PEBBLEDB);
    this.jobFiles = { ...FILES, ...(folder !== "" && { folder }) };
    const files = { CURRENT: "MANIFEST-000003\n", "MANIFEST-000003": "old", "OPTIONS-000004": "", LOCK: "" };
    for (const [name, text] of Object.entries({ ...files, "000005.sst": linesOf(entries), "000006.log": "" }))
      this.put(join(folder, name), text);
  }

  get fence(): string {
    return join(this.folder, FENCE_NAME);
  }

  /** The old server appends these writes to its log. */
  append(writes: Entries): void {
    appendFileSync(join(this.data, this.folder, "000006.log"), linesOf(writes));
  }

  /** The clients' entries in the store, or in a copy of it. */
  storeEntries(folder = this.folder): Entries {
    const names = this.has(folder)
      ? readdirSync(join(this.data, folder)).filter((name) => /\.(sst|log)$/.test(name))
      : [];
    const text = names.sort().map((name) => this.read(join(folder, name)));
    return ofClients(
      [...text.join("").matchAll(/^([^:\n]+):(.*)$/gm)].map(([, path, value]) => [path!, value!]),
    );
  }
}
