import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { commandsOf, remedyOf } from "../../components/config/remedy.ts";
import type { Inventory } from "../../components/openbao/inventory/entries.ts";
import { takeInventory, type InventoryOptions } from "../../components/openbao/inventory/inventory.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { health } from "../../components/openbao/openBaoStatus.ts";
import { RateLimited } from "../../components/openbao/quota/rateLimited.ts";
import { until } from "../../components/run/until.ts";
import { baoBinary, ensureBao } from "../support/realServer/baoBinary.ts";
import { SOURCE_STORAGE, initialised, RealBao } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";

const QUOTA = "sys/quotas/rate-limit/limit";

describe("taking the inventory under rate limit quotas, on a real OpenBao with the documented token,", () => {
  const server = new RealBao(tempFolder("rate-limit"));
  let root: string;
  let token: string;
  let whole: Inventory;

  const bao = (...words: readonly string[]) =>
    execFileSync(baoBinary(), words, {
      cwd: PROJECT_ROOT,
      env: { HOME: server.folder, BAO_ADDR: server.address, BAO_TOKEN: root },
      encoding: "utf8",
    });
  /** A client that fails at the first rejection. */
  const impatient: OpenBao = {
    where: "bao",
    close: () => undefined,
    request: (method, path, call) => server.bao.request(method, path, { ...call, quotaWait: { limitMs: 0 } }),
  };
  const read = (options: Partial<InventoryOptions> = {}, client = impatient) =>
    takeInventory(client, token, { hmacKey: Buffer.alloc(32, 1), ...options });
  const assertWhole = ({ entries }: Inventory) =>
    assert.deepEqual(
      entries.filter(({ kind }) => kind !== "quota"),
      whole.entries,
    );

  before(async () => {
    await ensureBao();
    await server.start(SOURCE_STORAGE);
    root = (await initialised(server)).token;
    bao("secrets", "enable", "-path=apps", "kv-v2");
    bao("namespace", "create", "team");
    bao("secrets", "enable", "-namespace=team", "kv");
    for (const name of ["a", "b"]) bao("write", `team/kv/${name}`, "word=fig");
    bao("policy", "write", "migration", "docs/openbao-policy.hcl");
    token = bao("token", "create", "-policy=migration", "-field=token").trim();
    for (let n = 0; n < 120; n++)
      await server.bao.request("POST", `/v1/apps/data/app${n % 60}/login`, {
        token: root,
        body: { data: { n } },
      });
    // An inventory omits a creation time that lies in the second in which it begins.
    whole = await until<Inventory>("an inventory with every creation time", 30, async () => {
      const value = await read();
      const isWhole = value.entries.every(({ kind, created }) => kind !== "kv2" || created !== undefined);
      return isWhole ? { value } : { seen: "a secret without one" };
    });
  });
  after(() => server.stop());

  it("stays below a global quota in two inventories in a row, and estimates how long that takes", async () => {
    bao("write", QUOTA, "rate=60", "block_interval=10s");
    assertWhole(await read());
    const said: string[] = [];
    const started = performance.now();
    assertWhole(await read({ before: whole, pacing: { log: (message) => void said.push(message) } }));
    const seconds = (performance.now() - started) / 1000;
    const estimate = Number(/takes about (\d+) s.*"limit" \(60 requests in 1 s\)/.exec(said.join())?.[1]);
    assert.ok(estimate > seconds / 2 && estimate < seconds + 2, `${said.join()}, but it took ${seconds} s`);
  });

  it("slows down only for the mount that has the quota", async () => {
    bao("write", QUOTA, "path=team/kv", "rate=2", "block_interval=10s");
    assertWhole(await read({ before: whole, seconds: 20 }));
  });

  it("fails at once if a quota is too tight for the time limit, and prints a command that raises the quota", async () => {
    bao("write", QUOTA, "path=apps", "rate=10", "interval=1h", "block_interval=10s");
    const options = { before: whole, pacing: { limitSeconds: 3600 } };
    const error = await read(options).catch((thrown: unknown) => thrown);
    assert.match(String(error), /would take at least 36 hours .* but the time limit is 60 minutes/);
    const [raise] = commandsOf(remedyOf(error));
    assert.ok(raise?.tool === "bao");
    bao(...raise.args);
    assertWhole(await read(options));
    assert.equal(bao("read", "-field=path", QUOTA).trim(), "apps/");
  });

  it("already fails when it only lists names, if a quota would not let it read the values later", async () => {
    bao("write", QUOTA, "path=apps/data/*", "rate=10", "interval=1h");
    const pacing = { limitSeconds: 3600, readsValuesLater: true };
    await assert.rejects(read({ namesOnly: true, pacing }), /would take at least 12 hours/);
  });

  it("waits until a block that another client has caused is over, even if the block includes sys/health", async () => {
    // Writing the config removes the default exemptions, which include sys/health.
    bao("write", "sys/quotas/config", "enable_rate_limit_response_headers=true");
    bao("write", QUOTA, "rate=200", "interval=2s", "block_interval=3s");
    await assert.rejects(Promise.all(Array.from({ length: 600 }, () => health(impatient))), RateLimited);
    const [status, inventory] = await Promise.all([health(server.bao), read({}, server.bao)]);
    assert.equal(status, 200);
    assertWhole(inventory);
  });
});
