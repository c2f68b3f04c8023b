import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { migrateConfigs } from "../../components/jobs/migrateConfigs.ts";
import { compareInventory } from "../../components/openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../components/openbao/inventory/entries.ts";
import { takeInventory } from "../../components/openbao/inventory/inventory.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { listMounts } from "../../components/openbao/passiveEngines.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../components/run/entrySize.ts";
import { until } from "../../components/run/until.ts";
import { judgeLiveServer } from "../../components/steps/comparisonVerdict.ts";
import { StepFixture } from "../support/fixtures/stepContext.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, HAS_FILE_STORAGE, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { initialised, PLAIN, RealBao, SOURCE_STORAGE, type Keys } from "../support/realServer/realBao.ts";
import { refuses } from "../support/refuses.ts";

const hmacKey = Buffer.alloc(32, 1);
const POLICY = { policy: 'path "shop/*" { capabilities = ["read"] }' };
/** What the clients delete and create again: the path to write, its body, and the path to delete if that is another. */
const RECREATED = (n: number): [string, object, string?][] => [
  ["apps/data/preview", { data: { n } }, "apps/metadata/preview"],
  ["shop/folder/preview", { n }],
  ["sys/policies/acl/preview", POLICY],
  ["identity/entity/name/preview", {}],
  ["identity/group/name/preview", {}],
  ["auth/approle/role/preview", { token_ttl: 60 }],
];

// The tests follow one store from file storage to Raft, so each test depends on the earlier ones. With OpenBao 2.7, the
// store is on Raft from the start.
describe("the detection of lost data while clients delete and recreate items, with the real OpenBao,", () => {
  const job = new JobScript("carry.sh");
  let server: RealBao;
  let keys: Keys;
  let baseline: Inventory;
  /** The storage path of the mount shop/. */
  let shop: string;
  let round = 0;

  async function call(method: string, path: string, body?: object, retries = 20): Promise<void> {
    const reply = await server.bao.request(method, `/v1/${path}`, {
      token: keys.token,
      ...(body && { body }),
    });
    // On Raft, the transactions of concurrent clients can conflict. A real client repeats its request then.
    if (retries > 0 && JSON.stringify(reply.body ?? "").includes("transaction commit failed"))
      return call(method, path, body, retries - 1);
    assert.ok(reply.status < 300, `${method} ${path}: ${JSON.stringify(reply.body)}`);
  }

  async function readBesideClients(before?: Inventory): Promise<Inventory> {
    let isRead = false;
    const clients = RECREATED(0).map(async (_item, at) => {
      do {
        const [path, body, deleted = path] = RECREATED(++round)[at]!;
        await call("DELETE", deleted);
        await call("POST", path, body);
        if (at === 2) await call("PUT", "sys/policies/acl/shop", POLICY);
      } while (!isRead);
    });
    const read = takeInventory(server.bao, keys.token, { hmacKey, before }).finally(() => (isRead = true));
    return (await Promise.all([read, ...clients]))[0];
  }

  async function judge() {
    const { context } = new StepFixture("compare-cutover");
    return judgeLiveServer(context, baseline, await readBesideClients(baseline), {
      volatile: [],
      inUse: true,
      stillIntact: "",
    });
  }

  /** Runs the Job of step carry. `damage` is a command that changes the entries that the Job reads back from Raft. */
  function carry(damage = ":") {
    const configs = Object.entries(migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES)).map(
      ([name, text]) => [name, text.replaceAll("/scratch", join(job.dir, "work"))] as const,
    );
    const bao = `${baoBinary()} "$@" && case $3 in *back.hcl) cd "$WORK/back" && ${damage} ;; esac`;
    return job.run(bao, Object.fromEntries(configs));
  }

  async function startOnRaft(): Promise<void> {
    await server.stop();
    await server.start(`${PLAIN}\nraw_storage_endpoint = true\n`);
    await unseal(server.bao, keys.key);
    await server.active();
  }

  before(async () => {
    await ensureBao();
    rmSync(job.data, { recursive: true });
    server = new RealBao(job.dir);
    await server.start(SOURCE_STORAGE);
    keys = await initialised(server);
    await call("POST", "sys/mounts/apps", { type: "kv-v2" });
    for (const mount of ["shop", "archive"]) await call("POST", `sys/mounts/${mount}`, { type: "kv" });
    await call("POST", "sys/auth/approle", { type: "approle" });
    for (let n = 0; n < 20; n++) await call("POST", `shop/s${n}`, { n });
    await until("the KV v2 mount to be ready", 30, () =>
      call("POST", "apps/data/steady", { data: { a: "b" } }).then(
        () => ({ value: true }),
        () => ({ seen: "not yet" }),
      ),
    );
    shop = (await listMounts(server.bao, keys.token)).find(({ path }) => path === "shop/")!.storage;
    for (const [path, body] of RECREATED(0)) await call("POST", path, body);
  });
  after(() => server.stop());

  it("reports no regression if a secret is deleted and created again within a second", async () => {
    const inventories: Inventory[] = [];
    for (let n = 0; n < 10; n++) {
      await call("DELETE", "apps/metadata/preview");
      await call("POST", "apps/data/preview", { data: { n } });
      inventories.push(await takeInventory(server.bao, keys.token, { hmacKey }));
    }
    for (const [at, later] of inventories.slice(1).entries())
      assert.deepEqual(
        compareInventory(inventories[at]!, later, { volatile: [], inUse: true }).regressed,
        [],
      );
  });

  it("reports no loss if clients only delete and recreate items, even while the inventory is taken", async () => {
    for (let pass = 0; pass < 15; pass++) {
      baseline = await readBesideClients();
      assert.equal((await judge()).lost, 0);
    }
    await until("the creation time of an unchanged secret to be recorded", 10, async () => {
      baseline = await readBesideClients();
      const created = baseline.entries.find(({ name }) => name === "apps/steady")?.created;
      return created === undefined ? { seen: "none" } : { value: created };
    });
    await call("DELETE", "shop/s0");
    await server.stop();
  });

  for (const [what, damage] of Object.entries({
    "a dropped entry": () => `rm ${shop}/_s1`,
    "an altered entry": () => `cp ${shop}/_s2 ${shop}/_s1`,
    "an emptied mount": () => `rm -r ${shop}`,
  }))
    needsFileStorage().it(`stops the copy to Raft at ${what}, and leaves the file storage unchanged`, () => {
      const original = readFileSync(join(job.data, shop, "_s1"));
      const { result, output } = carry(damage());
      assert.equal(result["problem"], "manifests-differ", output);
      assert.deepEqual(
        [job.has("raft/raft.db"), readFileSync(join(job.data, shop, "_s1"))],
        [false, original],
      );
    });

  it("reports the clients' deletes, but no loss, on Raft after an intact copy", async () => {
    if (HAS_FILE_STORAGE) {
      const { code, output } = carry();
      assert.equal(code, 0, output);
    }
    await startOnRaft();
    for (let pass = 0; pass < 10; pass++) {
      const { lost, deleted = 0 } = await judge();
      assert.ok(lost === 0 && deleted > 0);
    }
  });

  it("stops the comparison if a mount's secrets were removed directly from the storage", async () => {
    for (let n = 1; n < 20; n++) await call("DELETE", `sys/raw/${shop}/s${n}`);
    await refuses(judge(), "F23", /a mount had 2[01] KV secrets, and now has [01] /);
  });

  it("stops the comparison if a mount vanishes at the second start, as mounts can with OpenBao 2.6", async () => {
    const { storage } = (await listMounts(server.bao, keys.token)).find(({ path }) => path === "archive/")!;
    await call("DELETE", `sys/raw/${storage.replace("logical", "core/mounts")}`);
    await startOnRaft();
    await refuses(judge(), "F23", /a mount is missing/);
  });
});
