import assert from "node:assert/strict";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { NoKey, readUnsealKey } from "../../../../components/openbao/keys/keySecret.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import {
  inventoryKey,
  loadInventory,
  saveInventory,
} from "../../../../components/openbao/inventory/inventoryStore.ts";
import { keyFingerprint } from "../../../../components/openbao/keys/proveKey.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { hasProvenKey } from "../../../../components/server/unseal/provenKey.ts";
import { ensureUnsealed } from "../../../../components/server/unseal/unseal.ts";
import { waitForSealStatus } from "../../../../components/server/serverWaits.ts";
import { keyProof } from "../../../../components/steps/backup/keyProof.ts";
import { trial } from "../../../../components/steps/backup/trial.ts";
import { served } from "../../../support/fakes/comparing.ts";
import { provesKeys } from "../../../support/fakes/keyProofJobs.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { sealedStore } from "../../../support/fixtures/sealedStore.ts";
import { keyShares, SharedServer } from "../../../support/fixtures/sharedSeal.ts";
import { STEP_KEY, StepFixture, POD } from "../../../support/fixtures/stepContext.ts";
import { logTo, printed, prints } from "../../../support/printed.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";

const SECRET = "/api/v1/namespaces/openbao/secrets/openbao-unseal";
const NAMES = ["a", "b", "c"];
const KEY_SECRET = { name: "openbao-unseal", unsealKey: NAMES, rootToken: "root-token" };

/** Stores these shares in the key Secret, under the names a, b and c. */
function sharing(fixture: StepFixture, shares = keyShares()): AnyContext {
  const data = Object.fromEntries(
    NAMES.map((name, at) => [name, Buffer.from(shares[at]!).toString("base64")]),
  );
  fixture.kube.put(SECRET, { data });
  return {
    ...fixture.context,
    input: { ...fixture.context.input, keySecret: KEY_SECRET },
    keys: () => readUnsealKey(fixture.kube, "openbao", KEY_SECRET),
  };
}

/** Unseals openbao-0, and returns what the run has printed. */
async function open(ctx: AnyContext, server: SharedServer, during = () => {}): Promise<string[]> {
  const said: string[] = [];
  const own = { ...ctx, bao: () => server, log: logTo(said) };
  const opened = ensureUnsealed(own, "openbao-0", await waitForSealStatus(own, "openbao-0"));
  during();
  await opened;
  return said;
}

describe("several key shares in the key Secret", () => {
  simulateTime();

  it("are sent one after another, and only until the server is unsealed", async () => {
    const server = new SharedServer();
    await open(sharing(new StepFixture("unseal-0")), server);
    assert.deepEqual([server.sealed, server.given], [false, keyShares().slice(0, 2)]);
  });

  it("unseal the server even if a run that died has already sent one share", async () => {
    const server = new SharedServer();
    server.give(keyShares()[0]!);
    await open(sharing(new StepFixture("unseal-0")), server);
    assert.equal(server.sealed, false);
  });

  it("are refused if the config names one share and the server needs two (F24)", () =>
    assert.rejects(
      open(new StepFixture("unseal-0").context, new SharedServer()),
      /needs 2 key shares.*names 1/,
    ));

  it("are reported by name, never by value, if they are duplicates, differ in length or are malformed (F25)", async () => {
    const [first, second] = keyShares() as [string, string];
    const fixture = new StepFixture("unseal-0");
    const fault = (shares: string[]) =>
      sharing(fixture, shares)
        .keys()
        .then(
          () => assert.fail("a key"),
          (error: Error) => {
            assert.equal(error instanceof NoKey, true);
            for (const share of shares) assert.equal(error.message.includes(share), false);
            return error.message;
          },
        );
    assert.match(await fault([first, second, first]), /"a" and "c" contain the same key share/);
    assert.match(await fault([first, second, "0102"]), /"a" and "c" differ in length/);
    assert.match(
      await fault([first, "not a key", second]),
      /"b" of Secret "openbao-unseal" is neither a single key or token/,
    );
  });

  it("are proven as the key that they combine to, so other shares of the same key also count as proven", async () => {
    const fixture = new StepFixture("key-proof");
    fixture.servers["openbao-0"]!.seal["t"] = 2;
    provesKeys(fixture, sealedStore({ unsealKey: Buffer.from(STEP_KEY, "hex") }));
    const { observed } = await runPhases(keyProof, sharing(fixture));
    assert.equal(observed["fingerprint"], keyFingerprint(STEP_KEY, String(observed["store"])));
    assert.equal(await hasProvenKey(sharing(fixture, keyShares(STEP_KEY, [9, 8, 3]))), true);
    assert.equal(await hasProvenKey(sharing(fixture, keyShares("aa".repeat(32)))), false);
  });

  for (const [needed, said] of [
    [2, /key "b" of Secret "openbao-unseal" does not unseal/],
    [3, /together, the key shares in "a", "b", "c" of Secret "openbao-unseal" do not unseal/],
    [4, /needs 4 key shares, but the config names 3/],
  ] as const)
    it(`are refused by step key-proof if one of three is wrong and ${needed} are needed (F24)`, async () => {
      const fixture = new StepFixture("key-proof");
      fixture.servers["openbao-0"]!.seal["t"] = needed;
      provesKeys(fixture, sealedStore({ unsealKey: Buffer.from(STEP_KEY, "hex") }));
      const [first, , third] = keyShares() as [string, string, string];
      const wrong = keyShares("aa".repeat(32), [7])[0]!;
      await assert.rejects(runPhases(keyProof, sharing(fixture, [first, wrong, third])), said);
    });
});

describe("key shares that people hold", () => {
  simulateTime();

  const held = (step = "unseal-0", seconds = 20): AnyContext => {
    const { context } = new StepFixture(step);
    const input = { ...context.input, unseal: "people" as const, unsealTimeoutSeconds: seconds };
    return { ...context, input, keys: () => assert.fail("no key of the Secret is read") };
  };

  it("are requested with the command to type, and the run reports their count without sending any itself", async () => {
    const server = new SharedServer();
    const [first, second] = keyShares() as [string, string];
    const said = await open(held(), server, () => {
      setTimeout(() => server.give(first), 1200);
      setTimeout(() => server.give(second), 2600);
    });
    assert.match(
      said[0]!,
      /^Unseal round 3 of 6: .* openbao-0 is sealed .*0 of 2 key shares.*\n {2}kubectl -n openbao exec -it openbao-0 -c openbao -- bao operator unseal$/,
    );
    assert.match(said[1]!, /1 of 2 key shares received/);
    assert.equal(said.length, 3, said.join("\n"));
    assert.equal(server.given.length, 2);
  });

  for (const step of ["follower-1", "unseal-command"])
    it(`are requested by step ${step} with the notice that a server stays sealed until it has joined`, async () => {
      const server = new SharedServer();
      const said = await open(held(step), server, () => {
        setTimeout(() => keyShares().forEach((share) => server.give(share)), 100);
      });
      assert.match(said[0]!, /answers even a correct last share with "Sealed true"/);
    });

  it("are counted from 0 again if one was wrong, and the run says so", async () => {
    const server = new SharedServer();
    const [first, second] = keyShares() as [string, string];
    const wrong = keyShares("aa".repeat(32), [9])[0]!;
    const said = await open(held(), server, () => {
      setTimeout(() => server.give(first), 100);
      setTimeout(() => server.give(wrong), 1800);
      setTimeout(() => [first, second].forEach((share) => server.give(share)), 9500);
    });
    assert.ok(
      said.some((line) => /0 of 2 key shares received\. .*at least one of them was wrong/.test(line)),
      said.join("\n"),
    );
  });

  it("are all requested again if the server's count drops, even if the first ones were entered before the run asked", async () => {
    const progress = [2, 2, 1];
    const request = () => {
      const sealed = progress.length > 0;
      const body = { initialized: true, sealed, type: "shamir", storage_type: "raft", t: 3, n: 5 };
      return Promise.resolve({ status: 200, body: { ...body, progress: progress.shift() } });
    };
    const ctx = held();
    ctx.kube.config.loadFromClusterAndUser(
      { name: "c", server: "https://k8s.example:6443", skipTLSVerify: false },
      { name: "u" },
    );
    const said = await open(ctx, Object.assign(new SharedServer(), { request }));
    assert.match(
      said[0]!,
      /2 of 3 .* with this cluster \(k8s\.example:6443\) as the current context:\n {2}kubectl /,
    );
    assert.match(said[1]!, /1 of 3 .*all of them must be entered again/);
  });

  it("are awaited only until the time limit, after which a timeout error says what to do", () =>
    assert.rejects(open(held("unseal-0", 0.1), new SharedServer()), (error: unknown) => {
      assert.equal(error instanceof KubeError && error.reason, "Timeout");
      assert.match(printed(error), /The store is intact. Gather enough key holders/);
      return true;
    }));

  it("are not read by step key-proof, which only records that people unseal the store", async () => {
    const fixture = new StepFixture("key-proof");
    provesKeys(fixture, sealedStore());
    const ctx = { ...held(), input: { ...held().input, step: "key-proof" } };
    const own = { ...ctx, kube: fixture.kube, journal: fixture.context.journal, bao: fixture.context.bao };
    const { observed } = await runPhases(keyProof, own);
    assert.deepEqual([observed["opener"], observed["fingerprint"]], ["people", undefined]);
    assert.equal(await hasProvenKey(own), true);
    assert.equal(await hasProvenKey(fixture.context), false);
  });

  it("are not requested by step trial-cutover if the last trial still applies, and the inventory is then read from the live server", async () => {
    const fixture = new StepFixture("trial-cutover").rendered("file");
    const model = new ModelOpenBao(modelContent());
    const hmacKey = await inventoryKey(fixture.kube, "openbao");
    const names = await takeInventory(model, "token", { hmacKey, namesOnly: true });
    await saveInventory(storeOf(fixture.kube), "cutover", names);
    const same = { opener: "people", store: "s", mounts: "m", version: "2.5.5" };
    await fixture.done("trial", { ...same, repaired: 2, opened: 9 });
    await fixture.done("key-proof-cutover", same);
    const input = { ...fixture.context.input, unseal: "people" as const };
    const context = { ...fixture.context, input, bao: served(fixture.context, model) };
    const { result, observed } = await runPhases(trial, context);
    assert.deepEqual([result, observed["repaired"]], ["done", 2]);
    const whole = await takeInventory(model, "token", { hmacKey });
    const saved = await loadInventory(storeOf(fixture.kube), "cutover");
    assert.notEqual(names.digest, whole.digest);
    assert.equal(saved?.digest, whole.digest);
  });
});

describe("a server with auto-unseal", () => {
  simulateTime();

  const seal = { type: "transit", recovery_seal: true };

  it("is sent no key, and the run waits until it unseals itself", async () => {
    const server = new SharedServer([], seal);
    const said = await open(new StepFixture("unseal-0").context, server, () => {
      setTimeout(() => (server.sealed = false), 300);
    });
    assert.deepEqual([server.given, said], [[], []]);
  });

  it("that cannot reach its key causes an error that quotes its log and says that the store is intact", () => {
    const { kube, context } = new StepFixture("unseal-0");
    const path = POD;
    kube.put(path, { ...kube.peek(path), spec: { containers: [{ name: "openbao" }] } });
    kube.answer(
      "text",
      `${path}/log`,
      () => "[WARN]  failed to unseal core: error=connection refused\n[INFO] x\n",
    );
    return assert.rejects(
      open(context, new SharedServer([], seal)),
      prints(
        /unseal itself with its transit seal.* The server says: .*connection refused\nThe store is intact/,
      ),
    );
  });

  it("has its seal type recorded by step key-proof, which reads no unseal key", async () => {
    const fixture = new StepFixture("key-proof");
    Object.assign(fixture.servers["openbao-0"]!.seal, seal);
    provesKeys(fixture, sealedStore());
    const ctx = { ...fixture.context, keys: () => assert.fail("there is no unseal key") };
    const { observed } = await runPhases(keyProof, ctx);
    assert.deepEqual([observed["opener"], observed["seal"]], ["itself", "transit"]);
    assert.equal(await hasProvenKey(ctx), true);
  });
});
