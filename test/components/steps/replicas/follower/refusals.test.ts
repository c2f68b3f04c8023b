import assert from "node:assert/strict";
import { follower } from "../../../../../components/steps/replicas/follower.ts";
import { rollbackBegin } from "../../../../../components/steps/rollback/rollbackBegin.ts";
import { rollbackStop } from "../../../../../components/steps/rollback/rollbackStop.ts";
import { refusesToAct } from "../../../../support/refuses.ts";
import { StepFixture, SERVER_LABELS, PODS, pausedOnRaft } from "../../../../support/fixtures/stepContext.ts";
import { CLAIM, moved } from "../../../../support/fixtures/rollbackFixture.ts";
import { peer } from "../../../../support/fakes/fakeOpenBao.ts";
import { waits } from "../../../../support/fixtures/workloadObjects.ts";
import { prints } from "../../../../support/printed.ts";
import { simulateTime } from "../../../../support/simulatedTime.ts";

const SCALE = /\/scale$/;

describe("step follower refuses before it writes anything", () => {
  simulateTime();

  it("if openbao-0 still uses file storage, so that there is no Raft cluster to join (hazard I5)", () =>
    refusesToAct(follower, new StepFixture("follower-1"), "H2"));

  it("if the previous follower does not exist yet (hazard I5)", () =>
    refusesToAct(follower, new StepFixture("follower-2").onRaft(), "F72"));

  it("if a volume claim from an earlier installation exists for the follower (hazard I33)", () => {
    const fixture = new StepFixture("follower-1").onRaft();
    fixture.servers["openbao-0"]!.peers = [];
    fixture.kube.put("/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-1", { metadata: {} });
    return refusesToAct(follower, fixture, "I33");
  });

  it("if the old server already uses Raft but no inventory has been taken yet (I5)", () =>
    refusesToAct(follower, pausedOnRaft("follower-1"), "H2", "none"));
});

describe("step follower, if somebody has scaled the StatefulSet down and the follower's volume claim remains,", () => {
  simulateTime();

  it("accepts the volume only if the journal shows that this migration started the follower (hazard I33)", async () => {
    const fixture = pausedOnRaft("follower-1").statefulSet(1);
    fixture.kube.put(CLAIM, { metadata: { uid: "u" } });
    fixture.servers["openbao-0"]!.peers = [peer(0)];
    await assert.rejects(fixture.run(follower), prints(/\[I33\]\n.*\n.* delete pvc data-openbao-1$/));
    await fixture.wrote("follower-1", "act");
    assert.equal((await follower.observe(fixture.context)).state, "todo");
  });

  it("accepts a voter's volume without a journal, and warns against deleting volumes if there is no leader to ask (hazard I33)", async () => {
    const fixture = pausedOnRaft("follower-1").statefulSet(1);
    fixture.kube.put(CLAIM, { metadata: { uid: "u" } });
    const server = fixture.servers["openbao-0"]!;
    server.peers = [peer(0), peer(1)];
    assert.equal((await follower.observe(fixture.context)).state, "todo");
    server.isLeader = false;
    await assert.rejects(
      follower.observe(fixture.context),
      prints(/Do not delete a volume\. Start all nodes .*\n.*--replicas=3/),
    );
  });
});

describe("step follower, if the follower's pod cannot get its volume (F37),", () => {
  simulateTime();

  /** openbao-0 runs on Raft. The pod openbao-1 is created with this status, and keeps it. */
  async function joining(nodeName: string | undefined, status: object): Promise<StepFixture> {
    const fixture = await moved("follower-1").done("stop");
    fixture.kube.onWrite(({ path, body }) => {
      if (!SCALE.test(path) || (body as { spec: { replicas: number } }).spec.replicas < 2) return;
      const metadata = { name: "openbao-1", namespace: "openbao", uid: "uid-1", labels: SERVER_LABELS };
      fixture.statefulSet(2).kube.put(`${PODS}/openbao-1`, { metadata, spec: { nodeName }, status });
    });
    return fixture;
  }

  for (const [what, nodeName, status, says] of [
    [
      "the pod cannot be scheduled",
      undefined,
      {
        phase: "Pending",
        conditions: [
          { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "unbound claims" },
        ],
      },
      /for pod openbao-1 to run; last seen: Unschedulable: unbound claims$/,
    ],
    [
      "the volume is attached elsewhere and the pod stays in ContainerCreating",
      "node-2",
      waits("ContainerCreating"),
      /last seen: ContainerCreating$/,
    ],
  ] as const)
    it(`times out with the pod's state, removes the follower and still allows a rollback if ${what}`, async () => {
      const fixture = await joining(nodeName, status);
      await assert.rejects(fixture.runAs(follower, "follower-1"), { reason: "Timeout", message: says });
      assert.deepEqual(
        fixture.kube.writesBesideJournal().map(({ body }) => body),
        [{ spec: { replicas: 2 } }, { spec: { replicas: 1 } }, { preconditions: { uid: "uid-1" } }],
      );
      assert.equal((await fixture.runAs(rollbackBegin)).result, "done");
      assert.equal((await fixture.runAs(rollbackStop)).result, "done");
      assert.equal(fixture.kube.peek(`${PODS}/openbao-1`), undefined);
    });
});

describe("a follower's old volume after a rollback (hazard I33)", () => {
  simulateTime();

  const withClaim = (uid: string): StepFixture => {
    const fixture = new StepFixture("follower-1").onRaft();
    fixture.servers["openbao-0"]!.peers = [];
    fixture.kube.put(CLAIM, { metadata: { name: "data-openbao-1", uid } });
    return fixture;
  };
  const observed = (fixture: StepFixture) => follower.observe(fixture.context);

  it("is accepted if the rollback has moved its Raft files aside", async () => {
    const fixture = await withClaim("u1").done("rollback-set-aside-1", { claimUid: "u1" });
    assert.equal((await observed(fixture)).state, "todo");
  });

  it("is refused if the rollback moved the Raft files aside on a claim with another uid", async () => {
    const fixture = await withClaim("u2").done("rollback-set-aside-1", { claimUid: "u1" });
    await assert.rejects(observed(fixture), /I33/);
  });

  it("is refused if a follower has used it since, and a later rollback has not moved its Raft files aside", async () => {
    const fixture = await withClaim("u1").done("rollback-set-aside-1", { claimUid: "u1" });
    await fixture.wrote("follower-1", "act");
    assert.equal((await observed(fixture)).state, "todo", "a node of this cluster");
    await fixture.done("rollback-resume");
    await assert.rejects(observed(fixture), /I33/);
  });
});
