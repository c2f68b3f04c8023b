import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unsealMethodOf } from "../../components/openbao/keys/unsealMethod.ts";
import { sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { unsealKeyOf } from "../../components/openbao/keys/keySecret.ts";
import { sendUnsealKey } from "../../components/server/unseal/giveKey.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { RealBao, SOURCE_STORAGE } from "../support/realServer/realBao.ts";
import { runTrial } from "../support/jobScripts/trialScript.ts";
import { reveal } from "../../components/openbao/keys/concealed.ts";

// These exit codes are defined in jobs/serve.sh.
const EXIT_SEAL_UNREACHABLE = 27;
const EXIT_SERVER_FAILED = 28;

interface Init {
  readonly keys_base64: string[];
  readonly root_token: string;
}

async function init(server: RealBao, body: object): Promise<Init> {
  const reply = await server.bao.request("PUT", "/v1/sys/init", { body, timeoutMs: 60_000 });
  assert.equal(reply.status, 200);
  return reply.body as Init;
}

describe("unsealing the real OpenBao", () => {
  let folder: string;
  before(ensureBao);
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "seals-"))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it("works with the key Secret's shares, where 3 of 5 shares give the same key as all 5", async () => {
    const server = new RealBao(folder);
    await server.start(SOURCE_STORAGE);
    const { keys_base64: shares } = await init(server, { secret_shares: 5, secret_threshold: 3 });
    const names = shares.map((_, at) => `share-${at}`);
    const ref = { name: "s", unsealKey: names, rootToken: "t" };
    const secret = { stringData: Object.fromEntries(names.map((name, at) => [name, shares[at]])) };
    const key = unsealKeyOf(ref, secret);
    const some = unsealKeyOf({ ...ref, unsealKey: names.slice(1, 4) }, secret);
    assert.equal(reveal(some.unsealKey), reveal(key.unsealKey));
    await sendUnsealKey(server.bao, key);
    await server.active();
    await server.stop();
  });

  /** Initialises a store with a static seal, and stops its server. */
  async function autoUnsealed() {
    const file = join(folder, "seal.key");
    writeFileSync(file, randomBytes(32));
    const seal = `seal "static" {\n  current_key_id = "one"\n  current_key = "file://${file}"\n}\n`;
    const server = new RealBao(folder);
    await server.start(SOURCE_STORAGE + seal);
    const methods = [unsealMethodOf("secret", await sealStatus(server.bao))];
    const { root_token: token } = await init(server, { recovery_shares: 1, recovery_threshold: 1 });
    await server.active();
    methods.push(unsealMethodOf("people", await sealStatus(server.bao)));
    await server.stop();
    return { file, seal, token, methods };
  }

  it("is recognised as automatic with a static seal, before and after the initialisation", async () =>
    assert.deepEqual((await autoUnsealed()).methods, ["itself", "itself"]));

  needsFileStorage().it(
    "is automatic at each start of the trial's test server with auto-unseal, and the trial reports a seal error if the key is missing",
    async () => {
      const { file, seal, token } = await autoUnsealed();
      const away = join(folder, "away");
      cpSync(join(folder, "data"), join(away, "data"), { recursive: true });
      const options = { bao: baoBinary(), port: 18_210, key: "", token, quiet: [], seal };
      const opened: number[] = [];
      const at = (start: number) => Promise.resolve(void opened.push(start));
      const done = await runTrial({ ...options, folder }, at);
      assert.deepEqual([done.code, opened], [0, [1, 2, 3]], done.lines.join("\n"));

      renameSync(file, `${file}.away`);
      const { code, result } = await runTrial({ ...options, folder: away }, at);
      assert.ok([EXIT_SEAL_UNREACHABLE, EXIT_SERVER_FAILED].includes(code), `exit code ${code}`);
      assert.match(String(result["said"]), /seal/i);
    },
  );
});
