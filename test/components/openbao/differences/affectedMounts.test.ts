import assert from "node:assert/strict";
import { findAffectedMounts } from "../../../../components/openbao/differences/affectedMounts.ts";
import type { OpenBao } from "../../../../components/openbao/openBaoClient.ts";

const KV2 = { type: "kv", options: { version: "2" } };
const ROOT = { "sys/capabilities-self": { capabilities: ["root"] } };
const ONE = { keys: ["a"] };

/** Simulates a server with this data, by namespace and path. A number stands for an HTTP status. */
function serverWith(store: Record<string, object | number>, requests: string[] = []): OpenBao {
  return {
    where: "openbao-0",
    close: () => undefined,
    request(method, url, call) {
      const path = (call?.namespace ?? "") + url.slice("/v1/".length).replace(/\?.*/, "");
      requests.push(`${method} ${path}`);
      const data = store[path] ?? (/sys\/(mounts|auth)$/.test(path) ? {} : 404);
      return Promise.resolve(
        typeof data === "number" ? { status: data, body: {} } : { status: 200, body: { data } },
      );
    },
  };
}

const engine = (entry: object, more = {}) => ({ "sys/mounts": { "m/": entry }, ...more });
const method = (type: string, more = {}) => ({ "sys/auth": { "m/": { type } }, ...more });
const appRole = (uses: number) =>
  method("approle", { "auth/m/role": ONE, "auth/m/role/a": { secret_id_num_uses: uses } });
const kubernetes = (isSet: boolean) =>
  method("kubernetes", { "auth/m/config": { token_reviewer_jwt_set: isSet } });
const identity = (issuer: string, ...granted: string[]) =>
  engine(
    { type: "identity" },
    {
      "m/oidc/role": ONE,
      "m/oidc/config": { issuer },
      "sys/capabilities-self": { capabilities: ["read", ...granted] },
    },
  );

describe("findAffectedMounts, which looks for mounts that behave differently on Raft,", () => {
  for (const [title, store, ids] of [
    ["a transit mount without keys", engine({ type: "transit" }), "transit-cache"],
    ["a transit mount without a cache", engine({ type: "transit", config: { force_no_cache: true } }), ""],
    ["KV v1", engine({ type: "kv" }), ""],
    [
      "KV v2 with a secret",
      engine(KV2, { "m/metadata/": ONE, "m/metadata/a": { current_version: 1 } }),
      "deadlock",
    ],
    ["KV v2 without a secret", engine(KV2, ROOT), "empty-kv deadlock"],
    [
      "KV v2 with only metadata",
      engine(KV2, { ...ROOT, "m/metadata/": ONE, "m/metadata/a": { current_version: 0 } }),
      "empty-kv deadlock",
    ],
    ["KV v2 without a secret, which the token may not write", engine(KV2), "empty-kv forbidden-kv deadlock"],
    ["an unused database mount", engine({ type: "database" }), ""],
    [
      "a database mount with a static role",
      engine({ type: "database" }, { "m/config": ONE, "m/static-roles": ONE }),
      "static-roles rotate-root",
    ],
    [
      "a database mount with a dynamic role",
      engine({ type: "database" }, { "m/config": ONE, "m/roles": ONE }),
      "rotate-root deadlock",
    ],
    ["Kubernetes auth with a stored token", kubernetes(true), "reviewer-token"],
    ["Kubernetes auth with the pod's current token", kubernetes(false), ""],
    ["Kubernetes auth without a config", method("kubernetes"), ""],
    ["AppRole secret IDs with unlimited uses", appRole(0), ""],
    ["AppRole secret IDs with one use", appRole(1), ""],
    ["AppRole secret IDs with ten uses", appRole(10), "counted-uses"],
    ["OIDC auth", method("oidc"), "jwt-config"],
    ["identity tokens with the default issuer", identity(""), "oidc-issuer"],
    [
      "a custom issuer of identity tokens that the token may write",
      identity("https://bao.example", "update"),
      "stored-issuer",
    ],
    [
      "a custom issuer of identity tokens that the token may only read",
      identity("https://bao.example"),
      "stored-issuer forbidden-issuer",
    ],
  ] as const)
    it(`reports ${ids ? `the difference "${ids.replace(" ", '" and the difference "')}"` : "no difference"} for ${title}`, async () =>
      assert.equal(Object.keys(await findAffectedMounts(serverWith(store), "t")).join(" "), ids));

  it("finds a mount in a nested namespace", async () => {
    const store = {
      "sys/namespaces": { keys: ["a/"] },
      "a/sys/namespaces": { keys: ["b/"] },
      "a/b/sys/mounts": { "crypto/": { type: "transit" } },
    };
    assert.deepEqual(await findAffectedMounts(serverWith(store), "t"), {
      "transit-cache": { count: 1, mounts: ["a/b/crypto/"] },
    });
  });

  it("counts thousands of affected mounts but names only three, without their control characters", async () => {
    const mounts = Array.from({ length: 5000 }, (_, n) => [`\u001b[2J${n}/`, { type: "transit" }] as const);
    const found = await findAffectedMounts(serverWith({ "sys/mounts": Object.fromEntries(mounts) }), "t");
    const { count, mounts: named } = found["transit-cache"]!;
    assert.deepEqual([count, named.length, named.join().includes("\u001b")], [5000, 3, false]);
  });

  it("reports a mount with thousands of AppRole roles as affected without reading each role", async () => {
    const requests: string[] = [];
    const store = method("approle", { "auth/m/role": { keys: Array(5000).fill("a") } });
    assert.ok("counted-uses" in (await findAffectedMounts(serverWith(store, requests), "t")));
    assert.ok(!requests.includes("GET auth/m/role/a"));
  });

  for (const path of ["sys/mounts", "sys/namespaces"])
    it(`fails if the request for ${path} fails, instead of reporting no affected mounts`, () =>
      assert.rejects(findAffectedMounts(serverWith({ [path]: 400 }), "t"), /answered 400/));
});
