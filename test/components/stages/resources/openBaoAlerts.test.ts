import assert from "node:assert/strict";
import { OpenBaoAlerts } from "../../../../components/stages/resources/openBaoAlerts.ts";
import { recordResources, clusterObjects } from "../../../support/program/recordResources.ts";

const where = { namespace: "vault", release: "bao" };

describe("the component OpenBaoAlerts", () => {
  it("retains its PrometheusRule when it leaves the stack, because a rollback has no permission to delete it (F59, F68)", async () => {
    const args = { ...where, replicas: 3, labels: {} };
    const seen = await recordResources(false, () => new OpenBaoAlerts("x", args));
    assert.deepEqual(
      seen.map(({ retainOnDelete }) => retainOnDelete),
      [false, true],
    );
  });

  it("creates one PrometheusRule with the configured labels", async () => {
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
