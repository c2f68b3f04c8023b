import assert from "node:assert/strict";
import { OpenBaoAlerts } from "../../../../components/stages/resources/openBaoAlerts";
import { recordResources, clusterObjects } from "../../../support/recordResources";

const where = { namespace: "vault", release: "bao" };

describe("resources in other projects' kinds", () => {
  it("outlives the stack as a PrometheusRule, too: whoever goes back has no right to delete it (F59, F68)", async () => {
    const args = { ...where, replicas: 3, labels: {} };
    const seen = await recordResources(false, () => new OpenBaoAlerts("x", args));
    assert.deepEqual(
      seen.map(({ retainOnDelete }) => retainOnDelete),
      [false, true],
    );
  });

  it("is one PrometheusRule with the configured labels", async () => {
    const args = { ...where, replicas: 3, labels: { release: "kube-prometheus" } };
    const [rule, ...more] = await clusterObjects(() => new OpenBaoAlerts("x", args));
    assert.deepEqual(more, []);
    assert.equal(rule?.type, "kubernetes:monitoring.coreos.com/v1:PrometheusRule");
    assert.deepEqual(rule?.inputs.metadata?.labels, {
      "app.kubernetes.io/managed-by": "openbao-raft-migration",
      release: "kube-prometheus",
    });
  });
});
