import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import assert from "node:assert/strict";
import { migrateConfigs } from "../../../components/jobs/migrateConfigs.ts";
import { carryJob } from "../../../components/jobs/stepJobs.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../../components/run/entrySize.ts";
import { tempFolder } from "../tempFolder.ts";
import { scriptPath, scriptFolders } from "../../../components/jobs/jobFiles.ts";
import { FILE_STORAGE } from "../../../components/sources/fileStorage/fileStorage.ts";

const GUARD_FILES = carryJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, {}).files;
/** OpenBao's image has busybox's shell and tools. If this machine lacks busybox, its own shell is used. */
export const SHELL = spawnSync("busybox", ["sh", "-c", ":"]).status === 0 ? ["busybox", "sh"] : ["sh"];

/** The outcome of a Job's script. */
export interface ScriptRun {
  readonly code: number | null;
  /** The termination message, parsed. */
  readonly result: Record<string, unknown>;
  readonly output: string;
}

/**
 * Tools that replace this machine's. Busybox's shell ignores PATH for its own tools, so another shell is used
 * if these are set.
 */
export interface Tools {
  /** The run has these and no others. @default all that this machine has */
  readonly only?: readonly string[];
  /** Name -> body of a stand-in; the real one is found with PATH=/usr/bin:/bin. */
  readonly fakes?: Readonly<Record<string, string>>;
  /** @default /bin/sh */
  readonly shell?: readonly [file: string, ...args: string[]];
  /**
   * The user that runs the script, who must own `dir`. Only root can set this. @default this process's user
   */
  readonly uid?: number;
}

/** Returns the tools that a Job's script requires before it begins. */
export function toolsOf(script: string, kind = FILE_STORAGE): string[] {
  const text = readFileSync(scriptPath(script, kind), "utf8").replaceAll("\\\n", "");
  return (/^require_tools "\$EXIT_MISSING_TOOL" (.+)$/m.exec(text)?.[1] ?? "").trim().split(/\s+/);
}

/** Runs a Job's script on a local folder instead of the volume, with a fake `bao`. */
export class JobScript {
  readonly dir = tempFolder("job-script");
  readonly data = join(this.dir, "data");
  /** The volume's read-only mount: a link to `data`, unless a test puts a folder there. */
  readonly source = join(this.dir, "source");
  /** The folder on the node's disk that outlasts a restart of the init container. */
  readonly disk = join(this.dir, "disk");
  /** The folders with the scripts. A test may replace them with that of an earlier release. */
  scripts = scriptFolders(FILE_STORAGE);
  private readonly script:
    | "auditVolume.sh"
    | "carry.sh"
    | "cleanup.sh"
    | "configTrial.sh"
    | "copyAtStart.sh"
    | "fileCopy.sh"
    | "finalSnapshot.sh"
    | "guard.sh"
    | "keyProof.sh"
    | "nodeId.sh"
    | "rollbackAside.sh"
    | "setOldRaftAside.sh"
    | "trial.sh"
    | "trialBack.sh"
    | "wipeFresh.sh";
  /** Files beside the script, as name -> text. */
  private readonly files: Readonly<Record<string, string>>;
  /** Variables of the Job. */
  private readonly env: Readonly<Record<string, string>>;

  constructor(
    script:
      | "auditVolume.sh"
      | "carry.sh"
      | "cleanup.sh"
      | "configTrial.sh"
      | "copyAtStart.sh"
      | "fileCopy.sh"
      | "finalSnapshot.sh"
      | "guard.sh"
      | "keyProof.sh"
      | "nodeId.sh"
      | "rollbackAside.sh"
      | "setOldRaftAside.sh"
      | "trial.sh"
      | "trialBack.sh"
      | "wipeFresh.sh",
    files: Readonly<Record<string, string>> = {},
    env: Readonly<Record<string, string>> = {},
  ) {
    this.script = script;
    this.files = files;
    this.env = env;
    for (const [path, text] of Object.entries({
      "core/_keyring": '{"Value":"a2V5"}',
      "core/_seal-config": '{"Value":"e30="}',
      "logical/m1/_one": '{"Value":"b25l"}',
      "logical/m1/deep/_two": '{"Value":"dHdv"}',
      "sys/policy/_default": '{"Value":"cG9s"}',
    })) {
      this.put(path, text);
    }
  }

  put(path: string, text: string): void {
    mkdirSync(dirname(join(this.data, path)), { recursive: true });
    writeFileSync(join(this.data, path), text);
  }

  removeEntry(path: string): void {
    rmSync(join(this.data, path));
  }

  has(path: string): boolean {
    return existsSync(join(this.data, path));
  }

  read(path: string): string {
    return readFileSync(join(this.data, path), "utf8");
  }

  /**
   * Runs the real script, with its fixed folders moved and short mount ids allowed. `bao` is the body of the
   * fake, and `files` are put into /job.
   */
  run(bao: string, files: Readonly<Record<string, string>> = {}, tools?: Tools): ScriptRun {
    const [work, bin, job] = ["work", "bin", "job"].map((name) => join(this.dir, name)) as [
      string,
      string,
      string,
    ];
    rmSync(work, { recursive: true, force: true });
    for (const folder of [work, bin, job, this.disk]) mkdirSync(folder, { recursive: true });
    const message = join(this.dir, "message");
    rmSync(message, { force: true });
    const moved = (name: string) =>
      readFileSync(this.scripts.map((folder) => join(folder, name)).find(existsSync)!, "utf8")
        .replaceAll(/\/openbao\/(?:data|audit)\b/g, this.data)
        .replaceAll("/openbao/source", this.source)
        .replaceAll("WORK=/scratch", `WORK=${work}`)
        .replaceAll("WORK_FOLDER:-/scratch", `WORK_FOLDER:-${work}`)
        .replaceAll("/scratch-disk", this.disk)
        // The tests abbreviate the UUID of a mount, as in logical/m1.
        .replace(/^UUID='(.*)'$/m, "UUID='($1|[a-z][0-9])'")
        .replaceAll(
          "/bin/sh /job/",
          `${(tools === undefined ? SHELL : (tools.shell ?? ["/bin/sh"])).join(" ")} /job/`,
        )
        .replaceAll("/dev/termination-log", message)
        .replaceAll("/job/", `${job}/`);
    const names = this.scripts
      .flatMap((folder) => readdirSync(folder))
      .filter((name) => name.endsWith(".sh"));
    const readIn = Object.fromEntries(names.map((name) => [name, moved(name)]));
    for (const [name, content] of Object.entries({
      ...readIn,
      ...GUARD_FILES,
      ...migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES),
      ...this.files,
      ...files,
    }))
      writeFileSync(join(job, name), content);
    for (const [name, body] of Object.entries({ ...tools?.fakes, bao })) {
      writeFileSync(
        join(bin, name),
        `#!/bin/sh\nWORK=\${WORK_FOLDER:-${work}}\nDATA=${this.data}\n${body}\n`,
      );
      chmodSync(join(bin, name), 0o755);
    }
    if (!existsSync(this.source) || lstatSync(this.source).isSymbolicLink()) {
      rmSync(this.source, { force: true });
      symlinkSync(this.data, this.source);
    }
    const path = join(this.dir, "script.sh");
    writeFileSync(path, moved(this.script));
    const [shell = "sh", ...args] = tools === undefined ? SHELL : (tools.shell ?? ["/bin/sh"]);
    const done = spawnSync(shell, [...args, path], {
      encoding: "utf8",
      timeout: 30_000,
      ...(tools?.uid !== undefined && { uid: tools.uid }),
      env: {
        PATH: `${bin}:${tools?.only === undefined ? process.env["PATH"] : this.toolbox(tools.only)}`,
        ...this.env,
      },
    });
    let result: Record<string, unknown> = {};
    try {
      result = JSON.parse(readFileSync(message, "utf8")) as Record<string, unknown>;
    } catch {
      // A script that died before its end has no message.
    }
    return { code: done.status, result, output: done.stdout + done.stderr };
  }

  /** Like `run`, and fails with the script's output unless it ends with 0. */
  succeeds(...args: Parameters<JobScript["run"]>): ScriptRun {
    const done = this.run(...args);
    assert.equal(done.code, 0, done.output);
    return done;
  }

  /** Like `succeeds`, on a copy of the volume in folder `volume`, and with the real OpenBao at path `bao`. */
  carriesCopyOf(volume: string, bao: string): ScriptRun {
    rmSync(this.data, { recursive: true });
    cpSync(volume, this.data, { recursive: true });
    const configs = Object.entries(migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES)).map(
      ([name, text]) => [name, text.replaceAll("/scratch", join(this.dir, "work"))] as const,
    );
    return this.succeeds(`exec ${bao} "$@"`, Object.fromEntries(configs));
  }

  private toolbox(names: readonly string[]): string {
    const folder = join(this.dir, "tools");
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
    for (const name of names) {
      const places = (process.env["PATH"] ?? "").split(":").map((place) => join(place, name));
      symlinkSync(
        places.find((place) => existsSync(place))!,
        join(folder, name),
      );
    }
    return folder;
  }
}

/**
 * A `bao operator migrate` that copies every entry in both directions. Like the real one, it reads only files
 * named "_...".
 */
export const COPYING_BAO = `
case "$*" in
  *forth.hcl*)
    mkdir -p $WORK/raft/raft
    (cd $WORK/view && find -L . -type f -name '_*') > $WORK/list
    while read -r f; do echo "copied key: path=$f" >&2; done < $WORK/list
    echo store > $WORK/raft/vault.db
    echo log > $WORK/raft/raft/raft.db ;;
  *back.hcl*) cp -RL $WORK/view/. $WORK/back/; find $WORK/back -type f ! -name '_*' -exec rm '{}' + ;;
esac
echo "Success! All of the keys have been migrated."`;

/** What `bao operator migrate` reports if an entry fails while it is still listing others. */
export const CANCELED = "echo 'Error migrating: context canceled' >&2";

/** Before a command in a fake tool: runs the real one. */
export const REAL = "PATH=/usr/bin:/bin";

/** A fake `df` for a data volume with this much free space. */
export const df = (freeKiB: number) => `echo Filesystem; echo "disk 9 9 ${freeKiB} 99% /data"`;
