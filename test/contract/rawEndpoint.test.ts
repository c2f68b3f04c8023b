// Tests what a token with the documented policy can do at the raw endpoint of a test server, with the real OpenBao.
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { textAt, textsAt } from "../../components/cluster/fields.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { joinMountTables, repairMountTables } from "../../components/openbao/mountTables.ts";
import { listNamespaces } from "../../components/openbao/namespaces.ts";
import { encodePath } from "../../components/openbao/openBaoClient.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { listMounts } from "../../components/openbao/passiveEngines.ts";
import { cleanFolders } from "../../components/openbao/storageEntries/cleanNames.ts";
import { readableKeys } from "../../components/openbao/storageEntries/entryNames.ts";
import { openEntries } from "../../components/openbao/storageEntries/openEntries.ts";
import { until } from "../../components/run/until.ts";
import { needs } from "../support/needs.ts";
import { ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { ApiClient } from "./fileOrRaft/apiClient.ts";

const RAW = "\nraw_storage_endpoint = true\n";
const POLICY = readFileSync(join(PROJECT_ROOT, "docs/openbao-policy.hcl"), "utf8");
/** The rules of release 1.4.0 that matter here. */
const OLDER_POLICY = `
path "*" { capabilities = ["read", "list", "sudo"] }
path "sys/raw/*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }`;
const MOUNT_TABLE = /^(?:namespaces\/[^/]+\/)?core\/(?:local-)?(?:mounts|auth)(?:\/[^/]+)?$/;

for (const [storage, config] of Object.entries({ Raft: PLAIN, "file storage": FILE_STORAGE })) {
  const { describe } = config === FILE_STORAGE ? needsFileStorage() : needs();
  describe(`the raw endpoint of a test server on ${storage}`, () => {
    let server: RealBao;
    let keys: Keys;
    let api: ApiClient;
    let documented: string;
    let older: string;

    async function tokenWith(name: string, policy: string): Promise<string> {
      await api.write(`sys/policies/acl/${name}`, { policy });
      const settings = { policies: [name], no_default_policy: true };
      return textAt(await api.write("auth/token/create-orphan", settings), "auth", "client_token")!;
    }

    before(async () => {
      await ensureBao();
      server = new RealBao(tempFolder("raw-endpoint"));
      await server.start(config + RAW);
      keys = await initialised(server);
      api = new ApiClient(server.address, keys.token);
      await api.write("sys/namespaces/team");
      for (const namespace of ["", "team/"]) {
        for (const type of ["transit", "pki"]) await api.write(`${namespace}sys/mounts/${type}`, { type });
        await api.write(`${namespace}sys/mounts/near`, { type: "kv", local: true });
        await api.write(`${namespace}sys/auth/near`, { type: "userpass", local: true });
        await api.write(`${namespace}transit/keys/shop`);
        await api.write(`${namespace}pki/root/generate/internal`, { common_name: "ca", key_type: "ec" });
      }
      documented = await tokenWith("documented", POLICY);
      older = await tokenWith("older", OLDER_POLICY);
    });
    after(() => server.stop());

    function send(token: string, method: string, key: string, call: object = {}) {
      return server.bao.request(method, `/v1/sys/raw/${encodePath(key)}`, { token, ...call });
    }

    async function keysBelow(folder: string): Promise<string[]> {
      const names = textsAt((await send(documented, "LIST", folder)).body, "data", "keys");
      const below = (name: string) =>
        name.endsWith("/") ? keysBelow(folder + name) : Promise.resolve([folder + name]);
      return (await Promise.all(names.map(below))).flat();
    }

    async function keysOtherThanMountTables(): Promise<string[]> {
      const all = (await keysBelow("")).filter((key) => !MOUNT_TABLE.test(key));
      const names = all.map(readableKeys(await listMounts(server.bao, keys.token))).join("\n");
      for (const expected of ["core/shamir-kek", "core/root-key", "core/keyring", "sys/policy/documented"])
        assert.match(names, new RegExp(`^${expected}$`, "m"));
      for (const expected of ["transit/policy/shop", "pki/config/key/"])
        for (const namespace of ["", "team/"])
          assert.match(names, new RegExp(`^${namespace}${expected}`, "m"));
      return all;
    }

    it("lets the documented token read no entry but the mount tables, and so no key", async () => {
      for (const key of await keysOtherThanMountTables())
        assert.equal((await send(documented, "GET", key)).status, 403, key);
    });

    it("is not offered in a child namespace, where the policy has no rule for it", async () => {
      const { status } = await send(documented, "GET", "core/shamir-kek", { namespace: "team/" });
      assert.ok([400, 403, 404].includes(status), `The status is ${status}.`);
    });

    it("lets the documented token change or delete no entry but the mount tables", async () => {
      for (const key of [...(await keysOtherThanMountTables()), "sys/policy/new"]) {
        assert.equal((await send(documented, "DELETE", key)).status, 403, key);
        for (const body of [{}, { value: "a" }, { compression_type: "" }, { compression_type: "gzip" }]) {
          // OpenBao looks for the entry before it asks the policy, and that fails for one outside the barrier.
          const { status } = await send(documented, "PUT", key, { body });
          assert.ok(status === 403 || (status === 500 && key.startsWith("core/")), `${key}: ${status}`);
        }
      }
    });

    it("gives the unseal key to a root token and to a token with the older policy, as the threat model says", async () => {
      for (const token of [keys.token, older]) {
        // Some random keys begin with the byte that marks a compressed entry.
        const path = "/v1/sys/raw/core/shamir-kek?encoding=base64&compressed=false";
        const reply = await server.bao.request("GET", path, { token });
        assert.ok(textAt(reply.body, "data", "value") === keys.key);
      }
    });

    it("lets each of these tokens open the entries and rewrite the mount tables", async () => {
      for (const token of [documented, older, keys.token]) {
        const { opened, unopened } = await openEntries(server.bao, token, { isLeftOut: () => false });
        assert.deepEqual([opened > 20, unopened], [true, []]);
        if (config !== PLAIN) continue;
        await repairMountTables(server.bao, token);
        await joinMountTables(server.bao, token);
        const joined = textAt((await send(token, "GET", "core/local-auth")).body, "data", "value");
        assert.match(joined ?? "", /"path":"near\/"/);
      }
    });

    if (config === FILE_STORAGE)
      it("reports no entry that a deleted namespace has left behind", async () => {
        const folder = join(server.data, (await listNamespaces(server.bao, keys.token))[1]!.storage);
        const saved = tempFolder("deleted-namespace");
        cpSync(folder, saved, { recursive: true });
        await api.send("DELETE", "sys/namespaces/team");
        await until("the deletion of the namespace", 30, async () =>
          (await listNamespaces(server.bao, keys.token)).length === 1
            ? { value: true }
            : { seen: "it is listed" },
        );
        await server.stop();
        cpSync(saved, folder, { recursive: true });
        await server.start(config + RAW);
        await unseal(server.bao, keys.key);
        await server.active();
        const isLeftOut = cleanFolders(await listMounts(server.bao, documented));
        assert.deepEqual((await openEntries(server.bao, documented, { isLeftOut })).unopened, []);
      });
  });
}
