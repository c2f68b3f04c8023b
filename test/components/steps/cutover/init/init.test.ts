import assert from "node:assert/strict";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../../../components/cluster/kubeObject.ts";
import { provenKey } from "../../../../../components/server/unseal/provenKey.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { init } from "../../../../../components/steps/cutover/init.ts";
import { prepareKeyWriter } from "../../../../../components/openbao/keys/keySecretWriter.ts";
import {
  base64,
  CLAIM,
  EmptyStoreFixture,
  keySecretOf,
  THEIRS,
} from "../../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET, SCALE } from "../../../../support/fixtures/stepContext.ts";
import { FakeKube } from "../../../../support/fakes/fakeKube.ts";
import { refuses } from "../../../../support/refuses.ts";
import { concealedKeys } from "../../../../support/fixtures/concealedKeys.ts";

const ESCROW = "openbao-unseal-before-reseed";

describe("step init, which initialises the new store of a reseed,", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("reseed").ready()));

  const run = () => empty.run(init);
  const secrets = () =>
    empty.kube.writes.filter(
      ({ path, query }) => path.includes("/secrets") && query?.["dryRun"] === undefined,
    );

  it("puts the new keys into the key Secret, and keeps the old keys in a separate immutable Secret", async () => {
    const old = empty.stored("unseal-key");
    await run();
    assert.equal(empty.stored("unseal-key"), "made-key-1");
    assert.equal(empty.stored("root-token"), "made-token-1");
    assert.equal(empty.stored("unseal-key", ESCROW), old);
    const escrow = empty.kube.peek(`/api/v1/namespaces/openbao/secrets/${ESCROW}`) as object;
    assert.equal((escrow as { immutable?: boolean }).immutable, true);
    assert.equal(empty.server.sealed, false);
    assert.equal(empty.claim?.["state"], "kept");
  });

  it("copies the new keys to another Secret, and stops Flux from reconciling the key Secret, because Git has the old keys (I49, F26)", async () => {
    const { observed } = await run();
    const copy = String(observed["keyCopy"]);
    assert.match(copy, /^openbao-unseal-kept-[0-9a-f]{12}$/);
    assert.deepEqual(
      [empty.stored("unseal-key", copy), empty.stored("root-token", copy)],
      ["made-key-1", "made-token-1"],
    );
    const { metadata } = empty.kube.peek<KubeObject>(KEY_SECRET)!;
    assert.equal(metadata?.annotations?.["kustomize.toolkit.fluxcd.io/reconcile"], "disabled");
  });

  it("records which key is the new one, so that the old key is refused if it is put back into the key Secret (F26)", async () => {
    const old = empty.kube.peek<KubeObject & { data: object }>(KEY_SECRET)!.data;
    await run();
    await provenKey(empty.context);
    await empty.kube.mergePatch(KEY_SECRET, { data: old });
    await assert.rejects(provenKey(empty.context), /\[F26\]$/);
  });

  it("finds nothing to do the second time, and neither initialises nor writes the keys again", async () => {
    await run();
    const writes = secrets().length;
    assert.equal((await run()).result, "already-done");
    assert.equal(empty.server.inits, 1);
    assert.equal(secrets().length, writes);
  });

  it("starts and initialises a server that was left stopped on its empty store, without discarding that store (F1)", async () => {
    await empty.kube.mergePatch(SCALE, {
      spec: { replicas: 0 },
    });
    await run();
    assert.equal(empty.stored("unseal-key"), "made-key-1");
    assert.equal(empty.wipes, 0);
  });

  it("does not initialise the server if a dry run shows that the key Secret cannot be written (I29)", async () => {
    empty.kube.answer("mergePatch", KEY_SECRET, (path, query) => {
      if (query["dryRun"] === undefined) return undefined;
      throw new Error(`${path}: forbidden`);
    });
    await assert.rejects(run(), /forbidden/);
    assert.equal(empty.server.inits, 0);
  });

  it("leaves the old keys in the key Secret, and does not initialise, if it cannot create their backup Secret (O3)", async () => {
    empty.kube.fail("create", /secrets$/, 403);
    await assert.rejects(run());
    assert.notEqual(empty.stored("unseal-key"), "REPLACE_AFTER_INIT");
    assert.equal(empty.server.inits, 0);
  });

  it("refuses if the backup Secret for the old keys already exists with other keys (F26)", async () => {
    empty.kube.put(`/api/v1/namespaces/openbao/secrets/${ESCROW}`, keySecretOf("x", "y"));
    await refuses(run(), "F26", /its keys differ from/);
    assert.equal(empty.server.inits, 0);
  });

  it("succeeds if the new keys were written to the Secret but the API server's reply was lost (F13)", async () => {
    let lost = false;
    empty.kube.onWrite(({ path, query, body }) => {
      const keys = (body as { data?: Record<string, string> } | undefined)?.data;
      const wrote = path === KEY_SECRET && query?.["dryRun"] === undefined;
      if (!wrote || lost || keys?.["unseal-key"] !== base64("made-key-1")) return;
      lost = true;
      throw new KubeError("reset", 0, "Reset");
    });
    await run();
    assert.equal(empty.stored("unseal-key"), "made-key-1");
    assert.equal(empty.server.inits, 1);
  });

  it("saves the new keys in a separate Secret and refuses if somebody else fills the key Secret during the init (I2, F26)", async () => {
    empty.server.after.push((name) => {
      if (name !== "PUT /v1/sys/init") return;
      empty.kube.put(KEY_SECRET, keySecretOf("theirs", "theirs"));
    });
    await refuses(run(), "F26", /They are in Secret "openbao-unseal-init-/);
    assert.equal(empty.stored("unseal-key"), "theirs");
    const saved = empty.kube.writes
      .filter(({ verb, path }) => verb === "create" && path.endsWith("/secrets"))
      .map(({ body }) => body as { metadata: { name: string } })
      .at(-1)!;
    assert.equal(empty.stored("unseal-key", saved.metadata.name), "made-key-1");
  });

  it("refuses, and leaves the key Secret unchanged, if another program has already initialised the server (F57)", async () => {
    empty.server.store = THEIRS;
    const keys = empty.secretVersion;
    await refuses(run(), "F57");
    assert.equal(empty.server.inits, 0);
    assert.equal(empty.secretVersion, keys, "the key Secret is as it was");
  });

  it("refuses, and does not unseal, if another program initialises the server and overwrites the key Secret after the first check (F57)", async () => {
    empty.kube.onWrite(({ path }) => {
      if (!path.endsWith("-journal") || empty.server.store !== undefined) return;
      empty.server.store = THEIRS;
      const data = { "unseal-key": base64("theirs"), "root-token": base64("theirs") };
      empty.kube.put(KEY_SECRET, { data });
    });
    await refuses(run(), "F57", /a setup Job of your own/);
    assert.equal(empty.server.inits, 0);
    assert.equal(empty.server.sealed, true, "nobody opens a stranger's store");
  });

  it("initialises the server only once if two runs execute it at the same time (F8)", async () => {
    const other = { ...empty.context, lease: { ...empty.context.lease, holder: "other" } };
    await Promise.allSettled([run(), runPhases(init, other)]);
    const asked = empty.server.requests.filter((request) => request === "PUT /v1/sys/init");
    assert.deepEqual([asked.length, empty.server.inits], [1, 1]);
    assert.equal(empty.stored("unseal-key"), "made-key-1");
  });

  it("does not initialise the server again if the journal's record of the step is lost (F5)", async () => {
    await run();
    empty.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    await empty.ready();
    await run();
    assert.equal(empty.server.inits, 1);
    assert.equal(empty.kube.peek<{ data: { state: string } }>(CLAIM)?.data.state, "kept");
  });
});

describe("prepareKeyWriter, which prepares the key Secret for new keys (hazards I2, F25),", () => {
  const REF = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
  const keys = concealedKeys({ unsealKey: "new-key", rootToken: "new-token" });

  it("refuses a Secret that already has an unseal key or a root token", async () => {
    for (const data of [
      { "unseal-key": base64("old"), "root-token": base64("REPLACE_AFTER_INIT") },
      { "unseal-key": base64(""), "root-token": base64("old") },
    ]) {
      const kube = new FakeKube().put(KEY_SECRET, { data });
      await assert.rejects(prepareKeyWriter(kube, "openbao", REF), /already has a key/);
      assert.deepEqual(kube.writes, []);
    }
  });

  it("returns a writer that stores the keys if the Secret is missing or has only placeholders", async () => {
    const placeholder = base64("REPLACE_AFTER_INIT");
    for (const kube of [
      new FakeKube(),
      new FakeKube().put(KEY_SECRET, { data: { "unseal-key": placeholder, "root-token": placeholder } }),
    ]) {
      await (
        await prepareKeyWriter(kube, "openbao", REF)
      )(keys);
      assert.equal(
        kube.peek<{ data: Record<string, string> }>(KEY_SECRET)?.data["unseal-key"],
        base64("new-key"),
      );
    }
  });

  it("makes only dry runs itself, and does not create the Secret", async () => {
    const kube = new FakeKube();
    await prepareKeyWriter(kube, "openbao", REF);
    assert.equal(kube.peek(KEY_SECRET), undefined);
    assert.equal(
      kube.writes.every(({ query }) => query?.["dryRun"] === "All"),
      true,
    );
  });
});
