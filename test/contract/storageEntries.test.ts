// Tests the proof that every storage entry decrypts under its name on Raft, with the real OpenBao and the
// real trial.sh.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { textAt } from "../../components/cluster/fields.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { issuerKeys, readIssuers } from "../../components/openbao/issuer.ts";
import { repairMountTables } from "../../components/openbao/mountTables.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { listMounts, mountsOfCopy, type Mount } from "../../components/openbao/passiveEngines.ts";
import { cleanFolders, mountsToUnload } from "../../components/openbao/storageEntries/cleanNames.ts";
import { readableKeys } from "../../components/openbao/storageEntries/entryNames.ts";
import { openEntries, type OpenOptions } from "../../components/openbao/storageEntries/openEntries.ts";
import { until } from "../../components/run/until.ts";
import { freePort } from "../../rehearsal/tools/freePort.ts";
import { baoBinary, ensureBao, isBaoSince, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { runTrial, type TrialOptions } from "../support/jobScripts/trialScript.ts";
import { FakePostgres } from "./fakePostgres.ts";
import { ApiClient } from "./fileOrRaft/apiClient.ts";

const { describe } = needsFileStorage();

const WITH_RAW = `${FILE_STORAGE}\nraw_storage_endpoint = true`;
/** OpenBao redirects a request with a plain extra slash, but not one with an encoded slash. */
const UNCLEAN = ["a%2F%2Fb", "%2Flead", "c%2F.%2Fd", "end%2F"];
const BODY = { a: "b", policies: "p", policy: 'path "x" { capabilities = ["read"] }' };

/** Starts a server on file storage with the child namespace team. */
async function started(name: string, config = FILE_STORAGE) {
  await ensureBao();
  const server = new RealBao(tempFolder(name));
  await server.start(config);
  const keys = await initialised(server);
  const api = new ApiClient(server.address, keys.token);
  await api.write("sys/namespaces/team");
  return { server, keys, api };
}

async function restart(server: RealBao, { key }: Keys, config: string): Promise<void> {
  await server.stop();
  await server.start(config);
  await unseal(server.bao, key);
  await server.active();
}

describe("the proof that the entries of a migrated copy can be decrypted (F119)", () => {
  const postgres = new FakePostgres();
  let server: RealBao;
  let keys: Keys;
  let documentedToken: string;
  let mounts: readonly Mount[];
  let quiet: readonly string[];

  before(async () => {
    let api: ApiClient;
    ({ server, keys, api } = await started("entries"));
    await api.write("sys/auth/ldap", { type: "ldap" });
    for (const namespace of ["", "team/"]) {
      for (const mount of ["kv", "plugin"])
        await api.write(`${namespace}sys/mounts/${mount}`, { type: "kv" });
      await api.write(`${namespace}identity/oidc/config`, { issuer: "https://id.example.test" });
      for (const name of ["sound", "100%25/%3F%23%20%C3%BC", "a%2F%2Fb"])
        for (const mount of ["kv", "plugin"]) await api.write(`${namespace}${mount}/${name}`, BODY);
    }
    for (const path of ["kv/%2Flead", "team/sys/policies/acl/a%2F%2Fb", "auth/ldap/groups/%2Fadmins"])
      await api.write(path, BODY);
    await api.mount("db", "database");
    const connection_url = await postgres.start();
    await api.write("db/config/shop", {
      plugin_name: "postgresql-database-plugin",
      connection_url,
      allowed_roles: "*",
    });
    const rotated = { db_name: "shop", username: "app", rotation_statements: "ROTATE", rotation_period: 5 };
    await api.write("db/static-roles/fixed", rotated);
    const policy = readFileSync(join(PROJECT_ROOT, "docs/openbao-policy.hcl"), "utf8");
    await api.write("sys/policies/acl/raft-migration", { policy });
    const token = { policies: ["raft-migration"], no_default_policy: true, no_parent: true };
    documentedToken = textAt(await api.write("auth/token/create", token), "auth", "client_token")!;
    ({ all: mounts, quiet } = await mountsOfCopy(server.bao, keys.token));
    await server.stop();
    postgres.connections = 0;
  });
  after(() => server.stop().then(() => postgres.stop()));

  /** Returns the names of the entries that cannot be decrypted, with "(issuer)" after an issuer. */
  async function unopened(copy: OpenBao, options: Partial<OpenOptions> = {}): Promise<string[]> {
    const found = await openEntries(copy, documentedToken, { isLeftOut: cleanFolders(mounts), ...options });
    assert.ok(found.opened > 0);
    const [nameOf, isIssuer] = [readableKeys(mounts), issuerKeys(mounts)];
    return found.unopened.map((key) => nameOf(key) + (isIssuer(key) ? " (issuer)" : "")).sort();
  }

  async function tried(more: Partial<TrialOptions>, at: Parameters<typeof runTrial>[1]) {
    const folder = tempFolder("entries-trial");
    cpSync(server.data, join(folder, "data"), { recursive: true });
    // The server also takes the port after its own.
    const [port] = [await freePort(), await freePort()];
    return runTrial({ folder, bao: baoBinary(), port, quiet, ...keys, ...more }, at);
  }

  const IN_ISOLATED_COPY = [
    "auth/ldap/group/admins",
    "identity/oidc_tokens/config (issuer)",
    "kv/a/b",
    "kv/lead",
    "team/identity/oidc_tokens/config (issuer)",
    "team/kv/a/b",
    // Since 2.6.3, OpenBao removes the extra slashes from the name of a policy.
    ...(isBaoSince("2.6.3") ? [] : ["team/sys/policy/a/b"]),
  ];
  const IN_PLUGINS = ["plugin/a/b", "team/plugin/a/b"];

  it("finds exactly the entries that the migration renames, even in mounts that it must not load, and receives no plaintext", async () => {
    // The database would show it if a server loaded one of these mounts together with its entries.
    const unloaded = mounts.filter(({ path }) => /(plugin|db)\/$/.test(path)).map(({ storage }) => storage);
    const found: Record<number, string[]> = {};
    const successes = new Set<string>();
    const { code, lines } = await tried(
      { quiet: quiet.filter((one) => !unloaded.includes(one)), unloaded },
      async (start, copy) => {
        const request: OpenBao["request"] = async (method, path, call) => {
          const reply = await copy.request(method, path, call);
          if (reply.status < 300 && !path.includes("/seal-config")) successes.add(method);
          return reply;
        };
        const watched = { where: "copy", request, close: () => undefined };
        if (start === 1) await repairMountTables(copy, documentedToken);
        if (start === 2) found[start] = await unopened(watched);
        if (start !== 4) return;
        found[start] = await unopened(watched, { folders: unloaded.map((one) => `${one}/`) });
        // The static role is overdue, and the engine would look for such roles every five seconds.
        const end = performance.now() + 6000;
        await until("the time in which it would act", 30, () =>
          Promise.resolve(performance.now() >= end ? { value: true } : { seen: "not over" }),
        );
      },
    );
    assert.equal(code, 0, lines.join("\n"));
    assert.deepEqual(found, { 2: IN_ISOLATED_COPY, 4: IN_PLUGINS });
    assert.deepEqual([[...successes], postgres.connections], [["LIST"], 0]);
    assert.deepEqual(
      lines.filter((line) => /^@said.*(existence|decrypt)/.test(line)),
      [],
    );
  });

  it("finds the same entries on the control copy, which stays on file storage", async () => {
    let found: string[] = [];
    await tried(
      { env: { ONLY_CONTROL: "yes" } },
      async (_start, copy) => void (found = await unopened(copy)),
    );
    assert.deepEqual(found, [...IN_ISOLATED_COPY, ...IN_PLUGINS].sort());
  });

  it("finds the issuers on a control copy without any quiet mount, although no namespace has an entity (F120)", async () => {
    let found: object = {};
    await tried(
      { quiet: [], env: { ONLY_CONTROL: "yes" } },
      async (_start, copy) => void (found = await readIssuers(copy, documentedToken)),
    );
    assert.deepEqual(found, { "": "https://id.example.test", "team/": "https://id.example.test" });
  });

  it("starts no server with the entries of a mount that it cannot remove from the mount tables", async () => {
    const orphan = "logical/00000000-0000-4000-8000-000000000000";
    cpSync(join(server.data, mounts.find(({ path }) => path === "db/")!.storage), join(server.data, orphan), {
      recursive: true,
    });
    const starts: number[] = [];
    const { code } = await tried({ unloaded: [orphan] }, async (start, copy) => {
      if (start === 1) await repairMountTables(copy, keys.token);
      starts.push(start);
    }).finally(() => rmSync(join(server.data, orphan), { recursive: true }));
    assert.deepEqual([code, starts], [26, [1, 2]]);
  });

  it("fails on a server without the raw endpoint, or with a token that may only read", async () => {
    await restart(server, keys, FILE_STORAGE);
    await assert.rejects(unopened(server.bao), { status: 404 });
    await restart(server, keys, WITH_RAW);
    const api = new ApiClient(server.address, keys.token);
    await api.write("sys/policies/acl/reader", {
      policy: 'path "*" { capabilities = ["read", "list", "sudo"] }',
    });
    const reader = textAt(
      await api.write("auth/token/create", { policies: ["reader"] }),
      "auth",
      "client_token",
    )!;
    await assert.rejects(openEntries(server.bao, reader, { isLeftOut: () => false }), { status: 403 });
  });

  it("passes an entry once it was deleted and written again under its clean name, as the manual says", async () => {
    const env = { HOME: server.folder, BAO_ADDR: server.address, BAO_TOKEN: keys.token };
    const bao = (...words: string[]) => execFileSync(baoBinary(), words, { env, encoding: "utf8" });
    for (const path of [
      "kv/a/b",
      "kv/lead",
      "team/kv/a/b",
      "team/sys/policies/acl/a/b",
      "auth/ldap/groups/admins",
    ]) {
      bao("delete", path);
      bao("write", path, `policy=${BODY.policy}`);
    }
    const others = [...IN_ISOLATED_COPY.filter((name) => name.endsWith("(issuer)")), ...IN_PLUGINS];
    assert.deepEqual(await unopened(server.bao), others.sort());
  });
});

describe("the entries that the decryption proof skips", () => {
  it("can all be decrypted, even after their APIs were sent names with extra slashes", async () => {
    const { server, keys, api } = await started("clean-names");
    const postgres = new FakePostgres();
    try {
      const connection = {
        plugin_name: "postgresql-database-plugin",
        connection_url: await postgres.start(),
      };
      const bodies: Record<string, object> = {
        "secret/data/": { data: BODY },
        "secret/metadata/": { max_versions: 3 },
        "db/config/": { ...connection, allowed_roles: "*" },
        "db/roles/": { db_name: "sound", creation_statements: "CREATE" },
        "db/static-roles/": {
          db_name: "sound",
          username: "app",
          rotation_statements: "R",
          rotation_period: 3600,
        },
        "mq/roles/": { tags: "monitoring" },
        "k8s/roles/": { service_account_name: "app", allowed_kubernetes_namespaces: "a" },
        "auth/token/roles/": { path_suffix: "a-b//c-d/" },
        "auth/token/create/": {},
        "pki/roles/": { allow_any_name: true, key_type: "ec", generate_lease: true },
        "pki/issue/": { common_name: "a//b", ttl: "1h", exclude_cn_from_sans: true },
      };
      for (const namespace of ["", "team/"]) {
        const engines = {
          secret: "kv-v2",
          db: "database",
          mq: "rabbitmq",
          k8s: "kubernetes",
          pki: "pki",
          ldap: "ldap",
        };
        for (const [path, type] of Object.entries(engines))
          await api.write(`${namespace}sys/mounts/${path}`, { type });
        await api.waitUntilReadable(`${namespace}secret/config`);
        await api.write(`${namespace}pki/root/generate/internal`, { common_name: "ca", key_type: "ec" });
        for (const [path, body] of Object.entries({
          ...bodies,
          ...(namespace === "" && { "sys/quotas/rate-limit/": { rate: 1e6 } }),
        })) {
          const isIssue = path === "pki/issue/";
          await api.write(
            `${namespace}${path}${path === "db/static-roles/" ? "fixed" : "sound"}`,
            isIssue ? { ...body, common_name: "a.test" } : body,
          );
          for (const name of [...UNCLEAN, ...(isIssue ? ["sound"] : [])])
            await api.send("POST", namespace + path + name, body);
        }
        for (const name of ["sound", ...UNCLEAN]) await api.send("GET", `${namespace}db/creds/${name}`);
      }
      await restart(server, keys, WITH_RAW);
      const mounts = await listMounts(server.bao, keys.token);
      const [isClean, nameOf] = [cleanFolders(mounts), readableKeys(mounts)];
      const leftOut = new Set<string>();
      const isLeftOut = (folder: string): boolean => {
        if (isClean(folder) && !isClean(folder.replace(/[^/]+\/$/, "")))
          leftOut.add(nameOf(folder).replace(/[\da-f-]{36}/, "ID"));
        return false;
      };
      assert.deepEqual((await openEntries(server.bao, keys.token, { isLeftOut })).unopened, []);
      const inMounts = ["db/", "k8s/", "mq/", "pki/certs/", "secret/ID/metadata/", "secret/ID/versions/"];
      const inSystem = [
        "expire/id/",
        "expire/token/",
        "quotas/",
        "token/accessor/",
        "token/id/",
        "token/parent/",
      ];
      const expected = [
        ...inMounts,
        ...inMounts.map((one) => `team/${one}`),
        ...inSystem.map((one) => `sys/${one}`),
      ];
      // Which of the system's folders a child namespace has depends on the version.
      assert.deepEqual([...leftOut].filter((one) => !one.startsWith("team/sys/")).sort(), expected.sort());
      assert.deepEqual(
        mountsToUnload(mounts).map(({ path }) => path),
        ["ldap/", "team/ldap/"],
      );
    } finally {
      await server.stop();
      postgres.stop();
    }
  });
});
