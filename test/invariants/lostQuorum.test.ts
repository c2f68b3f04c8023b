import assert from "node:assert/strict";
import { follower } from "../../components/steps/replicas/follower";
import { failoverDrill } from "../../components/steps/verify/failoverDrill";
import { services } from "../../components/steps/verify/services";
import { runPhases } from "../../components/steps/runStep";
import { PODS, pausedOnRaft } from "../support/fixtures/stepContext";
import { intercepted } from "../support/fakes/fakeOpenBao";
import { simulateTime } from "../support/simulatedTime";

describe("two of three nodes that are lost after the cutover (F43)", () => {
  simulateTime();

  for (const [step, id, says] of [
    [follower, "follower-2", /openbao-2 to join .*last seen: no answer/],
    [failoverDrill, "failover-drill", /no pod reports that it is the active node/],
    [services, "services", /openbao-[12] to answer a read.*connection refused/],
  ] as const)
    it(`hold step ${id} by name; no peer, pod or volume is taken away, and no server is told anything`, async () => {
      const fixture = pausedOnRaft(id).statefulSet(3);
      // The third is there still, and leads nothing.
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
