import assert from "node:assert/strict";
import { applyReplicas } from "../../../../../components/steps/replicas/applyReplicas.ts";
import { FollowerFixture, type FollowerFault } from "../../../../support/fixtures/followerFixture.ts";
import { rejection } from "../../../../support/refuses.ts";
import { simulateTime } from "../../../../support/simulatedTime.ts";

const ALL = ["openbao-0", "openbao-1", "openbao-2"];

function assertAlone(raft: FollowerFixture): void {
  assert.deepEqual(
    [raft.leader.isLeader, raft.replicas, raft.members, raft.voterCounts, [...raft.leader.held!]],
    [true, 1, ["openbao-0"], [1], []],
  );
}

async function assertGoesOn(raft: FollowerFixture, ...steps: string[]): Promise<void> {
  raft.faults.clear();
  for (const step of steps) await raft.run(step);
  assert.deepEqual([raft.members.sort(), [...raft.leader.held!]], [ALL, []]);
}

describe("step follower, which must never cost the cluster its quorum (F42, I27),", () => {
  simulateTime();

  it("makes both followers voters together, so that there are never exactly two voters", async () => {
    const raft = new FollowerFixture();
    await raft.run("follower-1");
    assert.deepEqual(raft.members, ["openbao-0", "openbao-1 (no vote)"]);
    await assertGoesOn(raft, "follower-2");
    assert.deepEqual(raft.voterCounts, [1, 3]);
  });

  const words: Partial<Record<FollowerFault, RegExp>> = {
    "ends after joining": /openbao-1 joined, but did not stay up\. .*exit code 2.*its last words \[F42\]$/,
    "never starts": /openbao-1 was restarted 3 times\. .*its last words \[F42\]$/,
    "initialises itself": /something has initialised openbao-1 before it could join.*\[I28\]$/,
  };
  for (const [fault, says] of Object.entries(words) as [FollowerFault, RegExp][])
    it(`removes a follower that ${fault}, says why, and succeeds in the next run`, async () => {
      const raft = new FollowerFixture();
      raft.faults.set("openbao-1", fault);
      const error = await rejection(raft.run("follower-1"));
      assert.match(error.message, /is available, with openbao-0 as the leader\. openbao-1 .* was removed/);
      assert.match(error.message, says);
      assertAlone(raft);
      await assertGoesOn(raft, "follower-1", "follower-2");
    });

  for (const pod of ["openbao-1", "openbao-2"])
    it(`makes neither follower a voter, and removes both, if ${pod} fails at its test restart`, async () => {
      const raft = new FollowerFixture();
      raft.faults.set(pod, "fails at a restart");
      await raft.run("follower-1");
      const error = await rejection(raft.run("follower-2"));
      assert.match(error.message, /openbao-1 and openbao-2 had no vote yet, and were removed/);
      assert.match(error.message, new RegExp(`${pod} was restarted 3 times\\. .*its last words \\[F42\\]$`));
      assertAlone(raft);
      await assertGoesOn(raft, "follower-2");
    });

  it("reports the pod's FailedPostStartHook event if a follower's hook fails", async () => {
    const raft = new FollowerFixture();
    raft.faults.set("openbao-1", "never starts");
    raft.fixture.kube.put("/api/v1/namespaces/openbao/events/hook", {
      type: "Warning",
      reason: "FailedPostStartHook",
      message: "PostStartHook failed",
      involvedObject: { kind: "Pod", name: "openbao-1", uid: "uid-of-1", fieldPath: "spec.containers" },
    });
    await assert.rejects(raft.run("follower-1"), /Pod openbao-1: FailedPostStartHook/);
  });

  it("removes both followers if the second one fails, and repeating only the second one's step adds both again", async () => {
    const raft = new FollowerFixture();
    raft.faults.set("openbao-2", "ends after joining");
    await raft.run("follower-1");
    await assert.rejects(
      raft.run("follower-2"),
      /openbao-1 and openbao-2 had no vote yet, and were removed from the cluster/,
    );
    assertAlone(raft);
    await assertGoesOn(raft, "follower-2");
  });

  it("still ends with three voters if the first follower crashed between the two steps", async () => {
    const raft = new FollowerFixture();
    await raft.run("follower-1");
    raft.crash("openbao-1");
    await assertGoesOn(raft, "follower-2");
    assert.deepEqual(raft.voterCounts, [1, 3]);
  });

  it("leaves a failing follower in the cluster as a non-voter if the user's tool sets the number of pods", async () => {
    const raft = new FollowerFixture();
    await raft.fixture.done("resume");
    raft.faults.set("openbao-1", "ends after joining");
    await assert.rejects(raft.run("follower-1"), /did not remove openbao-1, which cannot vote yet/);
    assert.deepEqual([raft.replicas, raft.members], [2, ["openbao-0", "openbao-1 (no vote)"]]);
    await assertGoesOn(raft, "follower-1", "follower-2");
  });

  it("does not remove a follower if the wait for the key holders times out", async () => {
    const raft = new FollowerFixture(false);
    raft.fixture.kube.onWrite(() =>
      Object.assign(raft.fixture.servers["openbao-1"]?.seal ?? {}, { sealed: true }),
    );
    await assert.rejects(
      raft.run("follower-1", Infinity, { unseal: "people" }),
      /^KubeError: waited 1 s for the key holders/,
    );
    assert.equal(raft.replicas, 2);
  });
});

describe("a run that is killed while it adds a follower (F1, F42)", () => {
  simulateTime();

  for (const fault of [undefined, "ends after joining"] as const)
    it(`always leaves a leader, and the next run ends with three voters and no node marked as a non-voter, if the follower ${fault === undefined ? "is healthy" : "crashes after joining"}`, async () => {
      const diedAt = async (fence: number): Promise<boolean> => {
        const raft = new FollowerFixture();
        if (fault !== undefined) raft.faults.set("openbao-2", fault);
        await raft.run("follower-1");
        const error = await raft.run("follower-2", fence).then(() => "", String);
        assert.equal(raft.leader.isLeader, true, `at look ${fence}`);
        await assertGoesOn(raft, "follower-2");
        return error === "LeaseHeld: killed";
      };
      const died = await Promise.all(Array.from({ length: 24 }, (_, at) => diedAt(at + 1)));
      assert.ok(died[8] === true && died.at(-1) === false, "every write was tried");
    });

  it("leaves a non-voter mark that step apply-replicas removes if the user then chooses a single node", async () => {
    const raft = new FollowerFixture();
    await assert.rejects(raft.run("follower-1", 4), /killed/);
    assert.deepEqual([raft.replicas, [...raft.leader.held!]], [1, ["openbao-1"]]);
    await applyReplicas.act(raft.context("apply-replicas", Infinity, { replicas: 1 }));
    assertAlone(raft);
  });
});

describe("step follower, with a server that can mark only existing members as non-voters, as OpenBao 2.7 does,", () => {
  simulateTime();

  const newer = () => {
    const raft = Object.assign(new FollowerFixture(), { stabilisationMs: 1500 });
    raft.leader.marksOnlyMembers = true;
    return raft;
  };

  it("grows the cluster from one voter to three, and never to two", async () => {
    const raft = newer();
    await raft.run("follower-1");
    assert.deepEqual([...raft.leader.held!], ["openbao-1"]);
    raft.stabilisationMs = 1000;
    await assertGoesOn(raft, "follower-2");
    assert.deepEqual(raft.voterCounts, [1, 3]);
  });

  it("gives no vote to a follower that joins while its pod is still starting", async () => {
    const raft = newer();
    const pod = "/api/v1/namespaces/openbao/pods/openbao-1";
    const phase = (name: string) => raft.fixture.kube.patch(pod, { status: { phase: name } });
    raft.fixture.kube.onWrite(({ path }) => {
      if (!path.endsWith("/scale")) return;
      phase("Pending");
      setTimeout(() => phase("Running"), 2000);
    });
    await raft.run("follower-1");
    assert.deepEqual(raft.members, ["openbao-0", "openbao-1 (no vote)"]);
  });

  it("removes a follower that fails, and leaves no non-voter mark for it", async () => {
    const raft = newer();
    raft.faults.set("openbao-1", "ends after joining");
    await assert.rejects(raft.run("follower-1"), /was removed from the cluster/);
    assertAlone(raft);
  });
});

describe("step follower, with a token that may not mark followers as non-voters (F27),", () => {
  simulateTime();

  const withOldToken = () => {
    const raft = new FollowerFixture(false);
    raft.leader.capabilities = ["read", "list", "sudo"];
    return raft;
  };

  it("still adds both followers, and names the missing permission", async () => {
    const raft = withOldToken();
    await assertGoesOn(raft, "follower-1", "follower-2");
    assert.match(raft.said[0]!, /needs "update" on sys\/storage\/raft\/demote/);
  });

  it("removes a follower that never joined", async () => {
    const raft = withOldToken();
    raft.faults.set("openbao-1", "never starts");
    await assert.rejects(raft.run("follower-1"), /was removed from the cluster/);
    assertAlone(raft);
  });

  it("does not remove a failing follower that is already a voter, because openbao-0 could never lead again", async () => {
    const raft = withOldToken();
    raft.faults.set("openbao-1", "ends after joining");
    await assert.rejects(raft.run("follower-1"), /none was removed|No node was removed/);
    assert.equal(raft.replicas, 2);
  });
});
