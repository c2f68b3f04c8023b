import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { migrateConfigs } from "../../components/jobs/migrateConfigs.ts";
import { unfitKeys } from "../../components/openbao/fileStorageNames.ts";
import { joinMountTables } from "../../components/openbao/mountTables.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { mountsOfCopy } from "../../components/openbao/passiveEngines.ts";
import { storedEntries } from "../../components/openbao/snapshot/snapshotEntries.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../components/run/entrySize.ts";
import { streamSnapshotToCopy } from "../../components/server/rollbackTrialRun.ts";
import { baoSession, urlPath, type BaoSession } from "../../rehearsal/source/baoSession.ts";
import { StepFixture } from "../support/fixtures/stepContext.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { runTrial } from "../support/jobScripts/trialScript.ts";
import { conceal } from "../../components/openbao/keys/concealed.ts";

const { describe } = needsFileStorage();

const NAMESPACES = ["", "a/", "a/b/"];
/** Unusual names that file storage can still hold. */
const NAMES = ["one", "notes.temp", "_x/y", 'with "quotes" and \\', "ümlaut", "n".repeat(249)];

async function fill(root: BaoSession): Promise<void> {
  await root.call("POST", "sys/namespaces/a", {});
  await root.inNamespace("a/").call("POST", "sys/namespaces/b", {});
  for (const session of NAMESPACES.map((one) => root.inNamespace(one))) {
    await session.call("POST", "sys/mounts/kv", { type: "kv", config: { max_lease_ttl: "876000h" } });
    await session.call("POST", "sys/mounts/own", { type: "kv", local: true });
    await session.call("POST", "sys/auth/people", { type: "userpass" });
    await session.call("POST", "auth/people/users/ann", { password: "plum" });
    await session.call("POST", "own/one", { word: "plum" });
    for (const name of NAMES) await session.call("POST", `kv/${urlPath(name)}`, { word: "plum" });
  }
  await root.call("POST", "sys/rotate", {});
}

async function assertFilled(root: BaoSession): Promise<void> {
  for (const session of NAMESPACES.map((one) => root.inNamespace(one))) {
    for (const path of ["own/one", ...NAMES.map((name) => `kv/${urlPath(name)}`)])
      assert.deepEqual(await session.call("GET", path), { word: "plum" });
    await session.call("GET", "auth/people/users/ann");
    assert.equal((await session.call("GET", "sys/mounts/kv/tune"))["max_lease_ttl"], 876_000 * 3600);
  }
}

describe("the rollback to file storage, with the real OpenBao (hazard F67)", () => {
  let folder: string;
  let raft: RealBao;
  let keys: Keys;
  const session = (server: RealBao) => baoSession(server.bao, keys.token);
  const open = async (server: RealBao, config: string) => {
    await server.start(config);
    await unseal(server.bao, keys.key);
    await server.active();
  };
  /** Runs the Job's script on a copy of the Raft volume, beside an old file storage. */
  const carryBack = () => {
    const script = new JobScript(
      "rollbackAside.sh",
      { aside: "t", role: "first", source: "unknown" },
      { KEEP_WRITES: "yes" },
    );
    cpSync(raft.data, script.data, { recursive: true });
    return { script, run: script.run(`exec ${baoBinary()} "$@"`) };
  };

  before(async () => {
    await ensureBao();
    folder = mkdtempSync(join(tmpdir(), "way-back-"));
    raft = new RealBao(folder);
    await raft.start(PLAIN);
    keys = await initialised(raft);
    await fill(session(raft));
  });
  after(async () => {
    await raft.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("passes its trial on a snapshot while Raft serves, and also keeps what was written after the trial", async () => {
    assert.deepEqual(unfitKeys((await storedEntries(raft.bao, keys.token, 30_000)).keys), []);
    const { quiet } = await mountsOfCopy(raft.bao, keys.token);
    const ctx = new StepFixture("rollback-trial").with({ podTimeoutSeconds: 60, copyTimeoutSeconds: 60 });
    const back = (running: Parameters<typeof streamSnapshotToCopy>[2]) =>
      streamSnapshotToCopy({ ...ctx, token: () => Promise.resolve(conceal(keys.token)) }, raft.bao, running);
    const options = {
      folder,
      bao: baoBinary(),
      port: 18_220,
      quiet,
      back,
      env: { COPY_OF: "snapshot" },
      ...keys,
    };
    const starts: number[] = [];
    const { code, lines } = await runTrial(options, async (start, copy) => {
      await assertFilled(baoSession(copy, keys.token));
      if (start === 1) await joinMountTables(copy, keys.token);
      starts.push(start);
    });
    assert.deepEqual([code, starts], [0, [1, 2, 3]], lines.join("\n"));

    await session(raft).call("POST", "kv/late", { word: "pear" });
    await raft.stop();
    const { script, run } = carryBack();
    assert.equal(run.code, 0, run.output);
    assert.ok(Number(run.result["kept"]) > 0);
    const back1 = new RealBao(script.dir);
    try {
      for (let start = 1; start <= 2; start++) {
        await open(back1, FILE_STORAGE);
        await assertFilled(session(back1));
        assert.deepEqual(await session(back1).call("GET", "kv/late"), { word: "pear" });
        await back1.stop();
      }
    } finally {
      await back1.stop();
    }
  });

  it("requires a new trial and moves nothing if a mount was added after the trial", async () => {
    await open(raft, PLAIN);
    await session(raft).call("POST", "sys/mounts/newer", { type: "kv" });
    await raft.stop();
    const { script, run } = carryBack();
    assert.equal(run.code, 26, run.output);
    assert.ok(script.has("vault.db") && script.has("logical/m1/_one"));
  });

  // With more entries after the name than migrate copies at a time, it reports "context canceled" instead of the cause.
  for (const [names, following] of [
    [["n".repeat(250)], 0],
    [["x", "_x/y"], 0],
    [["x", "_x/y"], 600],
  ] as const) {
    it(`detects, both beforehand and in the Job, that file storage cannot hold the key ${names.join(" beside ").slice(0, 30)} (${following} entries follow)`, async () => {
      await raft.stop();
      await open(raft, PLAIN);
      for (let n = 0; n < following; n++) await session(raft).call("POST", `newer/z${n}`, { word: "plum" });
      for (const name of names) await session(raft).call("POST", `newer/${name}`, { word: "plum" });
      const unfit = unfitKeys((await storedEntries(raft.bao, keys.token, 30_000)).keys);
      await raft.stop();
      const { run } = carryBack();
      await open(raft, PLAIN);
      for (const name of names) await session(raft).call("DELETE", `newer/${name}`);
      assert.deepEqual([unfit.length, run.code], [1, 21], run.output);
      assert.ok(unfit[0]!.key.endsWith(names.at(-1)!));
    });
  }

  it("returns to the old file storage if a server has started on Raft but was never unsealed", async () => {
    const script = new JobScript(
      "rollbackAside.sh",
      { aside: "t", role: "first", source: "unknown" },
      { KEEP_WRITES: "yes" },
    );
    rmSync(script.data, { recursive: true });
    const server = new RealBao(script.dir);
    await server.start(FILE_STORAGE);
    await initialised(server);
    await server.stop();
    const [config, made] = [join(script.dir, "forth.hcl"), join(script.dir, "raft")];
    const forth = migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES)["forth.hcl"]!;
    writeFileSync(config, forth.replace("/scratch/view", script.data).replace("/scratch/raft", made));
    mkdirSync(made);
    assert.equal(spawnSync(baoBinary(), ["operator", "migrate", `-config=${config}`]).status, 0);
    cpSync(made, script.data, { recursive: true });
    await server.start(PLAIN);
    await server.stop();
    const { result } = script.succeeds(`exec ${baoBinary()} "$@"`);
    assert.deepEqual(
      [result["kept"], script.has("vault.db"), script.has("core/_mounts")],
      [undefined, false, true],
    );
  });
});
