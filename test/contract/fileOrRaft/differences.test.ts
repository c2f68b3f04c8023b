// The differences of docs/raft-differences.md that do not depend on timing. The variable BAO selects another OpenBao.
// Version 2.7 has no file storage, so its source server is one Raft node.
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { booleanAt, textAt, textsAt } from "../../../components/cluster/fields.ts";
import { DEFAULT_MAX_ENTRY_BYTES, entryLimit } from "../../../components/run/entrySize.ts";
import { HAS_FILE_STORAGE, isBaoSince } from "../../support/realServer/baoBinary.ts";
import { atOnce, NO_ANSWER, secretOf, waitFor, type ApiClient } from "./apiClient.ts";
import { Installation } from "./installation.ts";
import {
  canDecrypt,
  encrypt,
  encryptAfterBadRequest,
  encryptAfterLostRotation,
  PLAINTEXT,
  type Encrypted,
} from "./transitKeys.ts";

const SETTINGS = {
  top: 'audit "file" "log" {\n options {\n file_path = "audit.log"\n }\n}',
  listener: 'max_request_json_strings = 10000\n x_forwarded_for_client_cert_header = "X-Certificate"',
};
const LARGEST_BYTES = 600_000;
/** OpenBao 2.7 stores the transit key that a malformed request creates. */
const LOSES_NEW_KEYS = !isBaoSince("2.7");
/** Since 2.6.6 and 2.7.3, the leader applies the settings of the listener to a forwarded request. */
const FORWARDS_SETTINGS = isBaoSince("2.7.3") || (isBaoSince("2.6.6") && !isBaoSince("2.7"));

/** Encrypts with a key that is only in memory, or with such a version of a key if OpenBao loses no new keys. */
const encryptOnlyInMemory = LOSES_NEW_KEYS ? encryptAfterBadRequest : encryptAfterLostRotation;

async function fillSource(api: ApiClient): Promise<void> {
  await api.mount("transit", "transit");
  await api.mount("uncached", "transit", { force_no_cache: true });
  for (const mount of ["kv", "unused", "emptied"]) await api.mount(mount, "kv-v2");
  await api.write("kv/data/small", secretOf());
  await api.write("kv/data/large", secretOf(LARGEST_BYTES));
  await writeAndDelete(api, "emptied");
}

async function writeAndDelete(api: ApiClient, mount: string): Promise<void> {
  await api.write(`${mount}/data/first`, secretOf());
  assert.equal(await api.status("DELETE", `${mount}/metadata/first`), 204);
}

describe("the same requests on file storage and on Raft, with the real OpenBao", function () {
  this.timeout(600_000);
  const source = new Installation(SETTINGS);
  const raft = new Installation(SETTINGS);
  /** An installation on Raft with `disable_cache`, and with a `max_entry_size` that fits its content. */
  const cured = new Installation(SETTINGS);
  let curedLimit: number;

  async function compare<T>(ask: (one: Installation) => Promise<T>): Promise<Record<string, T>> {
    const answers = await Promise.all([ask(source), ask(raft), ask(cured)]);
    return { source: answers[0], raft: answers[1], cured: answers[2] };
  }

  before(async () => {
    await compare((one) => one.install().then(() => fillSource(one.api)));
    const limit = entryLimit(HAS_FILE_STORAGE ? Math.max(...cured.fileSizes()) : 2 * LARGEST_BYTES);
    curedLimit = limit.maxEntrySize ?? DEFAULT_MAX_ENTRY_BYTES;
    await Promise.all([raft.migrate(), cured.migrate({ disablesCache: true, ...limit })]);
  });
  beforeEach(() => compare((one) => one.findLeader()));
  after(() => compare((one) => one.stop()));

  it("before 2.7, Raft loses a transit key that a malformed request has created, unless the mount does not cache", async () => {
    const kept = await compare(async (one) => {
      const cached = await encryptAfterBadRequest(one.api, "transit", "new");
      const uncached = await encryptAfterBadRequest(one.api, "uncached", "new");
      await one.changeLeader();
      return [await canDecrypt(one.api, cached), await canDecrypt(one.api, uncached)];
    });
    assert.deepEqual(kept, { source: [true, true], raft: [!LOSES_NEW_KEYS, true], cured: [true, true] });
  });

  it("no request turns off the cache of an existing transit mount, and resizing the cache destroys a key that is only in memory", async () => {
    const { api } = raft;
    await api.mount("tuned", "transit");
    await api.write("sys/mounts/tuned/tune", { force_no_cache: true });
    const mounts = await api.read("sys/mounts");
    const flags = ["tuned/", "uncached/"].map((one) =>
      booleanAt(mounts, "data", one, "config", "force_no_cache"),
    );
    assert.deepEqual(flags, [false, true]);
    assert.equal(await api.status("POST", "tuned/cache-config", { size: 1 }), 400);
    const encrypted = await encryptOnlyInMemory(api, "tuned", "new");
    await api.write("tuned/cache-config", { size: 0 });
    assert.equal(await canDecrypt(api, encrypted), false);
    assert.equal(await api.status("GET", "tuned/cache-config"), 200);
    assert.match(JSON.stringify(await cured.api.send("GET", "transit/cache-config")), /caching is disabled/);
  });

  it("a transit key that is only in memory can be read but is not listed, and disable_upsert prevents such keys", async () => {
    const { api } = raft;
    await api.mount("listed", "transit");
    await encrypt(api, "listed", "stored");
    await encryptAfterBadRequest(api, "listed", "unstored");
    await api.read("listed/keys/unstored");
    assert.deepEqual(
      textsAt(await api.read("listed/keys?list=true"), "data", "keys"),
      LOSES_NEW_KEYS ? ["stored"] : ["stored", "unstored"],
    );
    await api.write("listed/config/keys", { disable_upsert: true });
    await api.send("POST", "listed/encrypt/another", { plaintext: "%" });
    assert.equal(await api.status("GET", "listed/keys/another"), 404);
  });

  describe("the rescue of a transit key, and of a key version, that exist only in the leader's memory", () => {
    const REMEDIES = ["rotate", "soft-delete-restore"];
    const encrypted = new Map<string, Encrypted[]>();
    const decryptAll = (remedy: string): Promise<boolean[]> =>
      Promise.all(encrypted.get(remedy)!.map((one) => canDecrypt(raft.api, one)));

    before(async () => {
      for (const remedy of ["none", ...REMEDIES])
        encrypted.set(remedy, [
          await encryptOnlyInMemory(raft.api, "transit", `key-${remedy}`),
          await encryptAfterLostRotation(raft.api, "transit", `version-${remedy}`),
        ]);
      for (const remedy of REMEDIES)
        for (const { key } of encrypted.get(remedy)!) await raft.api.write(`transit/keys/${key}/${remedy}`);
      await raft.changeLeader();
    });

    it("is needed, because a change of leader otherwise loses both", async () =>
      assert.deepEqual(await decryptAll("none"), [false, false]));

    for (const remedy of REMEDIES)
      it(`works if ${remedy} is called before the change of leader`, async () =>
        assert.deepEqual(await decryptAll(remedy), [true, true]));

    it("leaves the version out of the key's archive, so only a rewrapped ciphertext survives a change of min_decryption_version", async () => {
      const { api } = raft;
      for (const old of encrypted.get("rotate")!) {
        const reply = await api.write(`transit/rewrap/${old.key}`, { ciphertext: old.ciphertext });
        const ciphertext = textAt(reply, "data", "ciphertext")!;
        for (const version of [/:v(\d+):/.exec(ciphertext)![1], 1])
          await api.write(`transit/keys/${old.key}/config`, { min_decryption_version: version });
        assert.deepEqual(
          [await canDecrypt(api, old), await canDecrypt(api, { ...old, ciphertext })],
          [false, true],
        );
      }
    });
  });

  it("Raft loses the secrets of a KV v2 mount whose very first write has failed", async () => {
    const mounts = ["unused", "emptied", "prepared"];
    const lost = await compare(async (one) => {
      await one.api.mount("prepared", "kv-v2");
      await writeAndDelete(one.api, "prepared");
      for (const mount of mounts) {
        await one.api.send(
          "POST",
          `${mount}/data/huge`,
          secretOf(one === cured ? curedLimit : DEFAULT_MAX_ENTRY_BYTES),
        );
        await one.api.write(`${mount}/data/small`, secretOf());
      }
      await one.changeLeader();
      for (const mount of mounts) await one.api.waitUntilReadable(`${mount}/config`);
      const statuses = await Promise.all(mounts.map((mount) => one.api.status("GET", `${mount}/data/small`)));
      return mounts.filter((_, index) => statuses[index] !== 200);
    });
    assert.deepEqual(lost, {
      source: HAS_FILE_STORAGE ? [] : ["unused"],
      raft: ["unused"],
      cured: ["unused"],
    });
  });

  it("Raft refuses an entry above 1 MiB by default, and the program's max_entry_size lets the largest entry double", async () => {
    const statuses = await compare(({ api }) =>
      api.status("POST", "kv/data/large", secretOf(2 * LARGEST_BYTES)),
    );
    assert.deepEqual(statuses, { source: HAS_FILE_STORAGE ? 200 : 500, raft: 500, cured: 200 });
  });

  it("requests that wait for an unresponsive database block KV v2, and before 2.7 also transit, on Raft, while sys/health still answers 200", async () => {
    const useOtherMounts = (api: ApiClient): Promise<number[]> =>
      Promise.all([
        api.status("GET", "kv/data/small"),
        api.status("POST", "transit/encrypt/busy", PLAINTEXT),
      ]);
    for (const { api } of [source, raft]) await encrypt(api, "transit", "busy");
    if (HAS_FILE_STORAGE)
      await withSilentDatabase(source.api, async () =>
        assert.deepEqual(await useOtherMounts(source.api), [200, 200]),
      );
    // Since 2.7, an encryption with an existing key needs no transaction.
    const blocked = [NO_ANSWER, isBaoSince("2.7") ? 200 : NO_ANSWER];
    await withSilentDatabase(raft.api, async () => {
      await waitFor("the requests to hang", async () =>
        isDeepStrictEqual(await useOtherMounts(raft.api.within(3)), blocked),
      );
      await raft.api.read("sys/health");
    });
    assert.deepEqual(await useOtherMounts(raft.api), [200, 200]);
  });

  it("a standby answers sys/health with 429, unless the request has standbyok", async () => {
    const standby = raft.clientOf(raft.standbys[0]!);
    assert.equal(await source.api.status("GET", "sys/health"), 200);
    assert.equal(await standby.status("GET", "sys/health"), 429);
    assert.equal(await standby.status("GET", "sys/health?standbyok=true"), 200);
  });

  it("a standby leaves out the CORS headers of the paths that it answers itself", async () => {
    const origin = "https://portal.example";
    for (const { api } of [source, raft]) await api.write("sys/config/cors", { allowed_origins: origin });
    for (const path of ["sys/seal-status", "sys/health", "sys/leader"]) {
      const allowed = [source.api, raft.clientOf(raft.leader), raft.clientOf(raft.standbys[0]!)].map(
        async (api) =>
          (await api.with({ headers: { origin } }).send("GET", path)).headers?.[
            "access-control-allow-origin"
          ],
      );
      assert.deepEqual(await Promise.all(allowed), [origin, origin, undefined], path);
    }
  });

  it("only the leader writes the audit entry of a request to a standby", async () => {
    await raft.clientOf(raft.standbys[0]!).write("kv/data/audited", secretOf());
    const writers = raft.servers.filter(({ folder }) => {
      const log = join(folder, "audit.log");
      return existsSync(log) && readFileSync(log, "utf8").includes("kv/data/audited");
    });
    assert.deepEqual(
      writers.map(({ nodeId }) => nodeId),
      [raft.leader.nodeId],
    );
  });

  it("a request that a standby forwards ignores the listener's max_request_json_strings from 2.5 on, until 2.6.6 and 2.7.3", async () => {
    const batch = { batch_input: Array.from({ length: 1100 }, () => PLAINTEXT) };
    for (const { api } of [source, raft]) await api.write("transit/encrypt/batch", batch);
    const forwarded = await raft.clientOf(raft.standbys[0]!).send("POST", "transit/encrypt/batch", batch);
    assert.equal(
      forwarded.status === 200,
      FORWARDS_SETTINGS || !isBaoSince("2.5"),
      textsAt(forwarded.body, "errors").join(),
    );
  });

  it("a request that a standby forwards loses the client certificate's header until 2.6.6 and 2.7.3, and version 2.4 does not read it at all", async () => {
    const logIn = async ({ api }: Installation, clients: ApiClient[]): Promise<boolean[]> => {
      await api.mount("pki", "pki");
      const issued = await api.write("pki/root/generate/internal", { common_name: "app", key_type: "ec" });
      const certificate = textAt(issued, "data", "certificate")!;
      await api.write("sys/auth/cert", { type: "cert" });
      await api.write("auth/cert/certs/app", { certificate });
      const headers = { "x-certificate": new X509Certificate(certificate).raw.toString("base64") };
      return Promise.all(
        clients.map(async (one) => (await one.with({ headers }).status("POST", "auth/cert/login")) === 200),
      );
    };
    const readsHeader = isBaoSince("2.5");
    assert.deepEqual(await logIn(source, [source.api]), [readsHeader]);
    assert.deepEqual(await logIn(raft, [raft.api, raft.clientOf(raft.standbys[0]!)]), [
      readsHeader,
      FORWARDS_SETTINGS,
    ]);
  });

  it("the OIDC issuer changes with the leader on Raft, unless it is configured", async () => {
    await cured.api.write("identity/oidc/config", { issuer: "https://openbao.example" });
    const isStable = await compare(async (one) => {
      const readIssuer = async (): Promise<string | undefined> =>
        textAt(await one.api.read("identity/oidc/.well-known/openid-configuration"), "issuer");
      const former = await readIssuer();
      await one.changeLeader();
      return former === (await readIssuer());
    });
    assert.deepEqual(isStable, { source: true, raft: false, cured: true });
  });

  describe("requests that leave a server unusable, and therefore come last", () => {
    it("with disable_cache, a byok-export hangs and blocks its key if the two keys' names share one of the 256 locks", async () => {
      const path = "transit/byok-export/wrap/key-652";
      for (const { api } of [raft, cured]) {
        await api.write("transit/keys/wrap", { type: "rsa-2048" });
        for (const key of ["other", "key-652"]) await api.write(`transit/keys/${key}`, { exportable: true });
        await api.read("transit/byok-export/wrap/other");
      }
      await raft.api.read(path);
      const hangs = async (what: string): Promise<boolean> =>
        (await cured.api.within(2).status("GET", what)) === NO_ANSWER;
      await waitFor(
        "the export and its key to hang",
        async () => (await hangs(path)) && hangs("transit/keys/wrap"),
      );
    });

    it("sys/seal cannot seal all three Raft servers, but stopping them does, and loses no write", async () => {
      await source.api.write("sys/seal");
      assert.equal(await source.api.status("GET", "kv/data/small"), 503);

      assert.equal(await raft.clientOf(raft.standbys[0]!).status("POST", "sys/seal"), 500);
      const others = raft.standbys;
      await raft.api.write("sys/seal");
      await raft.findLeader(others);
      await raft.api.waitUntilReadable("kv/config");
      await raft.api.write("kv/data/last", secretOf());

      await raft.stop();
      await raft.revive(raft.servers);
      await raft.api.waitUntilReadable("kv/data/last");
    });
  });
});

/** Runs `observe` while 70 requests wait for a database that accepts connections and never answers. */
async function withSilentDatabase(api: ApiClient, observe: () => Promise<void>): Promise<void> {
  const sockets: Socket[] = [];
  const database = createServer((socket) => sockets.push(socket.on("error", () => undefined)));
  await once(database.listen(0, "127.0.0.1"), "listening");
  await api.mount("database", "database");
  await api.write("database/config/shop", {
    plugin_name: "postgresql-database-plugin",
    connection_url: `postgresql://bao:bao@127.0.0.1:${(database.address() as AddressInfo).port}/shop?sslmode=disable`,
    allowed_roles: "app",
    verify_connection: false,
  });
  await api.write("database/roles/app", { db_name: "shop", creation_statements: "SELECT 1" });
  const requests = atOnce(70, () => api.send("GET", "database/creds/app"));
  try {
    await waitFor("a connection to the database", () => sockets.length > 0);
    await observe();
  } finally {
    database.close();
    for (const socket of sockets) socket.destroy();
    await requests;
  }
}
