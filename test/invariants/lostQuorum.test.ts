import assert from "node:assert/strict";
import { follower } from "../../components/steps/replicas/follower.ts";
import { failoverDrill } from "../../components/steps/verify/failoverDrill.ts";
import { services } from "../../components/steps/verify/services.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import { PODS, pausedOnRaft } from "../support/fixtures/stepContext.ts";
import { intercepted } from "../support/fakes/fakeOpenBao.ts";
import { simulateTime } from "../support/simulatedTime.ts";

describe("if two of three nodes are lost after the cutover (F43),", () => {
  simulateTime();

  for (const [step, id, says] of [
    [follower, "follower-2", /openbao-2 to join .*last seen: no answer/],
    [failoverDrill, "failover-drill", /no pod reports that it is the active node/],
    [services, "services", /openbao-[12] to answer a read.*connection refused/],
  ] as const)
    it(`step ${id} fails with what it waited for, and changes nothing in Kubernetes or OpenBao`, async () => {
      const fixture = pausedOnRaft(id).statefulSet(3);
      // openbao-0 still runs, but cannot become the leader.
      Object.assign(fixture.servers["openbao-0"]!, { isLeader: false, health: 429 });
      for (const pod of ["openbao-1", "openbao-2"])
        fixture.kube.put(`${PODS}/${pod}`, { spec: { nodeName: "lost" }, status: { phase: "Running" } });
      const told: string[] = [];
      const bao = intercepted(fixture.context, ({ method, path }) => {
        if (method !== "GET") told.push(`${method} ${path}`);
      });
      await assert.rejects(runPhases(step, { ...fixture.context, bao }), says);
      const written = fixture.kube.writes
        .map(({ path }) => path)
        .filter((path) => !path.includes("/configmaps"));
      assert.deepEqual([written, told], [[], []]);
    });
});
