import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { baoSession, type BaoSession } from "../../rehearsal/source/baoSession.ts";
import { loadIdentityTokens } from "../../rehearsal/source/identityTokens.ts";
import { type Issuer, newIssuer } from "../../rehearsal/source/jwtIssuer.ts";
import {
  LATE,
  loadEngines,
  loadJwtAuth,
  loadLate,
  loadTempNames,
} from "../../rehearsal/source/loadEngines.ts";
import { loadKv, mountKv } from "../../rehearsal/source/loadKv.ts";
import { verifySource } from "../../rehearsal/source/verifySource.ts";
import { ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { initialised, RealBao, SOURCE_STORAGE, type Keys } from "../support/realServer/realBao.ts";

describe("the generated content of the rehearsal's source, on a real OpenBao,", () => {
  const content = { seed: "contract", keys: 120, namespaces: 3 };
  const folder = mkdtempSync(join(tmpdir(), "source-content-"));
  const server = new RealBao(folder);
  let keys: Keys;
  let root: BaoSession;
  let issuer: Issuer;
  let asked: string[] = [];
  const issuing = createServer(({ url = "" }, reply) => {
    asked.push(url);
    reply.end(issuer.documents[url.slice(1)]);
  });

  before(async () => {
    await ensureBao();
    await server.start(SOURCE_STORAGE);
    keys = await initialised(server);
    root = baoSession(server.bao, keys.token);
    await mountKv(root, content);
    await loadKv(root, content, () => undefined);
    await loadEngines(root, content, false);
    await loadLate(root, content);
    await once(issuing.listen(0, "127.0.0.1"), "listening");
    issuer = newIssuer(`http://127.0.0.1:${(issuing.address() as AddressInfo).port}`);
    await loadJwtAuth(root, issuer);
    await loadTempNames(root, content.seed);
    await loadIdentityTokens(root, content);
  });
  after(async () => {
    await server.stop();
    issuing.close();
    rmSync(folder, { recursive: true });
  });

  const differences = () => verifySource(server.bao, keys.token, content);

  it("is verified as complete after a restart, in which the server fetches the JWT issuer's keys", async () => {
    await server.stop();
    asked = [];
    await server.start(SOURCE_STORAGE);
    await unseal(server.bao, keys.key);
    await server.active();
    root = baoSession(server.bao, keys.token);
    assert.deepEqual(await differences(), []);
    assert.deepEqual(asked, ["/.well-known/openid-configuration", "/keys"]);
  });

  needsFileStorage().it("has files and folders whose names end in .temp in the file storage", () => {
    const found = readdirSync(server.data, { recursive: true, withFileTypes: true })
      .filter(({ name }) => name.endsWith(".temp"))
      .map((entry) => `${entry.name}${entry.isDirectory() ? "/" : ""}`);
    assert.deepEqual(found.sort(), ["_bob.temp", "_notes.temp", "bob.temp/", "build.temp/"]);
  });

  it("is reported as incomplete if a namespace has lost a mount, an auth method or a policy", async () => {
    const [child, other] = ["team-a", "team-b"].map((name) => root.inNamespace(name)) as [
      BaoSession,
      BaoSession,
    ];
    await child.call("DELETE", `sys/mounts/${LATE}`);
    await other.call("DELETE", "sys/auth/userpass");
    await root.call("DELETE", `sys/policies/acl/reader-${LATE}`);
    const found = (await differences()).map((line) => /^namespace "[^"]*": \S+/.exec(line)?.[0]);
    assert.deepEqual(found, [
      'namespace "team-b": secret/data/reader',
      'namespace "": late/data/reader',
      'namespace "team-a": late/data/reader',
    ]);
  });

  it("is reported as incomplete if the JWT auth method, or an item whose name ends in .temp, is gone", async () => {
    const before = await differences();
    for (const path of [
      "sys/auth/jwt",
      "auth/userpass/users/bob.temp",
      "kv1/notes.temp",
      "kv1/build.temp/key",
    ])
      await root.call("DELETE", path);
    const found = (await differences()).filter((line) => !before.includes(line));
    assert.deepEqual(
      found.map((line) => line.split(":")[0]),
      [
        "login by auth/jwt/login",
        "login by auth/userpass/login/bob.temp",
        "kv1/build.temp/key",
        "kv1/notes.temp",
      ],
    );
  });

  it("is reported as incomplete if a namespace has lost its issuer of identity tokens", async () => {
    const before = await differences();
    for (const namespace of ["", "team-a"])
      await root.inNamespace(namespace).call("POST", "identity/oidc/config", { issuer: "" });
    const found = (await differences()).filter((line) => !before.includes(line));
    assert.deepEqual(
      found.map((line) => line.split(": found")[0]),
      ['namespace "": issuer of identity tokens', 'namespace "team-a": issuer of identity tokens'],
    );
  });

  it("is reported as incomplete if the root namespace has lost its KV mount, as some migrated stores do", async () => {
    await root.call("DELETE", "sys/mounts/secret");
    assert.match((await differences()).at(-1) ?? "", /^secret\/data\/rehearsal\/witness: found nothing/);
  });
});
