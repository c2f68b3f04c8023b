import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod.ts";
import { keyFingerprint } from "../../../../components/openbao/keys/proveKey.ts";
import { provenKey } from "../../../../components/server/unseal/provenKey.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { follower } from "../../../../components/steps/replicas/follower.ts";
import { unseal } from "../../../../components/steps/cutover/unseal.ts";
import { StepFixture, pausedOnRaft, STEP_KEY } from "../../../support/fixtures/stepContext.ts";
import { prints } from "../../../support/printed.ts";
import { assertProven } from "../../../../components/server/unseal/unseal.ts";
import { rollbackStop } from "../../../../components/steps/rollback/rollbackStop.ts";
import { restartNodes } from "../../../../components/steps/verify/restartNodes.ts";
import { asColleague } from "../../../support/takeOver/colleague.ts";
import { keyFileWith } from "../../../support/fixtures/keyFiles.ts";
import { keyShares, SharedServer } from "../../../support/fixtures/sharedSeal.ts";
import { sealedStore } from "../../../support/fixtures/sealedStore.ts";
import { provesKeys } from "../../../support/fakes/keyProofJobs.ts";
import { refuses } from "../../../support/refuses.ts";

const NS = "/api/v1/namespaces/openbao";

describe("an unseal key that was changed after step key-proof or step snapshot has tested it (hazard F26)", () => {
  const other = "0d".repeat(32);

  it("is not given to openbao-0", async () => {
    const fixture = await new StepFixture("unseal-0")
      .onRaft({ sealed: true })
      .release({}, true)
      .provenKey(other);
    await assert.rejects(fixture.run(unseal), /\[F26\]/);
  });

  it("is refused before stage verify restarts a server", async () =>
    refuses(
      restartNodes.act((await pausedOnRaft("restart-nodes").provenKey(other)).context),
      "F26",
      /key holders/,
    ));

  it("is not given to a follower, which would hang with it", async () => {
    const fixture = await new StepFixture("follower-1")
      .onRaft()
      .release({}, true)
      .statefulSet(2)
      .provenKey(other);
    fixture.servers["openbao-1"] = {
      ...fixture.servers["openbao-0"]!,
      seal: { ...fixture.servers["openbao-0"]!.seal },
    };
    fixture.servers["openbao-0"]!.peers = [];
    fixture.servers["openbao-1"].seal["sealed"] = true;
    fixture.kube.put(`${NS}/pods/openbao-1`, {
      metadata: {},
      spec: { nodeName: "node-2" },
      status: { phase: "Running" },
    });
    await assert.rejects(fixture.run(follower), /\[F26\]/);
  });

  for (const [method, step] of [
    ["migrate", "key-proof"],
    ["none", "snapshot"],
  ] as const)
    it(`is refused before a follower is started, whose own hook would use it, with migration method ${method}`, async () => {
      const fixture = pausedOnRaft("follower-1");
      fixture.servers["openbao-0"]!.peers = [];
      await fixture.done("inventory-cutover");
      await fixture.done(step, { store: "store", fingerprint: keyFingerprint(other, "store"), nodeId: "a" });
      const { context } = fixture;
      await assert.rejects(
        runPhases(follower, { ...context, input: { ...context.input, method: MIGRATION_METHODS[method] } }),
        prints(/\[F26\]\n[^]*If the store was rekeyed since then, .*\n.*then unseal it:\n.* --replicas=2$/),
      );
      assert.ok(!fixture.kube.writes.some(({ path }) => path.endsWith("/scale")));
    });

  it("is not looked for if the journal, written by an earlier release, has no key proof", async () => {
    await provenKey(new StepFixture("unseal-0").context);
  });
});

describe("the key proof that an earlier attempt with the method migrate has recorded (F24)", () => {
  it("does not reject the new keys of a reseed (F26)", async () => {
    const fixture = await pausedOnRaft("unseal-0").provenKey("0d".repeat(32));
    await provenKey(fixture.on("reseed"));
    await assert.rejects(provenKey(fixture.context), /\[F26\]/);
  });
});

describe("a key file that replaces the key holders after the stop", () => {
  async function takenOver(step: string, key: string) {
    const fixture = await pausedOnRaft(step).done("key-proof", { store: "store", opener: "people" });
    const jobs = provesKeys(fixture, sealedStore({ unsealKey: Buffer.from(STEP_KEY, "hex") }));
    return {
      fixture,
      jobs,
      ctx: asColleague(fixture.context, { keyFile: keyFileWith(keyShares(key).join("\n")) }),
    };
  }

  it("unseals the server without first testing the key in a Job", async () => {
    const { ctx, jobs } = await takenOver("unseal-0", STEP_KEY);
    const server = new SharedServer();
    await unseal.act({ ...ctx, bao: () => server });
    assert.deepEqual([server.sealed, jobs.seen], [false, 0]);
  });

  it("is tested once in a Job before followers get its key, and is refused if it changes afterwards", async () => {
    const { ctx, jobs } = await takenOver("follower-1", STEP_KEY);
    await assertProven(ctx);
    await assertProven(ctx);
    assert.equal(jobs.seen, 1);
    await refuses(provenKey(asColleague(ctx, { keyFile: keyFileWith("0d".repeat(32)) })), "F26");
  });

  for (const step of [rollbackStop, restartNodes])
    it(`is refused before step ${step.id} stops a server, if it has the wrong key`, async () => {
      const { ctx, fixture } = await takenOver(step.id, "0d".repeat(32));
      await refuses(step.act(ctx), "F24", /Nothing was stopped/);
      await assert.rejects(step.act(ctx), prints(/rekeyed on Raft[^]*unseal.people/));
      assert.equal(await assertProven(asColleague(fixture.context, { unseal: "people" })), "people");
      assert.deepEqual(
        fixture.kube.writes.filter(({ path }) => /\/(scale|openbao-0)$/.test(path)),
        [],
      );
    });
});
