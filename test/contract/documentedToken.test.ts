import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { at } from "../../components/cluster/fields.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { TOKEN_PATHS, tokenView } from "../../components/gate/read/server/readOpenBao.ts";
import type { Inventory } from "../../components/openbao/inventory/entries.ts";
import { takeInventory } from "../../components/openbao/inventory/inventory.ts";
import { baoBinary, ensureBao, pathWithBao } from "../support/realServer/baoBinary.ts";
import { SOURCE_STORAGE, initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";

const OLDER_COMMAND = "token create -orphan -policy=raft-migration -period=72h -field=token";

/** The arguments of each command that a page prints to make the token. */
function commandsIn(page: string): string[][] {
  const text = readFileSync(join(PROJECT_ROOT, "docs", page), "utf8");
  return [...text.matchAll(/^[# ]*bao ((?:policy write|token create) .*)$/gm)].map(([, words = ""]) =>
    words.split(" "),
  );
}

describe("the token that the commands in docs/ make, on a real OpenBao (F27)", () => {
  const folder = mkdtempSync(join(tmpdir(), "token-"));
  const server = new RealBao(folder);
  let root: Keys;
  let token: string;

  const bao = (...words: string[]) =>
    execFileSync(baoBinary(), words, {
      cwd: PROJECT_ROOT,
      env: { HOME: folder, BAO_ADDR: server.address, BAO_TOKEN: root.token },
      encoding: "utf8",
    });

  before(async () => {
    await ensureBao();
    await server.start(SOURCE_STORAGE);
    root = await initialised(server);
    bao("namespace", "create", "team");
    for (const namespace of ["-namespace=", "-namespace=team"]) {
      bao("auth", "enable", namespace, "userpass");
      bao("write", namespace, "auth/userpass/users/ada", "password=plum");
      bao("write", namespace, "auth/userpass/login/ada", "password=plum");
    }
    token = commandsIn("security.md")
      .map((words) => bao(...words))
      .at(-1)!
      .trim();
  });
  after(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  it("is created by the same two commands in security.md and in openbao-policy.hcl", () => {
    assert.equal(commandsIn("security.md").length, 2);
    assert.deepEqual(commandsIn("openbao-policy.hcl"), commandsIn("security.md"));
  });

  async function assertGateIsSatisfied(one: string): Promise<void> {
    const { capabilities, ttlSeconds } = await tokenView(server.bao, one, 10_000);
    assert.ok(capabilities.known && ttlSeconds.known);
    const lacks = ([path, wanted]: [string, readonly string[]]) =>
      wanted.some((capability) => !capabilities.value[path]?.includes(capability));
    assert.deepEqual(Object.entries(TOKEN_PATHS).filter(lacks), []);
  }

  async function assertInventoryIsWhole(one: string): Promise<Inventory> {
    const hmacKey = Buffer.alloc(32, 1);
    const whole = await takeInventory(server.bao, root.token, { hmacKey });
    const taken = await takeInventory(server.bao, one, { hmacKey });
    assert.deepEqual({ ...taken, takenAt: "" }, { ...whole, takenAt: "" });
    return taken;
  }

  it("has every capability that the gate requires", () => assertGateIsSatisfied(token));

  it("is not reported as rejected, nor is a valid token without any policy, while a revoked or unknown token is", async () => {
    const bare = bao("token", "create", "-no-default-policy", "-policy=none", "-field=token").trim();
    const isRejected = async (one: string): Promise<boolean> =>
      (await tokenView(server.bao, one, 10_000)).isRejected;
    assert.deepEqual([await isRejected(token), await isRejected(bare)], [false, false]);
    bao("token", "revoke", bare);
    assert.deepEqual([await isRejected(bare), await isRejected("s.ofAnotherServer000000001")], [true, true]);
  });

  it("takes the same inventory as a root token, including the leases of each namespace", async () => {
    const taken = await assertInventoryIsWhole(token);
    assert.deepEqual(taken.counts.leases, {
      "auth/token/": 1,
      "auth/userpass/": 1,
      "team/auth/userpass/": 1,
    });
  });

  // This test comes last, because its token adds a lease.
  it("also works with the additional policy default, which the instructions of earlier releases gave it", async () => {
    const older = bao(...OLDER_COMMAND.split(" ")).trim();
    const { body } = await server.bao.request("GET", "/v1/auth/token/lookup-self", { token: older });
    assert.deepEqual(at(body, "data", "policies"), ["default", "raft-migration"]);
    await assertGateIsSatisfied(older);
    await assertInventoryIsWhole(older);
  });
});

describe("the script in docs/ for a user without a valid token, on a real OpenBao (F27)", () => {
  const folder = mkdtempSync(join(tmpdir(), "generate-root-"));
  const server = new RealBao(folder);
  after(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  it("makes a root token from 3 of 5 shares, also after an attempt with a mistyped share", async () => {
    const page = readFileSync(join(PROJECT_ROOT, "docs/security.md"), "utf8");
    const [, setting = "", script = ""] = /`(disable_unauthed.*?)`.*?```sh\n(.*?)```/s.exec(page) ?? [];
    await server.start(SOURCE_STORAGE.replace("tls_disable", `${setting}\n  tls_disable`));
    const body = { secret_shares: 5, secret_threshold: 3 };
    const { keys } = (await server.bao.request("PUT", "/v1/sys/init", { body, timeoutMs: 60_000 })).body as {
      keys: string[];
    };
    for (const key of keys.slice(0, 3)) await unseal(server.bao, key);
    await server.active();
    const env = {
      HOME: folder,
      BAO_ADDR: server.address,
      PATH: pathWithBao(),
    };
    const type = (shares: readonly string[]) =>
      spawnSync("bash", ["-c", script], { env, input: `${shares.join("\n")}\n`, encoding: "utf8" });
    assert.notEqual(type([keys[0]!, "mistyped"]).status, 0);
    const { status, stdout, stderr } = type(keys.slice(2));
    assert.equal(status, 0, stderr);
    const { capabilities } = await tokenView(server.bao, stdout.trim(), 10_000);
    assert.deepEqual(capabilities.known && capabilities.value["sys/mounts"], ["root"]);
  });
});
