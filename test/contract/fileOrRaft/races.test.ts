// The differences of docs/raft-differences.md that depend on timing, or take minutes. Each test prints what it has
// counted. The variable BAO selects another OpenBao.
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { textAt } from "../../../components/cluster/fields.ts";
import { afterTests } from "../../support/cleanUp.ts";
import { needsFileStorage } from "../../support/realServer/baoBinary.ts";
import { FakePostgres } from "../fakePostgres.ts";
import { atOnce, inTurn, NO_ANSWER, secretOf, waitFor, type ApiClient } from "./apiClient.ts";
import { Installation } from "./installation.ts";
import { canDecrypt, encrypt, rotateTwice } from "./transitKeys.ts";

const { describe } = needsFileStorage();

/** Runs `fails` in batches of ten until it has returned true, or the limit is reached. Returns how often it did. */
async function countFailures(
  what: string,
  limit: number,
  fails: (attempt: number) => Promise<boolean>,
): Promise<number> {
  let [attempts, failures] = [0, 0];
  while (attempts < limit && (failures === 0 || attempts % 10 !== 0)) if (await fails(attempts++)) failures++;
  console.log(`      ${what}: ${failures} of ${attempts} attempts failed`);
  return failures;
}

async function mountDatabase(api: ApiClient, mount: string): Promise<FakePostgres> {
  const database = new FakePostgres();
  afterTests(() => database.stop());
  await api.mount(mount, "database");
  await api.write(`${mount}/config/shop`, {
    plugin_name: "postgresql-database-plugin",
    connection_url: (await database.start()).replace("bao:bao", "{{username}}:{{password}}"),
    username: "bao",
    password: "bao",
    allowed_roles: "app",
  });
  return database;
}

describe("concurrent and abandoned requests on file storage and on Raft, with the real OpenBao", function () {
  this.timeout(900_000);
  const file = new Installation();
  const raft = new Installation();
  const uncached = new Installation();
  const all = [file, raft, uncached];

  /** Asserts that an attempt never fails on file storage, and sometimes on Raft, with and without the cache. */
  async function assertFailsOnlyOnRaft(
    fails: (one: Installation, attempt: number) => Promise<boolean>,
  ): Promise<void> {
    assert.equal(await countFailures("file", 10, (attempt) => fails(file, attempt)), 0);
    for (const [name, one] of Object.entries({ raft, uncached }))
      assert.ok((await countFailures(name, 200, (attempt) => fails(one, attempt))) > 0);
  }

  before(async () => {
    await Promise.all(all.map((one) => one.install()));
    await Promise.all([raft.migrate(), uncached.migrate({ disablesCache: true })]);
  });
  beforeEach(() => Promise.all(all.map((one) => one.findLeader())));
  after(() => Promise.all(all.map((one) => one.stop())));

  it("concurrent rotations lose a transit key's version only on Raft, and only on a mount that caches", async () => {
    const countLost = async (one: Installation, mount: string, config = {}): Promise<number> => {
      await one.api.mount(mount, "transit", config);
      const encrypted = await inTurn(50, async (index) => {
        await one.api.write(`${mount}/keys/${index}`);
        await rotateTwice(one.api, mount, String(index));
        return encrypt(one.api, mount, String(index));
      });
      await one.changeLeader();
      return countFailures(
        mount,
        encrypted.length,
        async (index) => !(await canDecrypt(one.api, encrypted[index]!)),
      );
    };
    assert.equal(await countLost(file, "file"), 0);
    assert.ok((await countLost(raft, "raft")) > 0);
    assert.equal(await countLost(raft, "force-no-cache", { force_no_cache: true }), 0);
    assert.equal(await countLost(uncached, "uncached"), 0);
  });

  it("concurrent rotations of a static role can store a wrong password, only on Raft, and one more rotation corrects it", async () => {
    await assertFailsOnlyOnRaft(async ({ api }, attempt) => {
      const mount = `static-${attempt}`;
      const database = await mountDatabase(api, mount);
      await api.write(`${mount}/static-roles/app`, {
        db_name: "shop",
        username: "app",
        rotation_period: "24h",
      });
      const isWrong = async (): Promise<boolean> =>
        textAt(await api.read(`${mount}/static-creds/app`), "data", "password") !==
        database.passwords.get("app");
      // A slow database makes the two requests overlap, and makes them reach the storage in the database's order.
      database.beforeCommitReply = () => delay(300);
      await atOnce(2, () => api.send("POST", `${mount}/rotate-role/app`));
      const wasWrong = await isWrong();
      await api.write(`${mount}/rotate-role/app`);
      assert.equal(await isWrong(), false);
      return wasWrong;
    });
  });

  it("after an abandoned rotate-root, only file storage recovers, and Raft needs the password to be set again", async () => {
    const abandonRotation = async ({ api }: Installation): Promise<FakePostgres> => {
      const database = await mountDatabase(api, "root");
      const client = new AbortController();
      database.beforeCommitReply = () => new Promise(() => client.abort());
      assert.equal(
        await api.with({ signal: client.signal }).status("POST", "root/rotate-root/shop"),
        NO_ANSWER,
      );
      database.beforeCommitReply = () => Promise.resolve();
      assert.notEqual(database.passwords.get("bao"), "bao");
      return database;
    };
    const canConnect = async ({ api }: Installation): Promise<boolean> =>
      (await api.status("POST", "root/config/shop", {})) < 300;
    const [onRaft, onFile] = [await abandonRotation(raft), await abandonRotation(file)];
    // Once a minute, OpenBao undoes the unfinished rotations that are older than a minute.
    const recovery = (database: FakePostgres, seconds: number): Promise<void> =>
      waitFor("the former password", () => database.passwords.get("bao") === "bao", seconds);
    await Promise.all([recovery(onFile, 300), assert.rejects(recovery(onRaft, 135), { reason: "Timeout" })]);
    assert.deepEqual([await canConnect(file), await canConnect(raft)], [true, false]);
    onRaft.passwords.set("bao", "reset");
    await raft.api.write("root/config/shop", { password: "reset" });
    assert.equal(await canConnect(raft), true);
  });

  it("a JWT config that is written during logins may not take effect, only on Raft, until it is written a second time", async () => {
    const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({
      type: "spki",
      format: "pem",
    });
    const setIssuer = async (api: ApiClient, issuer: string): Promise<boolean> => {
      await api.write("auth/jwt/config", { jwt_validation_pubkeys: [key], bound_issuer: issuer });
      return textAt(await api.read("auth/jwt/config"), "data", "bound_issuer") === issuer;
    };
    for (const { api } of all) {
      await api.write("sys/auth/jwt", { type: "jwt" });
      await setIssuer(api, "first");
    }
    await assertFailsOnlyOnRaft(async ({ api }, attempt) => {
      // A login loads the config before it looks at the role or the token.
      const logins = atOnce(4, () =>
        inTurn(15, () => api.send("POST", "auth/jwt/login", { role: "app", jwt: "none" })),
      );
      const hasApplied = await setIssuer(api, `issuer-${attempt}`);
      assert.ok(await setIssuer(api, `issuer-${attempt}`));
      await logins;
      return !hasApplied;
    });
  });

  it("concurrent AppRole logins can fail, only on Raft, if their secret ID has a limited number of uses", async () => {
    const someLoginFails = async (api: ApiClient, uses: number): Promise<boolean> => {
      await api.write("auth/approle/role/app", { role_id: "app", secret_id_num_uses: uses });
      const id = textAt(await api.write("auth/approle/role/app/secret-id"), "data", "secret_id");
      const statuses = await atOnce(10, () =>
        api.status("POST", "auth/approle/login", { role_id: "app", secret_id: id }),
      );
      return statuses.some((status) => status !== 200);
    };
    for (const { api } of all) await api.write("sys/auth/approle", { type: "approle" });
    await assertFailsOnlyOnRaft(({ api }) => someLoginFails(api, 100));
    assert.equal(await countFailures("raft, unlimited uses", 10, () => someLoginFails(raft.api, 0)), 0);
  });

  it("a write right after KV v2 is enabled can fail on Raft, unless the client waits until the mount's config is readable", async () => {
    const writeFails = async (api: ApiClient, mount: string, waits: boolean): Promise<boolean> => {
      await api.write(`sys/mounts/${mount}`, { type: "kv-v2" });
      if (waits) await api.waitUntilReadable(`${mount}/config`);
      return (await api.status("POST", `${mount}/data/first`, secretOf())) !== 200;
    };
    // This can also happen on file storage, so that count is only printed.
    await countFailures("file", 20, (attempt) => writeFails(file.api, `new-${attempt}`, false));
    assert.ok(
      (await countFailures("raft", 200, (attempt) => writeFails(raft.api, `new-${attempt}`, false))) > 0,
    );
    assert.equal(
      await countFailures("raft, with the wait", 20, (attempt) =>
        writeFails(raft.api, `ready-${attempt}`, true),
      ),
      0,
    );
  });

  it("overwriting one secret many times grows the volume on Raft, whose log keeps the old values, but not on file storage", async () => {
    const measureGrowth = async (name: string, one: Installation): Promise<number> => {
      const megabytes = (): number => one.fileSizes().reduce((sum, bytes) => sum + bytes) / 1e6;
      await one.api.mount("log", "kv-v2");
      const [size, start] = [megabytes(), Date.now()];
      await inTurn(200, () => one.api.write("log/data/small", secretOf()));
      console.log(`      ${name}: ${(Date.now() - start) / 200} ms for a small write`);
      await inTurn(400, () => one.api.write("log/data/large", secretOf(100_000)));
      const growth = megabytes() - size;
      console.log(`      ${name}: ${growth.toFixed(0)} MB more after 400 writes of 100 kB to one secret`);
      return growth;
    };
    assert.ok((await measureGrowth("file", file)) < 5);
    assert.ok((await measureGrowth("raft", raft)) > 20);
  });

  it("200 clients of one secret block other mounts on Raft despite a rate limit quota, until the leader is replaced", async () => {
    const blocksOtherMount = async ({ api }: Installation): Promise<boolean> => {
      await atOnce(200, (index) => {
        // A quota counts for each client address, and each pod has its own.
        const client = api.with({ localAddress: `127.0.0.${index + 1}` }).within(15);
        return inTurn(5, (turn) =>
          (index + turn) % 10 === 0
            ? client.send("POST", "busy/data/one", secretOf())
            : client.send("GET", "busy/data/one"),
        );
      });
      return (await api.within(30).status("GET", "quiet/data/one")) === NO_ANSWER;
    };
    for (const { api } of [file, raft]) {
      for (const mount of ["busy", "quiet"]) {
        await api.mount(mount, "kv-v2");
        await api.write(`${mount}/data/one`, secretOf());
      }
      await api.write("sys/quotas/rate-limit/busy", { path: "busy/", rate: 10 });
    }
    assert.equal(await blocksOtherMount(file), false);
    await waitFor("the deadlock", () => blocksOtherMount(raft), 300);
    await raft.api.read("sys/health");
    await raft.leader.stop();
    await raft.findLeader();
    for (const mount of ["busy", "quiet"]) await raft.api.waitUntilReadable(`${mount}/data/one`);
  });
});
