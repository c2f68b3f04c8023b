import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compareInventory } from "../../components/openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../components/openbao/inventory/entries.ts";
import { takeInventory } from "../../components/openbao/inventory/inventory.ts";
import { closedNamespaces } from "../../components/openbao/namespaces.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { mountsOfCopy } from "../../components/openbao/passiveEngines.ts";
import { until } from "../../components/run/until.ts";
import { FakePostgres } from "./fakePostgres.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { runTrial, type TrialOptions } from "../support/jobScripts/trialScript.ts";

const { describe } = needsFileStorage();

const hmacKey = Buffer.alloc(32, 1);

describe("the trial's copy, with the real OpenBao", () => {
  let folder: string;
  let source: RealBao;
  let keys: Keys;

  before(ensureBao);
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "copy-"));
    source = new RealBao(folder);
    await source.start(FILE_STORAGE);
    keys = await initialised(source);
  });
  afterEach(async () => {
    await source.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function call(method: string, path: string, body?: object) {
    const reply = await source.bao.request(method, `/v1/${path}`, {
      token: keys.token,
      ...(body && { body }),
    });
    assert.ok(reply.status < 300, `${path}: ${JSON.stringify(reply.body)}`);
    return reply.body as { auth: { client_token: string } };
  }

  /** Stops the source, and runs the trial migration on its volume. */
  async function tried(more: Partial<TrialOptions>, at: (start: number, copy: OpenBao) => Promise<void>) {
    await source.stop();
    const end = await runTrial({ folder, bao: baoBinary(), port: 18_220, quiet: [], ...keys, ...more }, at);
    assert.equal(end.code, 0, end.lines.join("\n"));
  }

  it("rotates no static role and revokes no lease in a database, although a server on the full store does both", async () => {
    const postgres = new FakePostgres();
    await call("POST", "sys/mounts/db", { type: "database" });
    await call("POST", "db/config/shop", {
      plugin_name: "postgresql-database-plugin",
      connection_url: await postgres.start(),
      allowed_roles: "*",
    });
    const role = { db_name: "shop", creation_statements: "CREATE", revocation_statements: "REVOKE" };
    await call("POST", "db/roles/app", { ...role, default_ttl: 5 });
    const rotated = { db_name: "shop", username: "app", rotation_statements: "ROTATE" };
    await call("POST", "db/static-roles/fixed", { ...rotated, rotation_period: 5 });
    const { quiet } = await mountsOfCopy(source.bao, keys.token);
    await call("GET", "db/creds/app");
    await source.stop();
    [postgres.connections, postgres.statements.length] = [0, 0];

    await tried({ quiet }, async (start) => {
      // Both are due by then, and the engine checks every five seconds.
      const end = performance.now() + (start === 2 ? 11_000 : 0);
      await until("the time in which it would act", 30, () =>
        Promise.resolve(performance.now() >= end ? { value: true } : { seen: "not over" }),
      );
    });
    assert.equal(postgres.connections, 0);

    await source.start(FILE_STORAGE);
    await unseal(source.bao, keys.key);
    await until("the whole store's server to act", 30, () => {
      const did = ["REVOKE", "ROTATE"].every((one) => postgres.statements.includes(one));
      return Promise.resolve(did ? { value: true } : { seen: postgres.statements.join() });
    });
    postgres.stop();
  });

  for (const fault of ["refuses", "never answers"])
    it(`shows no difference from the live server if the OIDC issuer of an auth method ${fault}`, async () => {
      let isUp = true;
      const issuer = createServer((_request, response) => {
        response.setHeader("content-type", "application/json");
        if (isUp) response.end(JSON.stringify({ issuer: url, jwks_uri: `${url}/keys` }));
        else if (fault === "refuses") response.writeHead(403).end();
      });
      await once(issuer.listen(0, "127.0.0.1"), "listening");
      const url: string = `http://127.0.0.1:${(issuer.address() as AddressInfo).port}`;
      await call("POST", "sys/auth/jwt", { type: "jwt" });
      await call("POST", "auth/jwt/config", { oidc_discovery_url: url });
      await call("POST", "auth/jwt/role/ci", { role_type: "jwt", user_claim: "sub", bound_subject: "ci" });
      const before = await takeInventory(source.bao, keys.token, { hmacKey });
      const { quiet } = await mountsOfCopy(source.bao, keys.token);
      isUp = false;
      let after!: Inventory;
      await tried({ quiet }, async (start, copy) => {
        if (start === 2) after = await takeInventory(copy, keys.token, { hmacKey });
      });
      issuer.closeAllConnections();
      issuer.close();
      const { lost, regressed, changed, notCompared } = compareInventory(before, after, { volatile: [] });
      assert.deepEqual([...lost, ...regressed, ...changed], []);
      assert.equal(notCompared.entries.length, fault === "refuses" ? 0 : 1);
    });

  it("accepts a token from a userpass login, although the trial was given no list of mounts to load", async () => {
    const policy = 'path "*" { capabilities = ["read", "list", "update", "sudo"] }';
    await call("PUT", "sys/policies/acl/admin", { policy });
    await call("POST", "sys/auth/userpass", { type: "userpass" });
    await call("POST", "auth/userpass/users/ada", { password: "plum", token_policies: "admin" });
    const token = (await call("POST", "auth/userpass/login/ada", { password: "plum" })).auth.client_token;
    await tried({ token }, async (_start, copy) =>
      assert.equal((await copy.request("GET", "/v1/sys/mounts", { token })).status, 200),
    );
  });

  it("is also served from file storage as the control, and a write to it does not reach the real store", async () => {
    await call("POST", "sys/mounts/kv", { type: "kv" });
    const { quiet } = await mountsOfCopy(source.bao, keys.token);
    await tried({ quiet }, async (start, copy) => {
      if (start !== 3) return;
      const { body } = await copy.request("GET", "/v1/sys/seal-status");
      assert.equal((body as { storage_type: string }).storage_type, "file");
      const written = await copy.request("POST", "/v1/kv/new", { token: keys.token, body: { a: "b" } });
      assert.equal(written.status, 204);
    });
    await source.start(FILE_STORAGE);
    await unseal(source.bao, keys.key);
    assert.equal((await source.bao.request("GET", "/v1/kv/new", { token: keys.token })).status, 404);
  });

  it("replaces the chart's placeholders in its config, and ignores variables that would change Raft's path or node id", async () => {
    await call("POST", "sys/mounts/transit", { type: "transit" });
    await call("POST", "transit/keys/openbao-0", {});
    const stanza = (address: string, key: string) =>
      `seal "transit" {\n  address = "${address}"\n  token = "${keys.token}"\n  mount_path = "transit/"\n  key_name = "${key}"\n  disable_renewal = "true"\n}\n`;
    const sealed = new RealBao(join(folder, "sealed"));
    await sealed.start(FILE_STORAGE + stanza(source.address, "openbao-0"));
    const body = { recovery_shares: 1, recovery_threshold: 1 };
    const init = await sealed.bao.request("PUT", "/v1/sys/init", { body, timeoutMs: 60_000 });
    await sealed.active();
    await sealed.stop();
    const env = {
      TRANSIT_ADDR: source.address,
      HOSTNAME: "openbao-0",
      BAO_RAFT_PATH: sealed.data,
      VAULT_RAFT_NODE_ID: "other",
    };
    const token = (init.body as { root_token: string }).root_token;
    const options = { folder: sealed.folder, bao: baoBinary(), port: 18_220, quiet: [], key: "", token };
    const seal = stanza("TRANSIT_ADDR", "HOSTNAME");
    const end = await runTrial({ ...options, seal, env }, () => Promise.resolve());
    assert.equal(end.code, 0, end.lines.join("\n"));
    assert.ok(!existsSync(join(sealed.data, "vault.db")));
  });

  it("is refused in advance if a namespace is locked", async () => {
    await call("POST", "sys/namespaces/a", {});
    await call("POST", "a/sys/namespaces/b@c", {});
    assert.deepEqual(await closedNamespaces(source.bao, keys.token), []);
    await call("POST", "a/sys/namespaces/api-lock/lock/b@c", {});
    assert.deepEqual(await closedNamespaces(source.bao, keys.token), [{ path: "a/b@c/", by: "lock" }]);
    await assert.rejects(mountsOfCopy(source.bao, keys.token), /namespace "a\/b@c" is locked/);
  });
});
