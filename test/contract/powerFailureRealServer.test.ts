import assert from "node:assert/strict";
import { readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { migrateConfigs } from "../../components/jobs/migrateConfigs.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../components/run/entrySize.ts";
import { baoSession } from "../../rehearsal/source/baoSession.ts";
import { BACKUP, CARRY, FakeVolume, GUARD, KEEP_WRITES, type Job } from "../support/jobScripts/fakeVolume.ts";
import { putState } from "../support/jobScripts/killedJob.ts";
import { describeOnLoopDisk, LoopDisk } from "../support/jobScripts/loopDisk.ts";
import { baoBinary, ensureBao, HAS_FILE_STORAGE, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";

const SECRETS = ["last1", "last2", "last3"];

const describe = HAS_FILE_STORAGE ? describeOnLoopDisk : needsFileStorage().describe;

describe("after a power failure just after the copy to Raft, with the real OpenBao (F18),", () => {
  let volume: FakeVolume;
  let server: RealBao;
  let disk: LoopDisk | undefined;
  let keys: Keys;
  let afterFailure: string;

  function run(job: Job): Record<string, unknown> {
    const { code, result, output } = volume.job(job, `exec ${baoBinary()} "$@"`);
    assert.equal(code, 0, output);
    return result;
  }

  /**
   * Runs carry.sh. The configs for `bao operator migrate` name the Job's work folder, which is elsewhere in
   * the tests.
   */
  function carry(): Record<string, unknown> {
    const configs = Object.entries(migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES));
    const work = join(volume.dir, "work");
    const files = Object.fromEntries(
      configs.map(([name, text]) => [name, text.replaceAll("/scratch", work)]),
    );
    return run({ ...CARRY, files });
  }

  async function assertSecrets(config: string): Promise<void> {
    await server.start(config);
    await unseal(server.bao, keys.key);
    await server.active();
    for (const name of SECRETS)
      assert.deepEqual(await baoSession(server.bao, keys.token).call("GET", `shop/${name}`), { word: name });
  }

  before(async () => {
    await ensureBao();
    volume = new FakeVolume();
    rmSync(volume.data, { recursive: true });
    server = new RealBao(volume.dir);
    disk = new LoopDisk(volume.data, 256);
    await server.start(FILE_STORAGE);
    keys = await initialised(server);
    const root = baoSession(server.bao, keys.token);
    await root.call("POST", "sys/mounts/shop", { type: "kv" });
    volume.complete(BACKUP, GUARD);
    for (const name of SECRETS) await root.call("POST", `shop/${name}`, { word: name });
    await server.stop();
    carry();
    afterFailure = disk.cutPower().at(-1)!;
  });
  beforeEach(() => putState(volume, afterFailure));
  afterEach(() => server.stop());
  after(async () => {
    await server.stop();
    disk?.unmount();
  });

  it("the next run of the copy leaves every acknowledged secret readable on Raft", async () => {
    assert.equal(carry()["restoredEntries"], undefined);
    await assertSecrets(PLAIN);
  });

  it("a rollback that keeps the writes leaves every acknowledged secret readable on file storage", async () => {
    assert.equal(run(KEEP_WRITES)["restoredEntries"], undefined);
    await assertSecrets(FILE_STORAGE);
  });

  it("a rollback restores secrets from the Raft store if their files are empty, as an earlier release could leave them", async () => {
    const files = readdirSync(join(volume.data, "logical"), { recursive: true, encoding: "utf8" });
    for (const file of files.filter((one) => one.includes("/_last")))
      truncateSync(join(volume.data, "logical", file));
    assert.equal(run(KEEP_WRITES)["restoredEntries"], SECRETS.length);
    await assertSecrets(FILE_STORAGE);
  });
});
