import assert from "node:assert/strict";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { OpenBaoUnreachable, NoAnswer } from "../../../../../components/openbao/openBaoClient.ts";
import { init } from "../../../../../components/steps/cutover/init.ts";
import { restore } from "../../../../../components/steps/cutover/restore.ts";
import {
  base64,
  CLAIM,
  EmptyStoreFixture,
  keySecretOf,
  THEIRS,
} from "../../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET } from "../../../../support/fixtures/stepContext.ts";
import { refuses, rejection } from "../../../../support/refuses.ts";
import { printed } from "../../../../support/printed.ts";

const SEAL = "GET /v1/sys/seal-status";

const silent = () => new OpenBaoUnreachable("openbao-0: silent", { cause: new NoAnswer("late") });

describe("step init, when the keys of a new store may be lost (F15),", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("reseed").ready()));

  const run = () => empty.run(init);

  it("recognises a store that appears only after its init request was cut off, and replaces that store in the next run (F14, F15)", async () => {
    empty.server.after.push((name) => {
      if (name !== "PUT /v1/sys/init") return;
      const made = empty.server.store;
      empty.server.store = undefined;
      setTimeout(() => (empty.server.store = made), 300);
      throw new OpenBaoUnreachable("cut");
    });
    await refuses(run(), "F15", /The next run sets that store aside/);
    empty.server.after.length = 0;
    await run();
    assert.equal(empty.stored("unseal-key"), "made-key-2");
  });

  it("refuses if the reply to the init request is lost, and the next run discards the empty store and initialises again (F15)", async () => {
    empty.killAt("after", "PUT /v1/sys/init", new OpenBaoUnreachable("cut"));
    await refuses(run(), "F15", /The next run sets that store aside/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
    empty.server.after.length = 0;
    await run();
    assert.deepEqual([empty.server.inits, empty.wipes], [2, 1]);
    assert.equal(empty.stored("unseal-key"), "made-key-2");
  });

  it("discards the empty store and initialises again if a run was interrupted before it stored the keys (F13, F15)", async () => {
    empty.killAt("after", "PUT /v1/sys/init");
    await assert.rejects(run(), /killed here/);
    empty.server.after.length = 0;
    await run();
    assert.deepEqual([empty.server.inits, empty.wipes], [2, 1]);
    assert.equal(empty.stored("unseal-key"), "made-key-2");
  });

  it("names the audit log as the cause if the server cannot open it, and succeeds once the server can (F36)", async () => {
    empty.server.auditOpens = false;
    await refuses(run(), "F15", /audit log/);
    await refuses(run(), "F15", /audit log/);
    assert.equal(empty.stored("unseal-key"), "REPLACE_AFTER_INIT");
    empty.server.auditOpens = true;
    await run();
    assert.equal(empty.stored("unseal-key"), "made-key-3");
  });

  it("does not discard a store whose keys were lost if somebody has unsealed it since (F15, F57)", async () => {
    empty.killAt("after", "PUT /v1/sys/init", new OpenBaoUnreachable("cut"));
    await refuses(run(), "F15");
    empty.server.sealed = false;
    await refuses(run(), "F26", /rm -rf \/openbao\/data\/vault\.db/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
  });

  it("does not discard a store whose keys were lost if somebody has written to the key Secret since (F26)", async () => {
    empty.killAt("after", "PUT /v1/sys/init", new OpenBaoUnreachable("cut"));
    await refuses(run(), "F15");
    await empty.kube.mergePatch(KEY_SECRET, keySecretOf("x", "y"));
    await refuses(run(), "F26", /openbao-unseal-init-/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
  });

  it("does not discard a store that somebody initialised by hand after the step's own request had failed (F15, F57)", async () => {
    empty.killAt("before", "PUT /v1/sys/init", new OpenBaoUnreachable("refused"));
    await assert.rejects(run(), /refused/);
    empty.server.before.length = 0;
    // Somebody has used this store, and a restart of the pod has sealed it.
    empty.server.store = THEIRS;
    await refuses(run(), "F57");
    assert.deepEqual([empty.server.store, empty.wipes], [THEIRS, 0]);
  });

  it("does not discard a store whose keys could only be saved in a separate Secret, and continues once the key Secret has them (F15, F26)", async () => {
    let denied = true;
    empty.kube.answer("mergePatch", KEY_SECRET, (_path, query, body) => {
      const keys = (body as { data?: Record<string, string> }).data;
      if (!denied || query["dryRun"] !== undefined || keys?.["unseal-key"] !== base64("made-key-1"))
        return undefined;
      throw new KubeError("changed meanwhile", 409, "Conflict");
    });
    await refuses(run(), "F26", /They are in Secret "openbao-unseal-init-/);
    denied = false;
    await refuses(run(), "F26", /openbao-unseal-init-/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
    await empty.kube.mergePatch(KEY_SECRET, keySecretOf("made-key-1", "made-token-1"));
    await run();
    assert.equal(empty.server.inits, 1);
  });

  it("refuses, and never discards the store, if another program initialises the server just before the step's request (F57)", async () => {
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") empty.server.store ??= THEIRS;
    });
    await refuses(run(), "F57");
    await refuses(run(), "F57");
    assert.deepEqual([empty.server.store, empty.wipes], [THEIRS, 0]);
  });

  it("names the Secret with the copy of the keys, and advises no deletion, if the key Secret of a working store was overwritten (F15, F26)", async () => {
    let dead = true;
    empty.kube.onWrite(({ path, body }) => {
      const state = (body as { data?: Record<string, string> } | undefined)?.data?.["state"];
      if (dead && path === CLAIM && state === "kept") throw new Error("killed here");
    });
    await assert.rejects(run(), /killed here/);
    dead = false;
    await empty.kube.mergePatch(KEY_SECRET, keySecretOf("x", "y"));
    const error = await rejection(run());
    assert.match(printed(error), /openbao-unseal-kept-/);
    assert.doesNotMatch(String(error), /rm -rf/);
  });
});

describe("a sealed store that another program initialised after a run was killed just before its own init request (F57)", () => {
  for (const [method, step] of [
    ["restore", restore],
    ["reseed", init],
  ] as const)
    it(`is moved aside intact when migration method ${method} creates its own store`, async () => {
      const empty = await new EmptyStoreFixture(method).ready();
      empty.killAt("before", "PUT /v1/sys/init");
      await assert.rejects(empty.run(step), /killed here/);
      empty.server.before.length = 0;
      // A killed process cannot record that its request created no store.
      empty.kube.put(CLAIM, { data: { state: "calling", holder: "dead", pod: "openbao-0" } });
      empty.server.store = THEIRS;
      await empty.run(step);
      assert.deepEqual([...empty.aside.values()], [THEIRS]);
    });
});

describe("step init does not report the keys as lost", () => {
  it("if its init request timed out and the server later says that it is not initialised (F15)", async () => {
    const empty = await new EmptyStoreFixture("reseed").ready();
    let quiet = 0;
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") {
        quiet = 1;
        throw silent();
      }
      if (name === SEAL && quiet-- > 0) throw silent();
    });
    await assert.rejects(empty.run(init), OpenBaoUnreachable);
  });

  it("if the API server only fails to return the key Secret (F15)", async () => {
    const empty = await new EmptyStoreFixture("reseed").ready();
    empty.killAt("after", "PUT /v1/sys/init");
    await assert.rejects(empty.run(init), /killed here/);
    empty.kube.fail("get", KEY_SECRET, 503);
    await assert.rejects(empty.run(init), { name: "KubeError", status: 503 });
  });
});
