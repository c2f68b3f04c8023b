import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { runTrial } from "../support/jobScripts/trialScript.ts";

const { describe } = needsFileStorage();

const KEEP = ".openbao-raft-migration";

describe("Raft's TLS keyring from the trial migration, if the real OpenBao has rewritten core/keyring since the trial,", () => {
  let source: RealBao;
  let keys: Keys;
  let moved: RealBao | undefined;

  before(ensureBao);
  beforeEach(async () => {
    source = new RealBao(tempFolder("carried-keyring"));
    await source.start(FILE_STORAGE);
    keys = await initialised(source);
  });
  afterEach(() => Promise.all([source.stop(), moved?.stop()]));

  async function post(path: string, body: object = {}): Promise<void> {
    const { status } = await source.bao.request("POST", `/v1/${path}`, { token: keys.token, body });
    assert.ok(status < 300, `${path}: ${status}`);
  }
  const rotate = () => post("sys/rotate");
  const logIn = () => post("auth/token/create", { policies: ["default"], ttl: "1h" });
  const keyring = () => readFileSync(join(source.data, "core/_keyring"), "utf8");

  /**
   * Runs the trial migration, then `change`, then carry.sh, and waits until a server is active on the result.
   * Returns the number of keyrings that carry.sh has copied.
   */
  async function carriedAfter(change: () => Promise<void>): Promise<unknown> {
    const options = { folder: source.folder, bao: baoBinary(), port: 18_260, quiet: [], ...keys };
    const trial = await runTrial(options, () => Promise.resolve());
    assert.equal(trial.code, 0, trial.lines.join("\n"));
    const tried = keyring();
    await change();
    assert.notEqual(keyring(), tried);
    await source.stop();

    const script = new JobScript("carry.sh");
    const { result } = script.carriesCopyOf(source.data, baoBinary());
    moved = new RealBao(script.dir);
    await moved.start(PLAIN);
    await unseal(moved.bao, keys.key);
    await moved.active();
    return result["keyrings"];
  }

  it("is copied into the Raft store after a rotation of the encryption key and a change of both mount tables", async () => {
    const keyrings = await carriedAfter(async () => {
      await rotate();
      await post("sys/mounts/kv", { type: "kv" });
      await post("sys/auth/people", { type: "userpass" });
    });
    assert.equal(keyrings, 1);
  });

  it("is copied into the Raft store if the encryption key was rotated before the trial, and only the rotation config changed after it", async () => {
    await rotate();
    await logIn();
    assert.equal(await carriedAfter(() => post("sys/rotate/config", { max_operations: 2_000_000 })), 1);
  });

  it("is not copied if an older backup was restored and its encryption key was rotated to the same term", async () => {
    const backup = join(source.folder, "older");
    cpSync(source.data, backup, { recursive: true });
    await rotate();
    await logIn();
    const keyrings = await carriedAfter(async () => {
      await source.stop();
      cpSync(join(source.data, KEEP), join(backup, KEEP), { recursive: true });
      rmSync(source.data, { recursive: true });
      cpSync(backup, source.data, { recursive: true });
      await source.start(FILE_STORAGE);
      await unseal(source.bao, keys.key);
      await source.active();
      await rotate();
      await logIn();
    });
    assert.equal(keyrings, 0);
  });
});
