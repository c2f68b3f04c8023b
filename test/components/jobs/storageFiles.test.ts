import assert from "node:assert/strict";
import { scriptPath } from "../../../components/jobs/jobFiles.ts";
import { createHash } from "node:crypto";
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
} from "node:fs";
import { join } from "node:path";
import { outsideOwnPlaces, OWN_NAMES } from "../../../components/openbao/storageEntries/ownPlaces.ts";
import type { OtherFiles } from "../../../components/run/otherFiles.ts";
import {
  ASIDE,
  BACKUP,
  CARRY,
  DISCARD_WRITES,
  entry,
  FakeVolume,
  KEEP,
  KEEP_WRITES,
  type Entries,
  TOOLSETS,
  type Job,
} from "../../support/jobScripts/fakeVolume.ts";
import type { Tools } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

const MOUNT = "0d6f4e1a-9c2b-4f3d-8a57-6b1e2c3d4f50";
const KEY_PROOF: Job = { script: "keyProof.sh", files: { offset: "0" } };
const TRIAL: Job = {
  script: "trial.sh",
  files: { "serve.sh": "report_server_log() { :; }; serve() { :; }" },
};
const CLEANUP: Job = { script: "cleanup.sh" };

/**
 * A `bao operator migrate` that fails where the real one does: at a dangling link, at a name with two dots in a row, and at
 * a malformed entry. Its vault.db has a line PATH:CONTENT for each entry.
 */
const STRICT_BAO = `
PATH=/usr/bin:/bin
logged() { sed -E 's/:.*//; s#(^|/)_([^/]*)$#\\1\\2#; s/^/copied key: path=/' "$1" >&2; }
to_files() {
  while IFS=: read -r path text; do mkdir -p "$(dirname "$2/$path")" && printf %s "$text" > "$2/$path"; done < "$1"
  logged "$1"
}
case "$*" in
  *forth.hcl*)
    mkdir -p $WORK/raft/raft && cd $WORK/view && [ -z "$(find -L . -type l -o -name '*..*' 2>&1)" ] || exit
    grep -R --include='_*' '' . | cut -c3- | sort > $WORK/raft/vault.db
    ! grep -qv ':{"Value"' $WORK/raft/vault.db || exit
    echo log > $WORK/raft/raft/raft.db
    logged $WORK/raft/vault.db ;;
  *back.hcl*) to_files $WORK/raft/vault.db $WORK/back ;;
  *files.hcl*) to_files "$(sed -n '2s/.*"\\(.*\\)"/\\1/p' $WORK/files.hcl)/vault.db" $WORK/files ;;
esac
echo "Success! All of the keys have been migrated."`;

const FILE = entry("x");
const filled = (paths: readonly string[], text: string): Entries =>
  Object.fromEntries(paths.map((path) => [path, text]));

const OWN = [
  "core/_keyring",
  "core/_seal-config",
  "logical/m1/_one",
  "logical/m1/deep/_two",
  "sys/policy/_default",
  "core/versions/_2.4.0",
  `audit/${MOUNT}/_salt`,
  `logical/${MOUNT}/_db`,
  `logical/${MOUNT}/.hidden/_db`,
];
/** These files may have been written through sys/raw. */
const OUTSIDE = [
  "_top",
  "custom/core/_key",
  "-dash/_key",
  ".hidden/_key",
  "backups/_key",
  "core/_keyring.bak",
  "core/_keyring_bak",
  "core/backup/_keyring",
  "sys/unknown/_key",
  `myapp/${MOUNT}/_k`,
  `logical2/${MOUNT}/_k`,
  "raw/_db",
  "raw/_written",
  "core/backup/_auth.temp",
  "logs/deep/er/_key",
];
const IN_COPIES = [
  "before-upgrade/core/_keyring",
  "before-upgrade/sys/_a",
  "backups/2025/core/_keyring",
  "core.bak/_keyring",
  "core.bak/_seal-config",
  `logical.old/${MOUNT}/_db`,
  `saved/secrets/${MOUNT}/_db`,
  `logical/${MOUNT}.bak/_db`,
  "old/policy/_default",
  "old/token/_salt",
];
const TEXTS = [
  "logs/_index.html",
  "logs/a..b",
  "logs/_line\nbreak",
  'it\'s "a" $(name)/_x',
  "\u001b[2J\n/_x",
  "-rf",
  "store.tar",
  "audit/audit.log",
  "audit/audit.log.1.gz",
  "audit/2025/_index.html",
  "audit/log..1",
  "logical/README",
  "logical/_notes.txt",
  "sys/line\nbreak",
  ".cache/_x",
  `logical/${MOUNT}/README`,
  `logical/${MOUNT}/_a..b`,
  `logical/${MOUNT}/old..1/_x`,
  "sys/policy/a\nb",
  "sys/policy/c\n",
];
const LINKS = {
  dangling: "/nowhere",
  "logs/loop": "..",
  "logs/_link": "../core/_keyring",
  "audit/current": "/nowhere",
  "audit/latest": "../before-upgrade",
  "sys/link": "/nowhere",
  [`logical/${MOUNT}/link`]: "/nowhere",
};
const HUGE = "dumps/_huge";
const CLOSED = ["private", "audit/private", "sys/backup"];
const OF_USER = [...OUTSIDE, ...IN_COPIES, ...TEXTS, ...Object.keys(LINKS), ...CLOSED, HUGE, "logs/_empty"];

needs("Linux").describe("the rule that says which files are storage entries", function () {
  this.timeout(120_000);
  let volume: FakeVolume;
  const at = (path: string): string => join(volume.data, path);
  const listed = (manifest: string): string[] =>
    (volume.read(`${KEEP}/${manifest}`).match(/(?<=^\w{64} {2}).*/gm) ?? []).sort();
  /** The inode shows that a file is still the same one, and has not been replaced by an equal copy. */
  const usersFiles = (): unknown[] =>
    OF_USER.map((path) => {
      const found = lstatSync(at(path));
      return [path, found.ino, found.isSymbolicLink() ? readlinkSync(at(path)) : found.size, found.mtimeMs];
    });
  const serveFromRaft = (writes: Entries): void => {
    const lines = Object.entries({ "core/leader/_id": FILE, "core/mounts/_m1": entry("table"), ...writes });
    const kept = volume.read("vault.db").split(/(?<=\n)/);
    const isKept = (line: string): boolean => !(line.split(":")[0]! in writes);
    volume.put("vault.db", [...kept.filter(isKept), ...lines.map((line) => `${line.join(":")}\n`)].join(""));
    volume.putRollbackTables();
  };
  const complete = (job: Job, tools?: Tools): Record<string, unknown> => {
    const { code, output, result } = volume.job(job, STRICT_BAO, tools);
    assert.equal(code, 0, `${job.script}: ${output}`);
    return result;
  };

  beforeEach(() => {
    volume = new FakeVolume();
    volume.write(filled([...OWN.slice(5), ...OUTSIDE, ...IN_COPIES], FILE));
    volume.write({ ...filled(TEXTS, "text"), "logs/_empty": "", [HUGE]: "" });
    // Reading or copying this sparse file would exceed the time limit of the script.
    truncateSync(at(HUGE), 2 ** 40);
    for (const [path, target] of Object.entries(LINKS)) symlinkSync(target, at(path));
    for (const path of CLOSED) mkdirSync(at(path), { mode: 0 });
  });
  afterEach(() => CLOSED.forEach((path) => chmodSync(at(path), 0o700)));

  for (const [toolset, toolsFor] of Object.entries(TOOLSETS)) {
    const run = (...jobs: Job[]) => jobs.map((job) => complete(job, toolsFor(job))).at(-1)!;

    it(`migrates only the entries of a volume that also has the user's files, and the cleanup leaves those files, if the scripts run with ${toolset}`, () => {
      const [before, entries] = [usersFiles(), [...OWN, ...OUTSIDE].sort()];
      const { zeroByte, malformed, temp } = run(BACKUP);
      assert.deepEqual([zeroByte, malformed, temp, listed("backup.manifest")], [0, 0, 0, entries]);
      assert.deepEqual(
        [run(KEY_PROOF, CARRY)["copied"], listed("carried.manifest")],
        [entries.length, entries],
      );
      assert.deepEqual(run(CLEANUP), { removed: OWN.length, kept: 0, earlier: 0, left: ["outside-entries"] });
      assert.deepEqual(usersFiles(), before);
    });

    it(`leaves the user's files unchanged in the rollback that keeps the writes, if the scripts run with ${toolset}`, () => {
      const before = usersFiles();
      run(CARRY);
      const writes = filled([`logical/${MOUNT}/_db`, "custom/_new", "_new", "audit/_new"], entry("on Raft"));
      serveFromRaft(writes);
      run(KEEP_WRITES);
      for (const [path, text] of Object.entries(writes)) assert.equal(volume.read(path), text, path);
      assert.equal(volume.read(`${ASIDE}/file-storage/logical/${MOUNT}/_db`), FILE);
      assert.deepEqual(usersFiles(), before);
    });
  }

  for (const [kind, fakes] of [
    ["hard links", {}],
    [
      "files",
      { cp: `[ "$1" = -al ] || PATH=/usr/bin:/bin exec cp "$@"; echo "cp: not supported" >&2; exit 1` },
    ],
  ] as const)
    it(`gives the trial a copy, made of ${kind}, that has the entries and nothing else`, () => {
      const seen = join(volume.dir, "seen");
      const bao = `[ -e ${seen} ] || (cd $DATA/${KEEP}/trial && find . ! -type d > ${seen})\n${STRICT_BAO}`;
      assert.equal(volume.job(TRIAL, bao, { fakes }).code, 0);
      assert.deepEqual(
        readFileSync(seen, "utf8")
          .match(/(?<=^\.\/).*/gm)
          ?.sort(),
        [...OWN, ...OUTSIDE].sort(),
      );
    });

  for (const [toolset, toolsFor] of Object.entries(TOOLSETS))
    it(`reports the first top-level names of the files that are not entries as plain text, if the scripts run with ${toolset}`, () => {
      for (const name of ["core.bak", "logical.old", "saved", "old", "backups", `logical/${MOUNT}.bak`])
        rmSync(at(name), { recursive: true });
      const { data } = complete(BACKUP, toolsFor(BACKUP))["otherFiles"] as OtherFiles;
      assert.deepEqual(
        [data?.count, data?.first.map(({ kind, name }) => `${kind} ${name}`)],
        [
          13,
          [
            "copy before-upgrade/",
            "mixed audit/",
            "mixed logical/",
            "mixed logs/",
            "mixed sys/",
            "other -rf",
            "other .cache/",
            "other ?[2J?/",
          ],
        ],
      );
    });

  it("treats the same paths as OpenBao's own as the check that decrypts every entry does", () => {
    const isOutside = outsideOwnPlaces([]);
    const keys = (paths: readonly string[]) => paths.map((path) => path.replace(/(^|\/)_([^/]*)$/, "$1$2"));
    assert.deepEqual(keys(OWN.filter((path) => !path.includes("/m1/"))).filter(isOutside), []);
    assert.ok(keys([...OUTSIDE, ...IN_COPIES]).every(isOutside));
  });

  it("keeps, in a rollback, a write on Raft to an entry outside OpenBao's own folders, and sets the earlier file aside", () => {
    complete(CARRY);
    serveFromRaft({ "custom/core/_key": entry("on Raft") });
    complete(KEEP_WRITES);
    assert.deepEqual(
      [volume.read("custom/core/_key"), volume.read(`${ASIDE}/file-storage/custom/core/_key`)],
      [entry("on Raft"), FILE],
    );
  });

  it("has the same names of OpenBao's own entries and folders in the scripts as in the program", () => {
    const script = readFileSync(scriptPath("storageFiles.sh"), "utf8");
    const lists = [...script.matchAll(/^((?:CORE|SYS)_\w+)='(.*)'$/gm)].map(([, name, value]) => [
      name,
      value,
    ]);
    assert.deepEqual(Object.fromEntries(lists), OWN_NAMES);
  });

  it("keeps, in a rollback, what was changed, added and deleted on Raft under names that the rule does not know", () => {
    volume.write(filled(["sys/unknown/gone/_key", "workflows/_gone"], FILE));
    mkdirSync(at("sys/empty"));
    complete(CARRY);
    const writes = filled(["sys/unknown/_key", "sys/unknown/_new", "core/_unknown"], entry("on Raft"));
    serveFromRaft(writes);
    volume.put("vault.db", volume.read("vault.db").replace(/^.*gone.*\n/gm, ""));
    complete(KEEP_WRITES);
    for (const [path, text] of Object.entries(writes)) assert.equal(volume.read(path), text, path);
    assert.deepEqual(
      ["sys/unknown/gone", "workflows", "sys/empty"].filter((path) => volume.has(path)),
      ["sys/empty"],
    );
    assert.equal(volume.read(`${ASIDE}/deleted-on-raft/workflows/_gone`), FILE);
  });

  it("does not search the old file storage again after a rollback has set it aside", () => {
    complete(CARRY);
    serveFromRaft({});
    const find = `case $(pwd -P) in */file-storage*) : > $DATA/searched ;; esac; PATH=/usr/bin:/bin exec find "$@"`;
    complete(KEEP_WRITES, { fakes: { find } });
    assert.deepEqual([volume.has("searched"), volume.has(`logical/${MOUNT}/README`)], [false, true]);
  });

  describe("with a folder that has the content of one mount", () => {
    const inFolder = (folder: string, text: string): Entries =>
      filled(
        ["id/_salt", "id/versions/a/_1", "id/versions/b/_1"].map((path) => `${folder}/${path}`),
        text,
      );
    const copied = (): string[] => listed("carried.manifest").filter((path) => path.startsWith("kv-backup/"));
    beforeEach(() => volume.write({ ...inFolder(`logical/${MOUNT}`, FILE), "kv-backup/README": "text" }));

    it("does not migrate the folder if a file in it equals the mount's entry", () => {
      volume.write(inFolder("kv-backup", FILE));
      complete(CARRY);
      assert.deepEqual(copied(), []);
    });

    it("migrates the folder, through a single link, if only the names are equal", () => {
      volume.write(inFolder("kv-backup", entry("encrypted again")));
      complete(CARRY);
      const isLink = lstatSync(join(volume.dir, "work/view/kv-backup/id")).isSymbolicLink();
      assert.deepEqual([copied().length, isLink], [3, true]);
    });
  });

  it("copies again if an entry outside OpenBao's own folders was written after a copy on which no server has run", () => {
    complete(CARRY);
    volume.put("custom/_late", FILE);
    complete(CARRY);
    assert.ok(listed("carried.manifest").includes("custom/_late"));
  });

  describe("after release 1.4.0 has migrated a user's copy of the store as if its files were entries", () => {
    beforeEach(() => {
      complete(CARRY);
      const digest = (text: string): string => createHash("sha256").update(text).digest("hex");
      const lines = volume.read(`${KEEP}/carried.manifest`).split(/(?<=\n)/);
      const added = IN_COPIES.map((path) => `${digest(FILE)}  ${path}\n`);
      volume.put(`${KEEP}/carried.manifest`, [...lines, ...added].sort().join(""));
    });

    it("does not mistake the current release's shorter list of entries for a write to the file storage", () =>
      assert.equal(complete(CARRY)["superseded"], undefined));

    for (const [name, job] of Object.entries({ DISCARD_WRITES, KEEP_WRITES, CLEANUP }))
      it(`leaves the user's copy unchanged in ${name === "CLEANUP" ? "the cleanup" : `the rollback that ${name === "KEEP_WRITES" ? "keeps" : "discards"} the writes`}`, () => {
        const before = usersFiles();
        serveFromRaft(filled(IN_COPIES, FILE));
        complete(job);
        assert.deepEqual(usersFiles(), before);
      });

    it("rolls back although the user has deleted files outside OpenBao's own folders", () => {
      serveFromRaft(filled(IN_COPIES, FILE));
      for (const path of ["before-upgrade", "core/_keyring.bak"]) rmSync(at(path), { recursive: true });
      assert.equal(complete(DISCARD_WRITES)["damagedEntries"], undefined);
    });

    it("completes a rollback that was killed after it had moved whole folders aside", () => {
      const before = usersFiles();
      volume.write({
        [`${KEEP}/returning`]: "3\nbackups\ncore\nlogical\n",
        [`${KEEP}/outgoing.folders`]: "backups\ncore\nlogical\n",
        ...filled(
          ["core/_keyring", "logical/m1/_new"].map((path) => `${KEEP}/outgoing/${path}`),
          FILE,
        ),
      });
      mkdirSync(at(`${ASIDE}/file-storage`), { recursive: true });
      for (const name of ["backups", "logical"]) renameSync(at(name), at(`${ASIDE}/file-storage/${name}`));
      complete(KEEP_WRITES);
      assert.deepEqual([readdirSync(at("logical/m1")), usersFiles()], [["_new"], before]);
    });
  });
});

needs("Linux").describe("the list of the files that only the first server has", () => {
  let volume: FakeVolume;
  let audit: FakeVolume;
  const run = () =>
    volume.job({
      ...BACKUP,
      env: { AUDIT: join(audit.data, "volume") },
      files: { logs: "audit/today/audit.log\ndata/audit/audit.log\n" },
    });
  beforeEach(() => {
    [volume, audit] = [new FakeVolume(), new FakeVolume()];
    volume.write({ "audit/audit.log": "text", "lost+found/#12": "text", "workflows/_key": FILE });
    audit.write({ "volume/today/audit.log": "text", "volume/lost+found/#12": "text" });
  });

  it("is absent if the volumes hold only entries, current audit logs and lost+found", () => {
    const { code, result } = run();
    assert.deepEqual([code, result["otherFiles"]], [0, undefined]);
  });

  it("names the folders whose files are migrated, and does not say of such a folder as a whole that it stays behind", () => {
    volume.write({ "custom/_key": FILE, "old/_key": FILE, "old/README": "text" });
    assert.deepEqual(run().result["otherFiles"], {
      entries: { count: 2, first: ["custom/", "old/"].map((name) => ({ name, kind: "entries" })) },
      data: { count: 1, first: [{ name: "old/", kind: "mixed" }] },
    });
  });

  it("includes a folder with a rotated log, and an empty folder", () => {
    audit.put("volume/today/audit.log.1", "text");
    mkdirSync(join(volume.data, 'a "b" \\'));
    assert.deepEqual(run().result["otherFiles"], {
      data: { count: 1, first: [{ name: "a ?b? ?/", kind: "other" }] },
      audit: { count: 1, first: [{ name: "today/", kind: "other" }] },
    });
  });

  it("fits into a termination message if there are many long names", () => {
    for (let n = 0; n < 30; n++) {
      volume.put(`${n}${"é".repeat(120)}`, "");
      audit.put(`volume/${n}${"é".repeat(120)}`, "");
    }
    const { result } = run();
    assert.equal((result["otherFiles"] as OtherFiles).audit?.count, 30);
    assert.ok(Buffer.byteLength(JSON.stringify(result)) < 2048);
  });
});
