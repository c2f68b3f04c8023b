import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FENCE_TEXT, guardJob, type Guard } from "../../components/jobs/stepJobs.ts";
import { health, unseal } from "../../components/openbao/openBaoStatus.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";

const { describe } = needsFileStorage();

describe("the guard and the fence file that delivery external puts on the volume, with the real OpenBao (F40),", () => {
  let folder: string;
  let source: RealBao;
  let keys: Keys;

  before(async () => {
    await ensureBao();
    folder = mkdtempSync(join(tmpdir(), "guard-"));
    source = new RealBao(folder);
    await source.start(FILE_STORAGE);
    keys = await initialised(source);
  });

  after(async () => {
    await source.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  function set(guard: Guard): void {
    const { files = {} } = guardJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, guard);
    const made = new JobScript("guard.sh", files, { GUARD: guard });
    const script = Object.assign(made, { data: source.data });
    assert.equal(script.run("exit 1").code, 0);
    rmSync(made.dir, { recursive: true });
  }

  /** Starts a server on that storage, and returns its exit code and output. */
  function ending(storage: "raft" | "file"): { readonly code: number | null; readonly words: string } {
    const config = join(folder, `${storage}.hcl`);
    const cluster = storage === "raft" ? 'cluster_addr = "https://127.0.0.1:1"\n' : "";
    writeFileSync(
      config,
      `${cluster}api_addr = "http://127.0.0.1:1"\nlistener "tcp" {\n  address = "127.0.0.1:0"\n  tls_disable = 1\n}\nstorage "${storage}" {\n  path = "${source.data}"\n}\n`,
    );
    const env = { ...process.env, BAO_RAFT_NODE_ID: "openbao-0" };
    const done = spawnSync(baoBinary(), ["server", `-config=${config}`], {
      encoding: "utf8",
      timeout: 20_000,
      env,
    });
    return { code: done.status, words: done.stdout + done.stderr };
  }

  it("let the running server on file storage serve, but make a server on Raft exit without creating a store", async () => {
    set("raft");
    const { token } = keys;
    const body = { type: "kv" };
    assert.equal((await source.bao.request("POST", "/v1/sys/mounts/kv", { token, body })).status, 204);
    assert.equal(await health(source.bao), 200);
    await source.stop();
    const { code, words } = ending("raft");
    assert.equal(code, 1, words);
    assert.match(words, /failed to open bolt file: invalid database/);
    assert.equal(existsSync(join(source.data, "raft")), false);
  });

  it("make a server on the old file storage exit, and let it start again once they are removed", async () => {
    set("file");
    const { code, words } = ending("file");
    assert.equal(code, 1, words);
    assert.ok(words.includes(FENCE_TEXT), words);
    set("none");
    await source.start(FILE_STORAGE);
    await unseal(source.bao, keys.key);
    await source.active();
  });
});
