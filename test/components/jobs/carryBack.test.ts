import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync } from "node:fs";
import { CANCELED, COPYING_BAO, df, JobScript } from "../../support/jobScripts/jobScript.ts";
import { filesOf, keepStates, putState } from "../../support/jobScripts/killedJob.ts";
import { needs } from "../../support/needs.ts";

const KEEP = ".openbao-raft-migration";
const ASIDE = `${KEEP}/rolled-back/t1`;
const FILES = { aside: "t1", role: "first", source: "unknown" };
const OPENED = ["core/leader/id", "core/raft/tls", "core/mounts/m1", "autopilot/non-voters"];
const KEYS = ["core/keyring", "logical/m1/one", "logical/m2/new", "audit/a1/salt", "namespaces/n1/core/x"];

/**
 * Returns a `bao operator migrate` that reads a Raft store with these keys. It logs the keys in `lost`, too,
 * but writes no file for them.
 */
function fromRaft(keys: readonly string[], lost: readonly string[] = []): string {
  const put = (key: string) =>
    `mkdir -p $WORK/files/${key.replace(/\/[^/]*$/, "")}; echo raft > $WORK/files/${key.replace(/([^/]*)$/, "_$1")}`;
  const logged = [...keys, ...lost].map((key) => `echo "[INFO]  copied key: path=${key}" >&2`);
  return [...keys.map(put), ...logged, 'echo "Success! All of the keys have been migrated."'].join("\n");
}

const RAFT = fromRaft([...KEYS, ...OPENED]);

/** Returns a volume after the copy to Raft, a server's run on Raft, and the rollback's trial. */
function served(env: Record<string, string> = { KEEP_WRITES: "yes" }): JobScript {
  const script = new JobScript("rollbackAside.sh", FILES, env);
  script.put("audit/a0/_salt", '{"Value":"cw=="}');
  script.put("audit/audit.log", "lines");
  script.put("plugins/engine", "binary");
  Object.assign(new JobScript("carry.sh"), { data: script.data }).succeeds(COPYING_BAO);
  script.put("vault.db", "a server has run here");
  script.put(`${KEEP}/file-tables/files/core/_mounts`, "joined");
  const digest = createHash("sha256").update("raft\n").digest("hex");
  script.put(`${KEEP}/file-tables/replaced`, `${digest}  core/mounts/_m1\n`);
  return script;
}

const outsideOurs = (script: JobScript) =>
  Object.fromEntries(Object.entries(filesOf(script.data)).filter(([path]) => !path.startsWith(KEEP)));

needs("Linux").describe("the Job of a rollback that keeps the writes (hazard F67)", () => {
  it("writes Raft's entries as file storage, with the joined mount tables, and leaves the user's files in place", () => {
    const script = served();
    assert.equal(script.succeeds(RAFT).result["kept"], 6);
    assert.deepEqual(outsideOurs(script), {
      "audit/a1/_salt": "raft\n",
      "audit/audit.log": "lines",
      "core/_keyring": "raft\n",
      "core/_mounts": "joined",
      "logical/m1/_one": "raft\n",
      "logical/m2/_new": "raft\n",
      "namespaces/n1/core/_x": "raft\n",
      "plugins/engine": "binary",
    });
  });

  it("restores a folder whose only entry has a backslash in its name, which GNU sha256sum escapes", () => {
    const script = served();
    const odd = String.raw`mkdir -p $WORK/files/auth/a1; echo raft > $WORK/files/auth/a1/'_domain\user'
printf '%s\n' '[INFO]  copied key: path="auth/a1/domain\\user"' >&2`;
    script.succeeds(`${odd}\n${RAFT}`, {}, {});
    assert.equal(script.read("auth/a1/_domain\\user"), "raft\n");
  });

  it("moves the Raft store and the old file storage, which keeps its fence file, aside instead of deleting them", () => {
    const script = served();
    script.succeeds(RAFT);
    assert.equal(script.read(`${ASIDE}/vault.db`), "a server has run here");
    assert.equal(script.read(`${ASIDE}/file-storage/logical/m1/deep/_two`), '{"Value":"dHdv"}');
    assert.deepEqual(readdirSync(`${script.data}/${ASIDE}/file-storage`).sort(), [
      "audit",
      "core",
      "logical",
      "sys",
    ]);
    assert.ok(script.has(`${ASIDE}/file-storage/core/_migration`));
  });

  it("gives the same result when it is repeated after a kill at any point, and no server can start on a mix of both stores", function () {
    this.timeout(180_000);
    const script = served();
    const { states, code } = keepStates(script, RAFT);
    assert.ok(code === 0 && states.length > 10);
    const whole = outsideOurs(script);
    for (const state of states) {
      putState(script, state);
      const mayStart = script.has("core/_keyring") && !script.has("core/_migration");
      if (mayStart) assert.deepEqual(outsideOurs(script), whole, state);
      assert.equal(script.succeeds(RAFT).result["kept"], 6, state);
      assert.deepEqual(outsideOurs(script), whole, state);
      assert.equal(script.read(`${ASIDE}/file-storage/logical/m1/_one`), '{"Value":"b25l"}', state);
    }
  });

  it("is completed by a rollback that discards the writes, if it was interrupted while it swapped the stores", () => {
    const script = served();
    const killed = script.run(
      RAFT,
      {},
      { fakes: { mv: 'case $PWD/$1 in */outgoing/logical/*) exit 1 ;; esac; PATH=/usr/bin:/bin mv "$@"' } },
    );
    assert.notEqual(killed.code, 0);
    const other = Object.assign(new JobScript("rollbackAside.sh", FILES), { data: script.data });
    assert.equal(other.succeeds("exit 1").result["kept"], 6);
    assert.equal(script.read("logical/m2/_new"), "raft\n");
  });

  it("returns to the old file storage if no server has opened the Raft store", () => {
    const script = served();
    assert.equal(script.succeeds(fromRaft(KEYS)).result["kept"], undefined);
    assert.deepEqual(
      [script.read("logical/m1/_one"), script.has("core/_migration")],
      ['{"Value":"b25l"}', false],
    );
  });

  it("returns to the old file storage if Raft has no new write, only the TLS keyring that the copy added", () => {
    const keys = [...KEYS, "core/mounts/m1", "core/raft/tls"];
    const digest = (text: string) => createHash("sha256").update(text).digest("hex");
    const carried = (hashed: string) => {
      const script = served();
      const lines = keys.map((key) => `${digest(hashed)}  ${key.replace(/([^/]*)$/, "_$1")}\n`).sort();
      script.put(`${KEEP}/carried`, `{"copied":${keys.length},"seconds":1}`);
      script.put(`${KEEP}/carried.raft`, `${digest(lines.join(""))}  -\n`);
      return script.succeeds(fromRaft(keys)).result["kept"];
    };
    assert.deepEqual([carried("raft\n"), carried("what a client has replaced")], [undefined, 6]);
  });

  for (const [why, code, bao, fakes] of [
    ["migrate has lost an entry", 21, fromRaft([...KEYS, ...OPENED], ["logical/m1/one.temp"]), {}],
    [
      "migrate has renamed an entry",
      21,
      `${fromRaft([...KEYS, ...OPENED], ["logical/d//c"])}\necho > $WORK/files/logical/_c`,
      {},
    ],
    ["migrate has failed", 23, "echo broken >&2", {}],
    ["migrate has failed on an entry's name, and hides its error", 21, CANCELED, {}],
    ["migrate hides that the work folder is full", 23, CANCELED, { df: df(100) }],
    [
      "migrate hides that no file can be created in the work folder",
      23,
      `mkdir $WORK/probe; ${CANCELED}`,
      {},
    ],
    [
      "a mount was added after the rollback's trial migration",
      26,
      fromRaft([...KEYS, ...OPENED, "core/mounts/m2"]),
      {},
    ],
    ["the volume is full", 24, RAFT, { df: df(2000) }],
    [
      "the volume returns different bytes than were written",
      23,
      RAFT,
      { cp: 'PATH=/usr/bin:/bin cp "$@"; case $3 in */outgoing) echo x > "$3/logical/m1/_one" ;; esac' },
    ],
  ] as const)
    it(`fails and moves nothing if ${why}`, () => {
      const script = served();
      const before = filesOf(script.data);
      const run = script.run(bao, {}, { fakes });
      assert.equal(run.code, code, run.output);
      assert.deepEqual(filesOf(script.data), before);
      assert.doesNotMatch(run.output, /logical/);
    });
});
