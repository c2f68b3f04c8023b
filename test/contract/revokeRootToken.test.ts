import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateRootNeedsToken } from "../../components/openbao/hardenNeeds";
import { sealStatus } from "../../components/openbao/openBaoStatus";
import { revokeRootToken } from "../../components/steps/harden/revokeRootToken";
import { rotateKey } from "../../components/steps/harden/rotateKey";
import { runPhases } from "../../components/steps/runStep";
import { ensureTools } from "../../rehearsal/tools/tools";
import { initialised, type Keys, RealBao } from "../support/realBao";
import { KEY_SECRET, realStep } from "../support/realStep";
import { prints } from "../support/printed";
import { conceal } from "../../components/openbao/keys/concealed";
import { underLease } from "../../components/access/underLease";
import type { AnyInput } from "../support/stepInputs";

describe("the steps rotate-key and revoke-root-token with the real OpenBao", () => {
  let folder: string;
  let server: RealBao;
  let keys: Keys;
  before(async () => {
    await ensureTools(() => undefined, ["bao"]);
    folder = mkdtempSync(join(tmpdir(), "root-"));
    server = new RealBao(folder);
    await server.start();
    keys = await initialised(server);
    const policy = readFileSync("docs/openbao-policy.hcl", "utf8");
    const path = "/v1/sys/policies/acl/raft-migration";
    await server.bao.request("PUT", path, { token: keys.token, body: { policy } });
    const lesser = policy.replace(/^path "sys\/(?:rotate|generate-root-token\/\*)" \{[^}]*\}/gm, "");
    await asRoot("PUT", "sys/policies/acl/lesser", { policy: lesser });
  });
  after(async () => {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function asRoot(method: string, path: string, body?: object, namespace?: string) {
    const reply = await server.bao.request(method, `/v1/${path}`, { token: keys.token, body, namespace });
    assert.ok(reply.status < 300, `${path}: ${JSON.stringify(reply.body)}`);
    return (reply.body as { data: Record<string, string> } | undefined)?.data ?? {};
  }

  /** A token that the root token makes, which is its parent. */
  async function made(policy: string): Promise<string> {
    const call = { token: keys.token, body: { policies: [policy] } };
    const { body } = await server.bao.request("POST", "/v1/auth/token/create", call);
    return (body as { auth: { client_token: string } }).auth.client_token;
  }

  /** The step's world with this token in the config's file. */
  function withToken(token: string, more: Partial<AnyInput> = {}) {
    const tokenFile = join(folder, "token");
    writeFileSync(tokenFile, token);
    const real = realStep(server, keys, { step: "revoke-root-token", tokenFile, ...more });
    return { ...real, context: { ...real.context, token: () => Promise.resolve(conceal(token)) } };
  }

  const isKnown = async (token: string) =>
    (await server.bao.request("GET", "/v1/auth/token/lookup-self", { token })).status === 200;

  it("refuses while the program has no other token, or another root token, or one that has ended", async () => {
    for (const token of [keys.token, await made("root"), "s.unknown"]) {
      const { context, kube } = withToken(token);
      await assert.rejects(runPhases(revokeRootToken, context), /I44/);
      assert.deepEqual(kube.writes, []);
    }
    assert.ok(await isKnown(keys.token));
  });

  it("makes one new encryption key, by whichever token may, and says which right is missing", async () => {
    const term = async () => Number((await asRoot("GET", "sys/key-status"))["term"]);
    const proved = async (policy: string) => {
      const fixture = withToken(await made(policy), { step: "rotate-key" });
      await assert.rejects(runPhases(rotateKey, fixture.context), /no restart has proved/);
      await fixture.context.journal.append({ step: "restart-sealed", beat: "done", observed: {} });
      return fixture;
    };
    const before = await term();
    const { context } = await proved("lesser");
    assert.deepEqual(await runPhases(rotateKey, context), { result: "done", observed: { term: before + 1 } });
    assert.equal((await runPhases(rotateKey, context)).result, "already-done");
    assert.equal(await term(), before + 1);

    const [own, lesser] = [await proved("raft-migration"), await proved("lesser")];
    for (const { kube } of [own, lesser]) kube.drop(KEY_SECRET);
    await assert.rejects(runPhases(rotateKey, lesser.context), prints(/\[F27\]$/m, /path "sys\/rotate" /));
    assert.equal((await runPhases(rotateKey, own.context)).result, "done");
    assert.equal((await runPhases(rotateKey, lesser.context)).result, "already-done");
  });

  it("refuses from 2.6 on while the other token could not make a root token", async () => {
    const { state, ...said } = await revokeRootToken.observe(withToken(await made("lesser")).context);
    const needsToken = generateRootNeedsToken((await sealStatus(server.bao)).version);
    assert.equal(state, needsToken ? "refuse" : "todo");
    assert.equal(JSON.stringify(said).includes("sys/generate-root-token/*"), needsToken);
  });

  it("refuses where the root token is in another key of the Secret than the config names", async () => {
    const { context, kube } = withToken(await made("raft-migration"));
    const init = Buffer.from(JSON.stringify({ keys: [keys.key], root_token: keys.token })).toString("base64");
    kube.put(KEY_SECRET, { data: { "init.json": init } });
    await assert.rejects(runPhases(revokeRootToken, context), prints(/keySecret\.rootToken init\.json/));
  });

  it("refuses while a certificate is leased, also in a child namespace, and leaves it valid", async () => {
    await asRoot("POST", "sys/namespaces/team", {});
    const inTeam = (path: string, body: object) => asRoot("POST", path, body, "team");
    await inTeam("sys/mounts/pki", { type: "pki" });
    await inTeam("pki/root/generate/internal", { common_name: "ca", key_type: "ec", ttl: "24h" });
    await inTeam("pki/roles/app", { allow_any_name: true, generate_lease: true, key_type: "ec" });
    const { serial_number: serial } = await inTeam("pki/issue/app", { common_name: "app", ttl: "1h" });
    const { context, kube } = withToken(await made("raft-migration"));
    await assert.rejects(
      runPhases(revokeRootToken, context),
      prints(/leases in team\/pki\/ \(1\)[^]*F103[^]*harden\.rootLeases revoke/),
    );
    assert.deepEqual(kube.writes, []);
    assert.equal((await asRoot("GET", `pki/cert/${serial}`, undefined, "team"))["revocation_time"], 0);
  });

  it("revokes it once the leases may end, leaves the tokens that it has made, and takes it out of the key Secret", async () => {
    const own = await made("raft-migration");
    const { context, kube } = withToken(own, { harden: { rootToken: "revoke", rootLeases: "revoke" } });
    const fence = { ...context.lease, assertHeld: () => Promise.reject(new Error("the Lease is lost")) };
    await assert.rejects(Promise.resolve(revokeRootToken.act(underLease(context, fence))), /Lease/);
    assert.ok(await isKnown(keys.token));
    assert.equal((await runPhases(revokeRootToken, context)).result, "done");
    assert.deepEqual([await isKnown(keys.token), await isKnown(own)], [false, true]);
    const { data } = kube.peek<{ data: object }>(KEY_SECRET)!;
    assert.deepEqual(Object.keys(data), ["unseal-key"]);
    assert.equal((await runPhases(revokeRootToken, context)).result, "already-done");
    // As a run leaves it that dies after it has revoked the token.
    const again = withToken(own);
    assert.equal((await runPhases(revokeRootToken, again.context)).result, "done");
    assert.deepEqual(Object.keys(again.kube.peek<{ data: object }>(KEY_SECRET)!.data), ["unseal-key"]);
    await assertRootCanBeMade(own);
  });

  /** As `bao operator generate-root` does. From 2.5.3 up to 2.6 only a setting of the listener allows it. */
  async function assertRootCanBeMade(token: string): Promise<void> {
    const { version } = await sealStatus(server.bao);
    if (/^2\.5\.(?:[3-9]|\d\d)/.test(version)) return;
    const path = generateRootNeedsToken(version) ? "/v1/sys/generate-root-token" : "/v1/sys/generate-root";
    const put = async (step: string, body: object) => {
      const reply = (await server.bao.request("PUT", `${path}/${step}`, { token, body })).body as {
        data?: object;
      };
      return (reply.data ?? reply) as { nonce?: string; complete?: boolean };
    };
    const { nonce } = await put("attempt", {});
    assert.equal((await put("update", { nonce, key: keys.key })).complete, true);
  }
});
