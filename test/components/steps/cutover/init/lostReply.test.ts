import assert from "node:assert/strict";
import { KubeError } from "../../../../../components/cluster/kubeClient";
import { OpenBaoUnreachable, NoAnswer } from "../../../../../components/openbao/openBaoClient";
import { init } from "../../../../../components/steps/cutover/init";
import { restore } from "../../../../../components/steps/cutover/restore";
import {
  base64,
  CLAIM,
  EmptyStoreFixture,
  keySecretOf,
  THEIRS,
} from "../../../../support/fixtures/emptyStoreFixture";
import { KEY_SECRET } from "../../../../support/fixtures/stepContext";
import { refuses, rejection } from "../../../../support/refuses";
import { printed } from "../../../../support/printed";

const SEAL = "GET /v1/sys/seal-status";

const silent = () => new OpenBaoUnreachable("openbao-0: silent", { cause: new NoAnswer("late") });

describe("step init after an init call whose keys reached nobody (F15)", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("reseed").ready()));

  const run = () => empty.run(init);

  it("the connection breaks while the server makes the store: it is known as this run's (F14, F15)", async () => {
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

  it("a lost reply of init: it holds, and the next run takes the empty store away and makes it anew (F15)", async () => {
    empty.killAt("after", "PUT /v1/sys/init", new OpenBaoUnreachable("cut"));
    await refuses(run(), "F15", /The next run sets that store aside/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
    empty.server.after.length = 0;
    await run();
    assert.deepEqual([empty.server.inits, empty.wipes], [2, 1]);
    assert.equal(empty.stored("unseal-key"), "made-key-2");
  });

  it("died between init and the write: the empty store is made anew, and never one with held keys (F13, F15)", async () => {
    empty.killAt("after", "PUT /v1/sys/init");
    await assert.rejects(run(), /killed here/);
    empty.server.after.length = 0;
    await run();
    assert.deepEqual([empty.server.inits, empty.wipes], [2, 1]);
    assert.equal(empty.stored("unseal-key"), "made-key-2");
  });

  it("the server cannot open its audit log: it holds and says so, and goes on once it can (F36)", async () => {
    empty.server.auditOpens = false;
    await refuses(run(), "F15", /audit log/);
    await refuses(run(), "F15", /audit log/);
    assert.equal(empty.stored("unseal-key"), "REPLACE_AFTER_INIT");
    empty.server.auditOpens = true;
    await run();
    assert.equal(empty.stored("unseal-key"), "made-key-3");
  });

  it("keys lost, and somebody has unsealed the store since: nothing is taken away (F15, F57)", async () => {
    empty.killAt("after", "PUT /v1/sys/init", new OpenBaoUnreachable("cut"));
    await refuses(run(), "F15");
    empty.server.sealed = false;
    await refuses(run(), "F26", /rm -rf \/openbao\/data\/vault\.db/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
  });

  it("keys lost, and somebody has written the key Secret since: nothing is taken away (F26)", async () => {
    empty.killAt("after", "PUT /v1/sys/init", new OpenBaoUnreachable("cut"));
    await refuses(run(), "F15");
    await empty.kube.mergePatch(KEY_SECRET, keySecretOf("x", "y"));
    await refuses(run(), "F26", /openbao-unseal-init-/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
  });

  it("the init call made no store, and somebody makes one by hand since: never taken away (F15, F57)", async () => {
    empty.killAt("before", "PUT /v1/sys/init", new OpenBaoUnreachable("refused"));
    await assert.rejects(run(), /refused/);
    empty.server.before.length = 0;
    // Used, and sealed by a restart of its pod.
    empty.server.store = THEIRS;
    await refuses(run(), "F57");
    assert.deepEqual([empty.server.store, empty.wipes], [THEIRS, 0]);
  });

  it("the new keys lie beside a key Secret that still waits: their store is not taken away (F15, F26)", async () => {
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

  it("another initialises the server just before the call: refused, and never taken away (F57)", async () => {
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") empty.server.store ??= THEIRS;
    });
    await refuses(run(), "F57");
    await refuses(run(), "F57");
    assert.deepEqual([empty.server.store, empty.wipes], [THEIRS, 0]);
  });

  it("the store is in use, and its key Secret was written over: its keys are named, and nothing to remove (F15, F26)", async () => {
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

describe("a store that another program makes after a run has died in front of its init call, and that is sealed (F57)", () => {
  for (const [method, step] of [
    ["restore", restore],
    ["reseed", init],
  ] as const)
    it(`lies aside, whole, when ${method} has made its own`, async () => {
      const empty = await new EmptyStoreFixture(method).ready();
      empty.killAt("before", "PUT /v1/sys/init");
      await assert.rejects(empty.run(step), /killed here/);
      empty.server.before.length = 0;
      // What is killed says no more that its call made nothing.
      empty.kube.put(CLAIM, { data: { state: "calling", holder: "dead", pod: "openbao-0" } });
      empty.server.store = THEIRS;
      await empty.run(step);
      assert.deepEqual([...empty.aside.values()], [THEIRS]);
    });
});

describe("a store that is being opened", () => {
  it("was not initialised when it says so after its silence: nobody is told to take it away (F15)", async () => {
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

  it("is not called shut for ever because the key Secret could not be read (F15)", async () => {
    const empty = await new EmptyStoreFixture("reseed").ready();
    empty.killAt("after", "PUT /v1/sys/init");
    await assert.rejects(empty.run(init), /killed here/);
    empty.kube.fail("get", KEY_SECRET, 503);
    await assert.rejects(empty.run(init), { name: "KubeError", status: 503 });
  });
});
