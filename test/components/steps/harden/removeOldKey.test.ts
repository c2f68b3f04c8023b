import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { removeOldKey } from "../../../../components/steps/harden/removeOldKey.ts";
import { readRootToken, readUnsealKey } from "../../../../components/openbao/keys/keySecret.ts";
import { hexOf, initOutputs, SHARES } from "../../../support/fixtures/initOutputs.ts";
import { SealFixture } from "../../../support/fixtures/sealFixture.ts";
import { KEY_SECRET, STATEFUL_SET, STEP_KEY, SECRETS } from "../../../support/fixtures/stepContext.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { reveal } from "../../../../components/openbao/keys/concealed.ts";
import { refuses } from "../../../support/refuses.ts";
import { underLease } from "../../../../components/access/underLease.ts";
import { OUR_LABELS } from "../../../../components/cluster/fieldOwners.ts";

const TOKEN = "s.canaryCanaryCanary000001";
const KEPT = `${SECRETS}/openbao-unseal-kept-1`;

describe("step remove-old-key (F26)", () => {
  let folder: string;
  beforeEach(() => (folder = tempFolder("old-key")));

  async function hardened() {
    const fixture = new SealFixture("remove-old-key");
    const data = { "unseal-key": "a2V5", "root-token": "dG9rZW4=" };
    for (const name of ["openbao-unseal", "openbao-unseal-kept-1"])
      fixture.kube.put(`${SECRETS}/${name}`, { metadata: { name, uid: name }, data });
    const keepKeyIn = join(folder, "key");
    const harden = { ...fixture.context.input.harden, keepKeyIn };
    const proved = async () => {
      await fixture.done("restart-sealed");
      await fixture.done("compare-hardened");
    };
    return { fixture, keepKeyIn, proved, context: fixture.with({ harden }) };
  }

  it("saves the old key to a private file, removes it from the key Secret and deletes the Secret's copy, but keeps the root token", async () => {
    const { fixture, context, keepKeyIn, proved } = await hardened();
    await proved();
    await runPhases(removeOldKey, context);
    assert.equal(readFileSync(keepKeyIn, "utf8"), `${STEP_KEY}\n`);
    assert.equal(statSync(keepKeyIn).mode & 0o777, 0o600);
    const held = fixture.kube.peek<{ data: object }>(`${SECRETS}/openbao-unseal`);
    assert.deepEqual(held?.data, { "root-token": "dG9rZW4=" });
    assert.equal(fixture.kube.peek(KEPT), undefined);
    assert.equal((await runPhases(removeOldKey, context)).result, "already-done");
  });

  it("deletes the fallback Secret of a reseed but not a user's similar Secret, and deletes nothing once the step is done", async () => {
    const { fixture, context, proved } = await hardened();
    const [ours, theirs] = [`${SECRETS}/openbao-unseal-init-a`, `${SECRETS}/openbao-unseal-init-b`];
    const data = { "unseal-key": "a2V5" };
    fixture.kube.put(ours, { metadata: { labels: OUR_LABELS }, data }).put(theirs, { data });
    await proved();
    await runPhases(removeOldKey, context);
    assert.equal(fixture.kube.peek(ours), undefined);
    assert.ok(fixture.kube.peek(theirs));
    fixture.kube.put(ours, { metadata: { labels: OUR_LABELS }, data });
    assert.equal((await runPhases(removeOldKey, context)).result, "already-done");
  });

  /**
   * Runs the step with this key Secret. Returns what is left of the Secret, and the lines of the saved file.
   */
  async function removedFrom(
    texts: Record<string, string | Buffer>,
    unsealKey: string | string[],
    rootToken: string,
  ) {
    const { fixture, context, keepKeyIn, proved } = await hardened();
    await proved();
    const keySecret = { name: "openbao-unseal", unsealKey, rootToken };
    const data = Object.fromEntries(
      Object.entries(texts).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
    );
    const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ data }) };
    fixture.kube
      .drop(KEPT)
      .put(`${SECRETS}/openbao-unseal`, { metadata: { name: "openbao-unseal", annotations }, data });
    const keys = () => readUnsealKey(fixture.kube, "openbao", keySecret);
    const own = { ...context, keys, input: { ...context.input, keySecret } };
    await runPhases(removeOldKey, own);
    assert.equal((await runPhases(removeOldKey, own)).result, "already-done");
    assert.equal(reveal(await readRootToken(fixture.kube, "openbao", keySecret)), TOKEN);
    const left = fixture.kube.peek<{ metadata: { annotations: object }; data: Record<string, string> }>(
      `${SECRETS}/openbao-unseal`,
    )!;
    assert.deepEqual(left.metadata.annotations, {});
    const text = Object.values(left.data)
      .map((one) => Buffer.from(one, "base64").toString())
      .join();
    return {
      names: Object.keys(left.data),
      text,
      kept: readFileSync(keepKeyIn, "utf8").trim().split("\n").map(hexOf),
    };
  }

  for (const [form, init] of Object.entries(initOutputs(SHARES, TOKEN)))
    it(`removes the key shares from a stored output of "bao operator init", and keeps the token in it (output format: ${form})`, async () => {
      const { text, kept } = await removedFrom({ init }, "init", "init");
      assert.deepEqual(kept, SHARES.map(hexOf));
      assert.doesNotMatch(text.replace(TOKEN, ""), /[\w+/\\]{30}/);
    });

  it("also removes shares of the old key from data keys that the config does not name, and keeps unrelated data", async () => {
    const [a = "", b = "", c = ""] = SHARES;
    const init = initOutputs(SHARES, TOKEN).JSON;
    const other = Buffer.alloc(33, 9).toString("base64");
    const { names, text, kept } = await removedFrom({ a, b, c: hexOf(c), init, other }, ["a", "b"], "init");
    assert.deepEqual([names, kept], [["init", "other"], SHARES.map(hexOf)]);
    assert.deepEqual(
      SHARES.filter((share) => text.includes(share) || text.includes(hexOf(share))),
      [],
    );
  });

  it("removes nothing until the servers were restarted without the old key, or if the file for the key has other content", async () => {
    const { fixture, context, keepKeyIn, proved } = await hardened();
    await assert.rejects(runPhases(removeOldKey, context), /no restart has proved/);
    await proved();
    writeFileSync(keepKeyIn, "another\n");
    await assert.rejects(runPhases(removeOldKey, context), /does not contain the old key/);
    assert.notEqual(fixture.kube.peek(KEPT), undefined);
  });

  it("deletes the copy but refuses to edit a key Secret that Flux writes, and is done once the key is gone from that Secret", async () => {
    const { fixture, context, proved } = await hardened();
    await proved();
    const labels = { "kustomize.toolkit.fluxcd.io/name": "apps" };
    const secret = { metadata: { name: "openbao-unseal", labels }, data: { "unseal-key": "a2V5" } };
    fixture.kube.put(`${SECRETS}/openbao-unseal`, secret);
    await assert.rejects(runPhases(removeOldKey, context), /written by Kustomization apps/);
    assert.equal(fixture.kube.peek(KEPT), undefined);
    fixture.kube.put(`${SECRETS}/openbao-unseal`, { ...secret, data: {} });
    assert.equal((await runPhases(removeOldKey, context)).result, "already-done");
  });

  it("saves another store's key, which a copy of the key Secret contains, to a file of its own before it deletes that copy", async () => {
    const { fixture, context, keepKeyIn, proved } = await hardened();
    await proved();
    const holding = (key: string) => ({ data: { "unseal-key": Buffer.from(key).toString("base64") } });
    const other = "0f".repeat(32);
    for (const path of [KEY_SECRET, KEPT]) fixture.kube.patch(path, holding(STEP_KEY));
    const name = "openbao-unseal-kept-2";
    fixture.kube.put(`${SECRETS}/${name}`, { metadata: { name, uid: name }, ...holding(other) });
    const file = `${keepKeyIn}.${name}`;

    writeFileSync(file, "something else\n");
    await refuses(runPhases(removeOldKey, context), "F87", /already exists/);
    assert.notEqual(fixture.kube.peek(`${SECRETS}/${name}`), undefined);
    rmSync(file);

    await runPhases(removeOldKey, context);
    assert.deepEqual(readdirSync(folder).sort(), ["key", `key.${name}`]);
    assert.deepEqual([readFileSync(file, "utf8"), statSync(file).mode & 0o777], [`${other}\n`, 0o600]);
    assert.equal(readFileSync(keepKeyIn, "utf8"), `${STEP_KEY}\n`);
    assert.equal(fixture.kube.peek(`${SECRETS}/${name}`), undefined);
    assert.ok(fixture.said.some((line) => line.includes(file)) && !fixture.said.join().includes(other));
  });

  it("refuses to change a key Secret that another object owns (I49)", async () => {
    const { fixture, context, proved } = await hardened();
    await proved();
    fixture.kube.patch(KEY_SECRET, {
      metadata: { ownerReferences: [{ kind: "SealedSecret", name: "keys" }] },
    });
    const before = fixture.kube.peek(KEY_SECRET);
    await refuses(runPhases(removeOldKey, context), "I49", /is written by another object/);
    assert.deepEqual(fixture.kube.peek(KEY_SECRET), before);
  });

  it("fails if something writes the old key back into the Secret at once (I49)", async () => {
    const { fixture, context, proved } = await hardened();
    await proved();
    const before = fixture.kube.peek<{ data: object }>(KEY_SECRET)!;
    fixture.kube.onWrite(({ path }) => path === KEY_SECRET && void fixture.kube.put(path, before));
    await refuses(
      runPhases(removeOldKey, context),
      "I49",
      /in the cluster again, in Secret openbao-unseal\./,
    );
  });

  for (const [what, server, volumes] of [
    [
      "an unseal hook",
      { lifecycle: { postStart: { exec: { command: ["bao", "operator", "unseal"] } } } },
      [],
    ],
    ["a variable", { env: [{ name: "KEY", valueFrom: { secretKeyRef: { name: "openbao-unseal" } } }] }, []],
    ["a volume", {}, [{ name: "key", secret: { secretName: "openbao-unseal" } }]],
  ] as const)
    it(`refuses, and changes no Secret, while the pods still use the old key through ${what} (F53)`, async () => {
      const { fixture, context, proved } = await hardened();
      await proved();
      const spec = { containers: [{ name: "openbao", ...server }], volumes };
      fixture.kube.patch(STATEFUL_SET, { spec: { template: { spec } } });
      await refuses(runPhases(removeOldKey, context), "F53", /the pods still/);
      assert.deepEqual(
        fixture.kube.writes.filter(({ path }) => path.startsWith(SECRETS)),
        [],
      );
    });

  it("removes nothing once it has lost the Lease to another run (F9)", async () => {
    const { fixture, context, proved } = await hardened();
    await proved();
    const lost = new Error("the Lease is lost");
    const fence = { ...context.lease, assertHeld: () => Promise.reject(lost) };
    await assert.rejects(Promise.resolve(removeOldKey.act(underLease(context, fence))), lost);
    assert.notEqual(fixture.kube.peek(KEPT), undefined);
  });
});
