import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateRootNeedsToken } from "../../components/openbao/hardenNeeds.ts";
import { sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { revokeRootToken } from "../../components/steps/harden/revokeRootToken.ts";
import { rotateKey } from "../../components/steps/harden/rotateKey.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { initialised, type Keys, RealBao } from "../support/realServer/realBao.ts";
import { KEY_SECRET, realStep } from "../support/realServer/realStep.ts";
import { prints } from "../support/printed.ts";
import { conceal } from "../../components/openbao/keys/concealed.ts";
import { underLease } from "../../components/access/underLease.ts";
import type { AnyInput } from "../support/fixtures/stepInputs.ts";

describe("stage harden with the real OpenBao:", () => {
  let folder: string;
  let server: RealBao;
  let keys: Keys;
  before(async () => {
    await ensureBao();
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

  /** Creates a child token of the root token. */
  async function made(policy: string): Promise<string> {
    const call = { token: keys.token, body: { policies: [policy] } };
    const { body } = await server.bao.request("POST", "/v1/auth/token/create", call);
    return (body as { auth: { client_token: string } }).auth.client_token;
  }

  /** Returns the step's fixture, with this token in the file that the config names. */
  function withToken(token: string, more: Partial<AnyInput> = {}) {
    const tokenFile = join(folder, "token");
    writeFileSync(tokenFile, token);
    const real = realStep(server, keys, { step: "revoke-root-token", tokenFile, ...more });
    return { ...real, context: { ...real.context, token: () => Promise.resolve(conceal(token)) } };
  }

  const isKnown = async (token: string) =>
    (await server.bao.request("GET", "/v1/auth/token/lookup-self", { token })).status === 200;

  it("step revoke-root-token refuses if the program's own token is the root token, another root token or an invalid token", async () => {
    for (const token of [keys.token, await made("root"), "s.unknown"]) {
      const { context, kube } = withToken(token);
      await assert.rejects(runPhases(revokeRootToken, context), /I44/);
      assert.deepEqual(kube.writes, []);
    }
    assert.ok(await isKnown(keys.token));
  });

  it("step rotate-key rotates the encryption key once, with any token that may do so, and otherwise names the missing permission", async () => {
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

  it("step revoke-root-token refuses on OpenBao 2.6 or newer if the program's token could not generate a new root token", async () => {
    const { state, ...said } = await revokeRootToken.observe(withToken(await made("lesser")).context);
    const needsToken = generateRootNeedsToken((await sealStatus(server.bao)).version);
    assert.equal(state, needsToken ? "refuse" : "todo");
    assert.equal(JSON.stringify(said).includes("sys/generate-root-token/*"), needsToken);
  });

  it("step revoke-root-token refuses if the root token is under another key of the Secret than the config names", async () => {
    const { context, kube } = withToken(await made("raft-migration"));
    const init = Buffer.from(JSON.stringify({ keys: [keys.key], root_token: keys.token })).toString("base64");
    kube.put(KEY_SECRET, { data: { "init.json": init } });
    await assert.rejects(runPhases(revokeRootToken, context), prints(/keySecret\.rootToken init\.json/));
  });

  it("step revoke-root-token refuses while a certificate has a lease, even in a child namespace, and leaves the certificate valid", async () => {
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

  it("step revoke-root-token, with rootLeases revoke, revokes the root token but not its child tokens, and removes it from the key Secret", async () => {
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
    // This is the state after a run that died just after it had revoked the token.
    const again = withToken(own);
    assert.equal((await runPhases(revokeRootToken, again.context)).result, "done");
    assert.deepEqual(Object.keys(again.kube.peek<{ data: object }>(KEY_SECRET)!.data), ["unseal-key"]);
    await assertRootCanBeMade(own);
  });

  /**
   * Does what `bao operator generate-root` does. From 2.5.3 until 2.6, that needs a setting of the listener,
   * so those versions are skipped.
   */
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
