import assert from "node:assert/strict";
import { compareInventory } from "../../components/openbao/inventory/compareInventory.ts";
import { takeInventory } from "../../components/openbao/inventory/inventory.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { SOURCE_STORAGE, initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";

const hmacKey = Buffer.alloc(32, 1);
const SSH_CA = { generate_signing_key: true, key_type: "ed25519" };

describe("the irreplaceable items whose loss stops a migration, in a child namespace of the real OpenBao (F23),", () => {
  let server: RealBao;
  let keys: Keys;

  async function call(method: string, path: string, body?: object, namespace = "team") {
    const reply = await server.bao.request(method, `/v1/${path}`, { token: keys.token, namespace, body });
    assert.ok(reply.status < 300, `${method} ${path}: ${JSON.stringify(reply.body)}`);
  }

  /**
   * Returns the reasons for which this change stops a run. Also asserts that the run may continue once the
   * user accepts their ids.
   */
  async function stopsFor(change: () => Promise<unknown>) {
    const before = await takeInventory(server.bao, keys.token, { hmacKey });
    await change();
    const after = await takeInventory(server.bao, keys.token, { hmacKey, before });
    const compare = (accepted: string[]) =>
      compareInventory(before, after, { volatile: [], inUse: true, accepted });
    const { lost } = compare([]);
    assert.notEqual(compare(lost.map(({ cause }) => cause!)).verdict, "failed");
    return [...new Set(lost.map(({ why }) => why))];
  }

  const deleting = (...paths: string[]) =>
    stopsFor(async () => {
      for (const path of paths) await call("DELETE", path);
    });

  before(async () => {
    await ensureBao();
    server = new RealBao(tempFolder("irreplaceable"));
    await server.start(SOURCE_STORAGE);
    keys = await initialised(server);
    await call("POST", "sys/namespaces/team", {}, "");
    for (const type of ["pki", "ssh", "kv"]) await call("POST", `sys/mounts/key/${type}`, { type });
    const names = { common_name: "root", issuer_name: "root", key_name: "root" };
    await call("POST", "key/pki/root/generate/internal", { ...names, key_type: "ec" });
    await call("POST", "key/ssh/config/ca", SSH_CA);
    await call("POST", "key/ssh/issuers/import/second", SSH_CA);
  });
  after(() => server.stop());

  it("do not include roles and KV secrets whose paths only resemble those of issuers and keys", async () => {
    const paths = ["key/pki/roles/issuer", "key/kv/issuer/a", "key/kv/key/a", "key/kv/config/ca"];
    for (const path of paths) await call("POST", path, { ttl: "1h" });
    assert.deepEqual(await deleting(...paths), []);
  });

  it("include a PKI issuer and its key", async () => {
    assert.deepEqual(await deleting("key/pki/issuer/root"), ["a PKI issuer or an SSH CA is missing"]);
    assert.deepEqual(await deleting("key/pki/key/root"), ["a PKI key is missing"]);
  });

  it("include an SSH CA that is not the default", async () =>
    assert.deepEqual(await deleting("key/ssh/issuer/second"), ["a PKI issuer or an SSH CA is missing"]));

  it("include an SSH CA that was replaced by a new one", async () => {
    const replace = () =>
      call("DELETE", "key/ssh/config/ca").then(() => call("POST", "key/ssh/config/ca", SSH_CA));
    assert.deepEqual(await stopsFor(replace), ["a PKI issuer or an SSH CA is missing"]);
  });

  it("include the default SSH CA, which is the only SSH CA in an inventory of an earlier release", async () =>
    assert.ok((await deleting("key/ssh/config/ca")).includes("an SSH CA is missing")));

  it("include the identity groups if all are gone, however many entities remain, but not a single deleted group", async () => {
    const [first = "", ...others] = [0, 1, 2, 3, 4, 5].map((n) => `identity/group/name/g${n}`);
    for (const group of [first, ...others]) await call("POST", group, {});
    for (let n = 0; n < 10; n++) await call("POST", `identity/entity/name/e${n}`, {});
    assert.deepEqual(await deleting(first), []);
    assert.deepEqual(await deleting(...others), ["a mount had 5 groups, and now has 0"]);
  });
});
