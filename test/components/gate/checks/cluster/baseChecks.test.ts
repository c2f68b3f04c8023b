import assert from "node:assert/strict";
import { likelyDelivery, readDelivery } from "../../../../../components/release/detectDelivery.ts";
import { helmFixture, STATEFUL_SET } from "../../../../support/fixtures/gateFixture.ts";
import { NAME } from "../../../../support/fixtures/helmFixture.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { gateFindings } from "../../../../support/gate/gateRow.ts";

const HELM = { delivery: "helm" };
const rollbacks = (findings: string): string[] | null => findings.match(/(?<=rollback openbao )\d+/g);

describe("the findings about a plain Helm release", () => {
  for (const status of ["pending-upgrade", "pending-rollback", "failed"])
    it(`offer helm rollback to the newest and to the last deployed revision, if the newest has the status ${status}`, async () => {
      const fixture = helmFixture();
      fixture.kube.put(revisionPath(4), releaseSecret({ revision: 4, status: "failed" }));
      fixture.kube.put(revisionPath(5), releaseSecret({ revision: 5, status }));
      assert.deepEqual(rollbacks(await gateFindings(fixture, HELM)), ["5", "3"]);
    });

  for (const status of ["pending-install", "failed", "uninstalling"])
    it(`offer helm rollback to the only revision, if that has the status ${status}`, async () => {
      assert.deepEqual(rollbacks(await gateFindings(helmFixture({ status }), HELM)), ["3"]);
    });

  it("advise delivery external if Helm keeps the release's record in another namespace", async () => {
    const fixture = helmFixture();
    fixture.patch(STATEFUL_SET, {
      metadata: { annotations: { "meta.helm.sh/release-namespace": "releases" } },
    });
    assert.equal(likelyDelivery(await readDelivery(fixture.kube, NAME)), "helm");
    fixture.kube.drop(revisionPath(3));
    assert.equal(likelyDelivery(await readDelivery(fixture.kube, NAME)), "external");
    assert.match(await gateFindings(fixture, HELM), /"releases".*delivery external/s);
  });
});
