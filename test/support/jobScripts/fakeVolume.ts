// One data volume for several Job scripts, with a fake `bao` whose Raft store really contains the entries: its vault.db has
// a line PATH:CONTENT for each.
import { createHash } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { failureTexts } from "../../../components/steps/cutover/runMigrateJob.ts";
import { JobScript, toolsOf, type ScriptRun, type Tools } from "./jobScript.ts";
import { filesOf } from "./killedJob.ts";

export const KEEP = ".openbao-raft-migration";
export const ASIDE = `${KEEP}/rolled-back/t1`;
export const FENCE_FILE = "core/_migration";

/** Path -> content. */
export type Entries = Readonly<Record<string, string>>;

export const STORING_BAO = `
PATH=/usr/bin:/bin
logged() { sed -E 's/:.*//; s|/_([^/]*)$|/\\1|; s/^/copied key: path=/' "$1" >&2; }
to_files() {
  (cd "$2" && sed 's|/[^/]*:.*||' "$1" | xargs mkdir -p &&
    awk '{ at = index($0, ":"); printf "%s", substr($0, at + 1) > substr($0, 1, at - 1) }' "$1") && logged "$1"
}
case "$*" in
  *forth.hcl*)
    mkdir -p $WORK/raft/raft
    (cd $WORK/view && grep -R --include='_*' '' *) | sort > $WORK/raft/vault.db
    echo log > $WORK/raft/raft/raft.db
    logged $WORK/raft/vault.db ;;
  *back.hcl*) to_files $WORK/raft/vault.db $WORK/back || exit ;;
  *files.hcl*) to_files "$(sed -n '2s/.*"\\(.*\\)"/\\1/p' $WORK/files.hcl)/vault.db" $WORK/files || exit ;;
esac
echo "Success! All of the keys have been migrated."`;

export const FAILING_BAO = "exit 1";

/** What a server on Raft writes besides the clients' entries. */
const RAFT_TABLE = "core/mounts/_m1";
const OF_A_RAFT_SERVER: Entries = { "core/leader/_id": entry("leader"), [RAFT_TABLE]: entry("table") };

export const FILES = { aside: "t1", role: "first", source: "file", quiet: "logical/m1" };

export interface Job {
  readonly script: ConstructorParameters<typeof JobScript>[0];
  readonly env?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
  /** The folder with the scripts of an earlier release. @default today's scripts */
  readonly scripts?: string[];
}

export const BACKUP: Job = { script: "fileCopy.sh" };
export const GUARD: Job = { script: "guard.sh", env: { GUARD: "raft" } };
export const CARRY: Job = { script: "carry.sh" };
export const COPY_AT_START: Job = {
  script: "copyAtStart.sh",
  files: failureTexts({ stack: "prod", namespace: "openbao" }),
};
export const DISCARD_WRITES: Job = { script: "rollbackAside.sh" };
export const KEEP_WRITES: Job = { script: "rollbackAside.sh", env: { KEEP_WRITES: "yes" } };

/** The content of a file of the file storage. */
export function entry(value: string): string {
  return JSON.stringify({ Value: Buffer.from(value).toString("base64") });
}

/** The sets of tools with which the scripts must work, by their description. */
export const TOOLSETS: Readonly<Record<string, (job: Job) => Tools | undefined>> = {
  "BusyBox's tools (if installed)": () => undefined,
  "this machine's tools": () => ({}),
  "bash in place of find": ({ script }) => ({
    shell: ["/bin/bash", "--posix"],
    only: toolsOf(script).filter((tool) => !["find", "xargs", "cmp"].includes(tool)),
  }),
};

export class FakeVolume extends JobScript {
  protected readonly bao: string = STORING_BAO;
  /** The files that every Job gets. */
  protected readonly jobFiles: Entries = FILES;

  constructor() {
    super("carry.sh");
  }

  job(job: Job, bao = this.bao, tools?: Tools): ScriptRun {
    rmSync(join(this.dir, "job"), { recursive: true, force: true });
    const script = new JobScript(job.script, { ...this.jobFiles, ...job.files }, job.env);
    const { dir, data, disk, source } = this;
    return Object.assign(script, { dir, data, disk, source, scripts: job.scripts ?? this.scripts }).run(
      bao,
      {},
      tools,
    );
  }

  /** Runs the Jobs in turn. @throws unless each ends with 0 @returns the result of the last */
  complete(...jobs: readonly Job[]): ScriptRun["result"] {
    const results = jobs.map((job) => {
      const { code, output, result } = this.job(job);
      if (code !== 0) throw new Error(`${job.script} ended with ${code}: ${output}`);
      return result;
    });
    return results.at(-1) ?? {};
  }

  write(entries: Entries): void {
    for (const [path, content] of Object.entries(entries)) this.put(path, content);
  }

  /** A server starts on the Raft store and takes these writes. */
  serveFromRaft(writes: Entries): void {
    const all = Object.entries({ ...this.raftEntries(), ...OF_A_RAFT_SERVER, ...writes });
    this.put("vault.db", all.map(([path, content]) => `${path}:${content}\n`).join(""));
  }

  /** Writes the files that the rollback's trial leaves behind, for a store without other mount tables. */
  putRollbackTables(): void {
    const digest = createHash("sha256").update(OF_A_RAFT_SERVER[RAFT_TABLE]!).digest("hex");
    this.put(`${KEEP}/file-tables/files/core/_mounts`, entry("joined"));
    this.put(`${KEEP}/file-tables/replaced`, `${digest}  ${RAFT_TABLE}\n`);
  }

  /** The clients' entries in a file storage. */
  fileEntries(folder = ""): Entries {
    const path = join(this.data, folder);
    return ofClients(existsSync(path) ? Object.entries(filesOf(path)) : []);
  }

  /** The clients' entries in a Raft store; none if the folder has no store, or only the guard. */
  raftEntries(folder = ""): Entries {
    const file = join(folder, "vault.db");
    const lines = this.has(file) ? [...this.read(file).matchAll(/^([^:\n]+):(.*)$/gm)] : [];
    return ofClients(lines.map(([, path, content]) => [path!, content!]));
  }
}

export function ofClients(files: readonly (readonly [string, string])[]): Entries {
  const isEntry = (path: string): boolean =>
    /^\w.*\/_[^/]*$/.test(path) && !/(^|\/)core\/(_migration|leader|_?mounts)/.test(path);
  return Object.fromEntries(files.filter(([path]) => isEntry(path)));
}
