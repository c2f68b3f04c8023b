// What the program does about data that a Raft leader has only in its memory. The variable BAO selects another OpenBao.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { textAt } from "../../../components/cluster/fields.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { listAffectedMounts } from "../../../components/openbao/differences/affectedMounts.ts";
import { findUnsaltedMounts, writeFirstSecret } from "../../../components/openbao/differences/kvSalt.ts";
import { findCachingMounts, storeListedKeys } from "../../../components/openbao/differences/unstoredKeys.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../../components/run/entrySize.ts";
import { secretOf } from "./apiClient.ts";
import { Installation } from "./installation.ts";
import { canDecrypt, encryptAfterLostRotation } from "./transitKeys.ts";

const SECONDS = 60;
const ON_SOURCE = ["described/", "fresh/", "guarded/"];
const UNUSED = [...ON_SOURCE, "team/nested/kv/"];

describe("the protection of what a Raft leader has only in memory, with the real OpenBao (F118)", function () {
  this.timeout(600_000);
  const one = new Installation();
  /** A token with the documented policy. */
  let token: string;

  async function createToken(policy: string): Promise<string> {
    const settings = { policies: [policy], no_default_policy: true };
    return textAt(await one.api.write("auth/token/create-orphan", settings), "auth", "client_token")!;
  }

  async function writeFirstSecrets(expected: readonly string[], mounts = expected): Promise<void> {
    const found = await listAffectedMounts(one.leader.bao, token, { only: ["empty-kv", "forbidden-kv"] });
    assert.deepEqual([found.get("empty-kv")?.toSorted(), found.get("forbidden-kv")], [expected, []]);
    for (const mount of mounts) await writeFirstSecret(one.leader.bao, token, mount);
  }

  async function failFirstWrite(mount: string): Promise<void> {
    const first = { options: { cas: 0 } };
    const huge = { ...secretOf(DEFAULT_MAX_ENTRY_BYTES), ...first };
    assert.equal(await one.api.status("POST", `${mount}data/huge`, huge), 500);
    await one.api.write(`${mount}data/small`, { ...secretOf(), ...first });
  }

  async function mountInTeam(path: string): Promise<void> {
    await one.api.write(`team/sys/mounts/${path}`, { type: "kv-v2" });
    await one.api.waitUntilReadable(`team/${path}/config`);
  }

  before(async () => {
    await one.install();
    const { api } = one;
    for (const mount of ["described", "fresh", "guarded", "used"]) await api.mount(mount, "kv-v2");
    await api.write("described/metadata/app", { max_versions: 3 });
    await api.write("guarded/config", { cas_required: true });
    await api.write("used/data/deep/below/app", secretOf());
    const policy = readFileSync(join(PROJECT_ROOT, "docs/openbao-policy.hcl"), "utf8");
    await api.write("sys/policies/acl/migration", { policy });
    token = await createToken("migration");
  });
  after(() => one.stop());

  it("keeps the secrets of each unused KV v2 mount whose first write on Raft fails, and leaves no secret of its own", async () => {
    await writeFirstSecrets(ON_SOURCE);
    assert.equal(await one.api.status("GET", "fresh/metadata?list=true"), 404);
    await one.migrate();
    // The plain copy of this test would break a child namespace.
    await one.api.write("sys/namespaces/team");
    await mountInTeam("nested/kv");
    await writeFirstSecrets(UNUSED, ["team/nested/kv/"]);
    for (const mount of UNUSED) await failFirstWrite(mount);
    assert.deepEqual(await findUnsaltedMounts(one.leader.bao, token, SECONDS), []);
    await one.changeLeader();
    for (const mount of UNUSED) await one.api.waitUntilReadable(`${mount}data/small`);
  });

  it("finds a KV v2 mount whose secrets no other leader could read, also in a child namespace", async () => {
    await one.api.mount("late", "kv-v2");
    await one.api.mount("untouched", "kv-v2");
    await mountInTeam("late");
    for (const mount of ["late/", "team/late/"]) await failFirstWrite(mount);
    assert.deepEqual(await findUnsaltedMounts(one.leader.bao, token, SECONDS), ["late/", "team/late/"]);
  });

  it("cannot enable a mount or write a policy at a path that looks like a transit key's", async () => {
    for (const [folder, body] of [
      ["sys/mounts", { type: "kv" }],
      ["sys/policies/acl", { policy: 'path "a" { capabilities = ["read"] }' }],
    ] as const) {
      const path = `/v1/${folder}/keys/a/soft-delete-restore`;
      assert.equal((await one.leader.bao.request("POST", path, { token, body })).status, 403, folder);
    }
  });

  it("stores a key version that a failed rotation has left in memory, and changes no key", async () => {
    await one.api.mount("transit", "transit");
    const encrypted = await encryptAfterLostRotation(one.api, "transit", "cards");
    await one.api.write("transit/keys/retired");
    await one.api.write("team/sys/mounts/crypto/eu", { type: "transit" });
    await one.api.write("team/crypto/eu/keys/inside");
    assert.equal(await one.api.status("DELETE", "transit/keys/retired/soft-delete"), 200);
    const readKeys = () =>
      Promise.all(
        ["cards", "retired"].map(
          async (key) => ((await one.api.read(`transit/keys/${key}`)) as { data: object }).data,
        ),
      );
    const before = await readKeys();
    const mounts = await findCachingMounts(one.leader.bao, token, SECONDS);
    assert.deepEqual(mounts.toSorted(), ["team/crypto/eu/", "transit/"]);
    assert.deepEqual(await storeListedKeys(one.leader.bao, token, mounts, SECONDS), []);
    await one.changeLeader();
    assert.equal(await canDecrypt(one.api, encrypted), true);
    assert.deepEqual(await readKeys(), before);
  });
});
