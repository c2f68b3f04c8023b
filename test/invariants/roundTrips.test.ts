import assert from "node:assert/strict";
import { readClusterState } from "../../components/gate/read/clusterState.ts";
import { startJob } from "../../components/jobs/nodeJob.ts";
import type { Step, AnyContext } from "../../components/run/step.ts";
import { readServerState } from "../../components/server/serverState.ts";
import { runWithNext, withContexts } from "../../components/steps/runStep.ts";
import { configOf, raftFixture, standaloneFixture } from "../support/fixtures/gateFixture.ts";
import { pausedOnRaft } from "../support/fixtures/stepContext.ts";
import { RoundTrips } from "../support/fakes/roundTrips.ts";
import { proveTarget } from "../../components/access/provenTarget.ts";
import { resultOf } from "../../components/run/state/readState.ts";

const idle: Step = {
  id: "idle",
  reads: [],
  observe: async (ctx) => ({
    state: (await resultOf(ctx, ctx.input.step)) ? "done" : "todo",
    observed: {},
  }),
  act: () => Promise.resolve(),
  verify: () => Promise.resolve({}),
};

/** Counts the round trips of a step's process, from the proof of the target to the release of the Lease. */
async function roundTripsOf(step: Step, isOutage = false): Promise<number> {
  const fixture = await pausedOnRaft(step.id).done("pause");
  if (isOutage) await fixture.done("stop");
  fixture.kube.put("/api/v1/namespaces/openbao", {});
  const { kube, input, place, bao } = fixture.with({ withNext: true });
  const trips = new RoundTrips();
  const target = await proveTarget(trips.to(kube), input);
  await withContexts(target, input, "tester", place, (contextOf) =>
    runWithNext(
      step,
      step.id,
      (id) => ({ ...contextOf(id), bao: (pod) => trips.to(bao(pod)) }),
      () => undefined,
    ),
  );
  return trips.count;
}

describe("the number of sequential network round trips", () => {
  it("is 9 for a step that does nothing, and 2 more if the release must stay paused", async () => {
    assert.equal(await roundTripsOf(idle), 9);
    assert.equal(await roundTripsOf({ ...idle, needsPause: true }), 11);
  });

  it("is 8 for a step that does nothing during the outage, when no step looks for Jobs to remove", async () => {
    assert.equal(await roundTripsOf(idle, true), 8);
  });

  const job = { name: "guard", script: "guard.sh", timeoutSeconds: 1 };
  const actions: [string, number, (ctx: AnyContext) => Promise<unknown>][] = [
    ["reading the journal again", 0, (ctx) => ctx.journal.entries()],
    ["checking the Lease and the pause", 1, (ctx) => ctx.lease.assertHeld()],
    ["reading the server's state", 2, readServerState],
    ["starting a Job", 4, (ctx) => startJob(ctx, job)],
  ];
  for (const [what, expected, action] of actions)
    it(`that a step adds by ${what} is ${expected}`, async () => {
      const paused: Step = { ...idle, needsPause: true };
      const acting: Step = { ...paused, act: async (ctx) => void (await action(ctx)) };
      assert.equal((await roundTripsOf(acting, true)) - (await roundTripsOf(paused, true)), expected);
    });

  it("is 14 for two steps in one process, because the second step reads the server's state only once", async () => {
    const observe: Step["observe"] = (ctx) => readServerState(ctx).then(() => idle.observe(ctx));
    assert.equal(await roundTripsOf({ ...idle, next: () => [{ ...idle, id: "next", observe }] }), 14);
  });

  for (const fixtureOf of [standaloneFixture, raftFixture])
    it(`is at most 6 when the gate reads a cluster with OpenBao on ${fixtureOf === raftFixture ? "Raft" : "file storage"}`, async () => {
      const { access, kube, bao } = fixtureOf();
      const trips = new RoundTrips();
      const openBao = (pod: string) => trips.to(bao(pod));
      await readClusterState(configOf(), {
        ...access,
        kube: trips.to(kube),
        openBao,
        provenServer: async (pod) => openBao(pod),
      });
      assert.ok(trips.count <= 6, `${trips.count} round trips`);
    });
});
