import assert from "node:assert/strict";
import { untilSteady, readUptime, type Uptime } from "../../../../../components/steps/replicas/probation.ts";
import { podUids } from "../../../../../components/server/serverPods.ts";
import { FollowerFixture } from "../../../../support/fixtures/followerFixture.ts";
import { PODS, STATEFUL_SET } from "../../../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../../../support/simulatedTime.ts";

const PAIR = ["openbao-1", "openbao-2"];

describe("the test restarts of a pair of followers (F42)", () => {
  simulateTime();

  it("restart the first follower once the second pod exists, and then the second follower", async () => {
    const raft = new FollowerFixture();
    const writes: string[] = [];
    raft.fixture.kube.onWrite(({ verb, path }) => {
      if (path.endsWith("/scale")) writes.push(`scale to ${raft.replicas}`);
      if (verb === "remove" && path.startsWith(PODS)) writes.push(`restart ${path.split("/").at(-1)}`);
    });
    await raft.run("follower-1");
    const { observed } = await raft.run("follower-2");
    assert.deepEqual(writes, ["scale to 2", "scale to 3", "restart openbao-1", "restart openbao-2"]);
    const pods = await podUids(raft.fixture.context);
    assert.deepEqual(observed["restartedPods"], Object.fromEntries(PAIR.map((pod) => [pod, pods.get(pod)])));
  });

  it("are not recorded for pods without an unseal hook, which are not restarted", async () => {
    const raft = new FollowerFixture(false);
    await raft.run("follower-1");
    assert.deepEqual((await raft.run("follower-2")).observed["restartedPods"], {});
  });
});

describe("the waiting period before a pair of followers becomes voters (F42)", () => {
  simulateTime();

  /** With this timeout, a follower must stay up for 4 s, and be healthy for 2 s. */
  const INPUT = { podTimeoutSeconds: 16 };

  /**
   * Returns the length of the waiting period. The first follower was seen a minute ago, and the second just
   * now.
   */
  async function probationSeconds(
    change: (raft: FollowerFixture) => void = () => undefined,
  ): Promise<number> {
    const raft = new FollowerFixture();
    for (const pod of PAIR) raft.leader.held!.add(pod);
    raft.fixture.kube.patch(STATEFUL_SET, { spec: { replicas: 3 } });
    raft.control();
    const ctx = raft.context("follower-2", Infinity, INPUT);
    const first: Uptime = { ...(await readUptime(ctx, "openbao-1")), since: performance.now() - 60_000 };
    const started = performance.now();
    change(raft);
    await untilSteady(ctx, PAIR, new Map([["openbao-1", first]]));
    return (performance.now() - started) / 1000;
  }

  it("counts the time that the first follower has already been up, and lasts until both have been healthy long enough", async () => {
    const seconds = await probationSeconds();
    assert.ok(seconds >= 2 && seconds < 4, `${seconds} s`);
  });

  it("starts again from zero if the first follower has been restarted since", async () =>
    assert.ok((await probationSeconds((raft) => raft.restart("openbao-1"))) >= 4));

  for (const probe of ["livenessProbe", "startupProbe"])
    it(`lasts its full length if the second follower has a ${probe} that could still kill it`, async () => {
      const withProbe = (raft: FollowerFixture) =>
        raft.fixture.kube.patch(`${PODS}/openbao-2`, {
          spec: { containers: [{ name: "openbao", [probe]: {} }] },
          status: { containerStatuses: [{ name: "openbao", started: true, state: { running: {} } }] },
        });
      assert.ok((await probationSeconds(withProbe)) >= 4);
    });

  it("counts the healthy time from when the leader reports the second follower as healthy", async () => {
    const seconds = await probationSeconds(({ leader: { healthy = {} } }) => {
      healthy["openbao-2"] = false;
      setTimeout(() => (healthy["openbao-2"] = true), 1500);
    });
    assert.ok(seconds >= 3.4, `${seconds} s`);
  });

  it("is left to the second follower's step only if the first follower cannot become a voter in the meantime", async () => {
    const [held, promoted] = [new FollowerFixture(false), new FollowerFixture(false)];
    promoted.leader.capabilities = ["read", "list", "sudo"];
    await Promise.all([held.run("follower-1"), promoted.run("follower-1")]);
    const hasWaited = ({ said }: FollowerFixture) => said.some((line) => line.includes("to stay up"));
    assert.deepEqual([hasWaited(held), hasWaited(promoted)], [false, true]);
  });
});
