import assert from "node:assert/strict";
import { mock } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { prepareKeyWriter } from "../../../../../components/openbao/keys/keySecretWriter.ts";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { UnexpectedReply } from "../../../../../components/openbao/openBaoStatus.ts";
import { init } from "../../../../../components/steps/cutover/init.ts";
import {
  base64,
  CLAIM,
  EmptyStoreFixture,
  keySecretOf,
} from "../../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET } from "../../../../support/fixtures/stepContext.ts";
import { FakeKube } from "../../../../support/fakes/fakeKube.ts";
import { refuses, rejection } from "../../../../support/refuses.ts";
import { concealedKeys } from "../../../../support/fixtures/concealedKeys.ts";

describe("step init, once the server has returned the new keys (F15),", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("reseed").ready()));

  const run = () => empty.run(init);
  const killed = { is: true };

  /** Interrupts a run after it stored the new keys in the Secret, and before it unsealed the server. */
  async function storedAndSealed(): Promise<void> {
    killed.is = true;
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/unseal" && killed.is) throw new Error("killed here");
    });
    await assert.rejects(run(), /killed here|to be unsealed/);
    killed.is = false;
    assert.equal(empty.stored("unseal-key"), "made-key-1");
  }

  it("stores them in the key Secret first, so that they are not lost if it then fails to record its progress", async () => {
    let fails = true;
    empty.kube.answer("mergePatch", CLAIM, () => {
      if (fails) throw new KubeError("no answer", 0, "Reset");
      return undefined;
    });
    await assert.rejects(run(), /no answer/);
    assert.equal(empty.stored("unseal-key"), "made-key-1");
    assert.equal(empty.stored("root-token"), "made-token-1");
    fails = false;
    assert.equal((await run()).result, "done");
    assert.equal(empty.server.inits, 1);
    assert.equal(empty.claim?.["state"], "kept");
  });

  it("succeeds if its unseal request fails with HTTP 500 because the user's hook unsealed the server at the same time", async () => {
    await storedAndSealed();
    let met = 0;
    empty.server.before.push((name) => {
      if (name !== "PUT /v1/sys/unseal") return;
      met++;
      empty.server.sealed = false;
      throw new UnexpectedReply("invalid key size 0", 500);
    });
    assert.equal((await run()).result, "done");
    assert.equal(met, 1);
  });

  it("reports a timeout, and not lost keys, if its unseal requests keep failing for another reason than a wrong key", async () => {
    await storedAndSealed();
    killed.is = true;
    const error = await rejection(run());
    assert.ok(error instanceof KubeError && error.reason === "Timeout", String(error));
  });

  it("reports the server's error, and not a lost token, if the token lookup fails with HTTP 500", async () => {
    await storedAndSealed();
    empty.server.before.push((name) => {
      if (name === "GET /v1/auth/token/lookup-self") throw new UnexpectedReply("HTTP 500", 500);
    });
    await assert.rejects(run(), UnexpectedReply);
  });

  it("refuses if the key Secret later has an unseal key that the server rejects as wrong", async () => {
    await storedAndSealed();
    empty.kube.put(KEY_SECRET, keySecretOf("of-another-time", "t"));
    await refuses(run(), "F26");
  });
});

describe("writing the new keys to the key Secret while the API server is unreachable (F11)", () => {
  const REF = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
  const keys = concealedKeys({ unsealKey: "new-key", rootToken: "new-token" });
  beforeEach(() => {
    mock.timers.enable({ apis: ["setTimeout", "Date"], now: Date.now() });
    mock.method(performance, "now", () => Date.now());
  });
  afterEach(() => {
    mock.timers.reset();
    mock.restoreAll();
  });

  /** Writes the keys while the API server is unreachable for `seconds` of simulated time. */
  async function writeAfter(kube: FakeKube, seconds: number): Promise<void> {
    const write = await prepareKeyWriter(kube, "openbao", REF);
    const back = Date.now() + seconds * 1000;
    kube.answer("*", /\/secrets/, () => {
      if (Date.now() < back) throw new KubeError("connect ECONNREFUSED", 0, "ECONNREFUSED");
      return undefined;
    });
    let over = false;
    const writing = write(keys).finally(() => (over = true));
    writing.catch(() => undefined);
    while (!over) {
      await turn();
      mock.timers.tick(500);
    }
    return writing;
  }

  it("is retried, and succeeds after an outage of 60 seconds", async () => {
    const kube = new FakeKube();
    await writeAfter(kube, 60);
    const stored = kube.peek<{ data: Record<string, string> }>(KEY_SECRET);
    assert.equal(stored?.data["unseal-key"], base64("new-key"));
    assert.equal(stored?.data["root-token"], base64("new-token"));
  });

  it("fails, and says that the new keys are lost, if the API server never comes back", async () => {
    await assert.rejects(writeAfter(new FakeKube(), Infinity), /the new keys are lost/);
  });
});
