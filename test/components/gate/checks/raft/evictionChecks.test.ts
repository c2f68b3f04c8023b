import assert from "node:assert/strict";
import { vpa, VPAS } from "../planted/evictionHazards.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";
import {
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";

const rowOf = (fixture: GateFixture, stage: string, id = "autoscalers") => gateRow(fixture, id, { stage });

describe("the checks for controllers that could evict a server during the migration (I41)", () => {
  const evicting = (fixture = standaloneFixture()) => {
    fixture.kube.put(`${VPAS}/bao`, vpa("Recreate"));
    return fixture;
  };

  it("only announce a VerticalPodAutoscaler in the early stages, and fail from stage cutover on", async () => {
    for (const stage of ["network", "backup"]) {
      const early = await rowOf(evicting(), stage);
      assert.equal(early.outcome, "PASS");
      assert.match(early.found, /^stage cutover will refuse VerticalPodAutoscaler bao/);
    }
    for (const stage of ["cutover", "replicas", "verify"])
      assert.equal((await rowOf(evicting(), stage)).outcome, "FAIL", stage);
  });

  it("fail on a VerticalPodAutoscaler after the cutover while followers have yet to join", async () => {
    const fixture = evicting(raftFixture());
    for (const server of Object.values(fixture.servers)) server.peers = server.peers!.slice(0, 1);
    assert.equal((await rowOf(fixture, "replicas")).outcome, "FAIL");
  });

  it("pass VerticalPodAutoscalers that evict no pods or that target other workloads", async () => {
    const fixture = standaloneFixture();
    fixture.kube
      .put(`${VPAS}/off`, vpa("Off"))
      .put(`${VPAS}/initial`, vpa("Initial"))
      .put(`${VPAS}/agent`, vpa("Auto", { kind: "Deployment", name: "openbao" }))
      .put(`${VPAS}/other`, vpa("Auto", { kind: "StatefulSet", name: "postgres" }));
    assert.deepEqual(await rowOf(fixture, "cutover"), {
      outcome: "PASS",
      found: "the autoscalers only make recommendations",
      blocked: false,
    });
  });

  it("pass if the VerticalPodAutoscaler API is not installed, but give UNKNOWN if listing it is forbidden", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", /verticalpodautoscalers$/, 404, "NotFound");
    assert.equal((await rowOf(fixture, "cutover")).outcome, "PASS");
    fixture.kube.fail("get", /verticalpodautoscalers$/, 403, "Forbidden");
    assert.equal((await rowOf(fixture, "cutover")).outcome, "UNKNOWN");
  });

  it("pass pods whose annotations tell Karpenter and the cluster autoscaler not to evict them", async () => {
    const fixture = standaloneFixture();
    fixture.patch("/api/v1/nodes/node-0", { metadata: { labels: { "karpenter.sh/nodepool": "default" } } });
    const annotations = {
      "karpenter.sh/do-not-disrupt": "true",
      "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
    };
    fixture.patch(STATEFUL_SET, { spec: { template: { metadata: { annotations } } } });
    assert.equal((await rowOf(fixture, "cutover", "evictable-pods")).outcome, "PASS");
  });
});
