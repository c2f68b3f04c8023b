// The scripts for PebbleDB, with a real server and the real `bao operator migrate`.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, openSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { basename, join } from "node:path";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { BACKUP, CARRY, GUARD, KEEP, KEEP_WRITES, type Job } from "../support/jobScripts/fakeVolume.ts";
import { filesOf } from "../support/jobScripts/killedJob.ts";
import { initialised, PEBBLEDB_STORAGE, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { needs } from "../support/needs.ts";
import { isBaoSince, ensureBao, baoBinary } from "../support/realServer/baoBinary.ts";
import { PebbleDbVolume } from "../support/jobScripts/pebbleDbVolume.ts";
import type { ScriptRun } from "../support/jobScripts/jobScript.ts";
import { until } from "../../components/run/until.ts";
import { tempFolder } from "../support/tempFolder.ts";

const SECRETS = ["one", "deep/er/two", "with space", "name.temp", "name", "_under"];

/** Writes 100 kB for each of ever more secrets, and prints the number of each that the server has acknowledged. */
const WRITER = `
const { address, token } = JSON.parse(await new Response(process.stdin).text());
for (let n = 0; ; n++) {
  const body = JSON.stringify({ n: String(n), filler: crypto.getRandomValues(Buffer.alloc(50_000)).toString("hex") });
  const { ok } = await fetch(address + "/v1/kv/busy/" + n, { method: "PUT", headers: { "X-Vault-Token": token }, body });
  if (ok) console.log(n);
}`;

needs(["PebbleDB, which came with OpenBao 2.7", isBaoSince("2.7")]).describe(
  "with a real PebbleDB store,",
  function () {
    this.timeout(180_000);
    let volume: PebbleDbVolume;
    let server: RealBao;
    let keys: Keys;
    let store: string;

    before(ensureBao);
    beforeEach(async () => {
      volume = new PebbleDbVolume("pebbledb");
      store = join(volume.data, "pebbledb");
      rmSync(store, { recursive: true });
      server = new RealBao(volume.dir);
      await server.start(PEBBLEDB_STORAGE);
      keys = await initialised(server);
      await write("sys/mounts/kv", { type: "kv" });
      for (const name of SECRETS) await write(`kv/${encodeURI(name)}`, { name });
    });
    afterEach(() => server.stop());

    async function write(path: string, body: object): Promise<void> {
      const { status } = await server.bao.request("PUT", `/v1/${path}`, { token: keys.token, body });
      assert.ok(status < 300, `${path}: HTTP ${status}`);
    }

    async function read(name: string, from = server): Promise<unknown> {
      const { body } = await from.bao.request("GET", `/v1/kv/${encodeURI(name)}`, { token: keys.token });
      return (body as { data?: unknown }).data;
    }

    async function open(config: string, one = server): Promise<void> {
      await one.start(config);
      await unseal(one.bao, keys.key);
      await one.active();
    }

    /** @param before commands that run before each `bao` */
    const run = (job: Job, before = "") => volume.job(job, `${before}\nexec ${baoBinary()} "$@"`);

    function succeeds(...jobs: readonly Job[]): void {
      for (const job of jobs) {
        const { code, output } = run(job);
        assert.equal(code, 0, output);
      }
    }

    async function stopped(): Promise<void> {
      succeeds(GUARD);
      await server.stop();
    }

    function assertRefused({ result, output }: ScriptRun, problem: string): void {
      assert.equal(result["problem"], problem, output);
      assert.deepEqual([volume.has("raft"), volume.has(volume.fence)], [false, false]);
    }

    it("the copy changes no file of the store, Raft has every secret, and the old values start no server, also after the cleanup", async () => {
      await stopped();
      const before = filesOf(store);
      succeeds(CARRY);
      await assert.rejects(server.start(PEBBLEDB_STORAGE), /ended at its start/);
      const { [basename(volume.fence)]: fence, ...after } = filesOf(store);
      assert.deepEqual([after, fence !== undefined], [before, true]);
      await open(PLAIN);
      for (const name of SECRETS) assert.deepEqual(await read(name), { name });
      await server.stop();
      succeeds({ script: "cleanup.sh" });
      await assert.rejects(server.start(PEBBLEDB_STORAGE), /ended at its start/);
      assert.deepEqual(readdirSync(store).sort(), ["LOCK", basename(volume.fence)]);
    });

    it("a rollback keeps what was written on Raft", async () => {
      await stopped();
      succeeds(CARRY);
      await open(PLAIN);
      await write("kv/late", { name: "late" });
      await server.stop();
      succeeds(KEEP_WRITES);
      await open(PEBBLEDB_STORAGE);
      for (const name of [...SECRETS, "late"]) assert.deepEqual(await read(name), { name });
    });

    it("the proof fails if an entry is removed, or one of its bytes is changed, on its way to Raft", async () => {
      await stopped();
      const entry = "$(echo $WORK/view/logical/*/_one)";
      for (const damage of [`rm ${entry}`, `sed -i 's/"Value":"A/"Value":"B/' ${entry}`])
        assertRefused(run(CARRY, `case "$*" in *forth.hcl*) ${damage} ;; esac`), "manifests-differ");
    });

    it("the proof fails if the first read lacks the end of the log, although migrate reports success", async () => {
      await stopped();
      const cut =
        'for log in $WORK/view.links/*.log; do head -c -300 "$log" > "$log.cut" && mv "$log.cut" "$log"; done';
      assertRefused(run(CARRY, `case "$*" in *view.hcl*) ${cut} ;; esac`), "manifests-differ");
    });

    it("no copy is made if the newest log was cut short or removed after the stop had been recorded", async () => {
      await stopped();
      const log = join(
        store,
        readdirSync(store)
          .filter((name) => name.endsWith(".log"))
          .sort()
          .at(-1)!,
      );
      truncateSync(log, statSync(log).size - 300);
      assertRefused(run(CARRY), "log-cut-short");
      assertRefused(run(KEEP_WRITES), "log-cut-short");
      rmSync(log);
      assertRefused(run(CARRY), "log-cut-short");
    });

    it("no copy is made while a server has the store open", () => {
      succeeds(GUARD);
      const refused = run(CARRY);
      assertRefused(refused, "store-not-read");
      assert.equal(refused.result["why"], "a server has the store open");
    });

    it("the backup refuses a name that no file can have, long before the stop", async () => {
      await write(`kv/${"n".repeat(255)}`, { name: "long" });
      assertRefused(run(BACKUP), "unfit-name");
    });

    it("a backup that is made under heavy writes opens, and has every write that was acknowledged before it began", async () => {
      const progress = join(volume.dir, "acknowledged");
      const writer = spawn(process.execPath, ["--input-type=module", "-e", WRITER], {
        stdio: ["pipe", openSync(progress, "w"), "inherit"],
      });
      writer.stdin!.end(JSON.stringify({ address: server.address, token: keys.token }));
      const acknowledged = () => readFileSync(progress, "utf8").split("\n").slice(0, -1);
      let before: string[];
      try {
        await until("200 writes", 60, async () =>
          acknowledged().length >= 200 ? { value: true } : { seen: "fewer" },
        );
        before = acknowledged();
        succeeds(BACKUP);
        assert.ok(acknowledged().length > before.length, "nothing was written during the backup");
      } finally {
        writer.kill();
        await once(writer, "exit");
      }
      const restored = new RealBao(tempFolder("restored"));
      cpSync(join(volume.data, KEEP, "backup"), join(restored.data, "pebbledb"), { recursive: true });
      try {
        await open(PEBBLEDB_STORAGE, restored);
        for (const n of before) assert.equal(((await read(`busy/${n}`, restored)) as { n: string }).n, n);
      } finally {
        await restored.stop();
      }
    });
  },
);
