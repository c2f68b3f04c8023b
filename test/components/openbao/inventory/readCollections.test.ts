import assert from "node:assert/strict";
import { differenceNames } from "../../../../components/openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";
import { expectedRequests } from "../../../../components/openbao/inventory/expectedRequests.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { TokenRefused } from "../../../../components/openbao/inventory/inventoryReader.ts";

const mounts = (...types: string[]): object =>
  Object.fromEntries(types.map((type) => [`${type}/`, { type, uuid: type, accessor: type }]));

/** The inventories of earlier releases had no items for these paths. */
const SETTINGS: Readonly<Record<string, object>> = {
  "auth/jwt/cel/role/one": { message: "no" },
  "database/config/one": { allowed_roles: ["*"] },
  "database/roles/one": { default_ttl: 60 },
  "database/static-roles/one": { username: "app", last_vault_rotation: "2020" },
  "kubernetes/config": { kubernetes_host: "https://cluster.test" },
  "kubernetes/roles/one": { service_account_name: "app" },
  "ldap/config": { binddn: "cn=bao", last_bind_password_rotation: "2020" },
  "ldap/library/one": { service_account_names: ["app"] },
  "ldap/role/one": { default_ttl: 60 },
  "ldap/static-role/one": { username: "app", last_vault_rotation: "2020" },
  "openldap/config": { binddn: "cn=bao" },
  "pki/cel/roles/one": { name: "one" },
  "pki/config/acme": { enabled: true },
  "pki/config/cluster": { path: "https://pki.test", aia_path: "" },
  "rabbitmq/config/lease": { ttl: 60 },
  "rabbitmq/roles/one": { tags: "app" },
  "ssh/config/zeroaddress": { roles: ["one"] },
  "sys/quotas/config": { enable_rate_limit_audit_logging: true },
  "sys/rotate/config": { enabled: true, interval: "24h0m0s", max_operations: 3_865_470_566 },
};

function serverWith(settings: Readonly<Record<string, object>>): ModelOpenBao {
  const more: Record<string, object> = {
    "GET sys/mounts": mounts("database", "kubernetes", "ldap", "openldap", "pki", "rabbitmq", "ssh"),
    "GET sys/auth": mounts("cert", "jwt"),
    "LIST auth/cert/crls": { keys: ["one"] },
  };
  for (const [path, data] of Object.entries(settings)) {
    more[`GET ${path}`] = data;
    if (path.endsWith("/one")) more[`LIST ${path.slice(0, -"/one".length)}`] = { keys: ["one"] };
  }
  return new ModelOpenBao({ ...modelContent(), policies: {}, more });
}

function take(bao: ModelOpenBao): Promise<Inventory> {
  return takeInventory(bao, "token", { hmacKey: Buffer.alloc(32, 1) });
}

/** Returns the names of the items that differ between SETTINGS and `other`. */
async function differingItems(other: ModelOpenBao): Promise<string[]> {
  const lines = differenceNames(await take(serverWith(SETTINGS)), await take(other), { volatile: [] });
  return lines.flatMap((line) => /^(?!not compared).*?"(.*)"/.exec(line)?.[1] ?? []);
}

const itemOf = (path: string): string => (path.startsWith("database/") ? `${path}/settings` : path);

describe("the inventory of the settings of engines and of the server", () => {
  for (const [path, data] of Object.entries(SETTINGS)) {
    it(`detects a change of ${path}`, async () => {
      const changed = serverWith({ ...SETTINGS, [path]: { ...data, another: "value" } });
      assert.deepEqual(await differingItems(changed), [itemOf(path)]);
    });

    it(`fails if the token may not read ${path}, without the item's name`, async () => {
      const bao = serverWith(SETTINGS);
      bao.planted.set(path, 403);
      await assert.rejects(
        take(bao),
        (error) => error instanceof TokenRefused && !/\/one\b/.test(error.message),
      );
    });
  }

  it("fails if the token may not list a collection", async () => {
    const bao = serverWith(SETTINGS);
    bao.planted.set("auth/cert/crls", 403);
    await assert.rejects(take(bao), TokenRefused);
  });

  it("marks a setting as unreadable if reading it fails", async () => {
    const bao = serverWith(SETTINGS);
    bao.planted.set("kubernetes/config", 412).set("database/roles/one", 412);
    const unreadable = (await take(bao)).entries.filter(({ digests }) => digests.includes("u"));
    assert.deepEqual(unreadable.map(({ name }) => name).sort(), [
      "database/roles/one/settings",
      "kubernetes/config",
    ]);
  });

  it("ignores the rotation of a password", async () => {
    const rotated = JSON.parse(JSON.stringify(SETTINGS).replaceAll("2020", "2021")) as typeof SETTINGS;
    assert.deepEqual(await differingItems(serverWith(rotated)), []);
  });

  it("has no item for a setting that has its default values, even if a newer server adds a field (I48)", async () => {
    const defaults = { enabled: true, interval: 0, max_operations: 3_865_470_566, newer: true };
    const { entries } = await take(serverWith({ "sys/rotate/config": defaults }));
    assert.deepEqual(
      entries.filter(({ kind }) => kind === "setting"),
      [],
    );
  });

  it("computes the same digest for a database role's name as the inventories that earlier releases stored", async () => {
    const { entries } = await take(serverWith(SETTINGS));
    assert.deepEqual(entries.find(({ name }) => name === "database/roles/one")?.digests, [
      "c:SVMn_B8MY64WT0R3h9sy0Q",
    ]);
  });
});

describe("the forecast of an inventory's requests", () => {
  it("has as many requests below sys/ as a server without mounts really gets", async () => {
    const bao = new ModelOpenBao({ ...modelContent(), policies: {}, more: { "GET sys/mounts": {} } });
    const expected = [...expectedRequests((await take(bao)).entries)].filter(({ path }) => path === "sys/");
    // The quotas are also listed once before the inventory begins.
    assert.equal(expected.length, bao.requests.filter((one) => one.includes("/v1/sys/")).length - 1);
  });

  it("counts one read for both the name and the settings of a database role", async () => {
    const { entries } = await take(serverWith(SETTINGS));
    const paths = [...expectedRequests(entries)].map(({ path }) => path);
    assert.deepEqual(
      paths.filter((path) => path.startsWith("database/roles/")),
      ["database/roles/one"],
    );
  });
});
