import assert from "node:assert/strict";
import { externalDelivery } from "../../../../components/release/external/externalDelivery.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { findingOf, lastApplied, patchUi } from "../../../support/fixtures/editedRelease.ts";
import { ExternalFixture } from "../../../support/fixtures/externalFixture.ts";
import { revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";

const CONFIG_MAP = "/api/v1/namespaces/openbao/configmaps/openbao-config";
const BOTH = [STATEFUL_SET, CONFIG_MAP];
const OF_HELM = { metadata: { annotations: { "meta.helm.sh/release-name": "openbao" } } };
const [BEFORE, UPGRADE, AFTER] = ["01", "02", "03"].map((day) => `2026-11-${day}T00:00:00Z`);

/**
 * Helm has installed the release, somebody has edited the UI's Service, and `manager` has applied `paths`.
 */
function applied(manager: string, paths: readonly string[], time = AFTER): ExternalFixture {
  const fixture = patchUi(new ExternalFixture("pause"));
  fixture.rendered("file").kube.patch(STATEFUL_SET, OF_HELM);
  fixture.kube.patch(revisionPath(4), { metadata: { creationTimestamp: UPGRADE } });
  for (const path of paths)
    fixture.kube.patch(path, { metadata: { managedFields: [{ manager, time, fieldsV1: {} }] } });
  return fixture;
}

describe("Helm's release record as the reference for finding manual edits, with delivery external", () => {
  for (const manager of [
    "kubectl-client-side-apply",
    "kubectl",
    "kustomize-controller",
    "pulumi-kubernetes-1",
  ]) {
    it(`is still used if the field manager ${manager} has applied only one object`, async () =>
      assert.match(await findingOf(applied(manager, [STATEFUL_SET])), /is NodePort/));

    it(`is reported as out of date, and not used, if the field manager ${manager} has applied the whole chart since`, async () => {
      const { kube, context } = applied(manager, BOTH);
      const release = await readRelease(kube, context.input);
      const { edits, whyNot = "" } = await externalDelivery.undoneEdits(kube, context.input, release);
      assert.deepEqual(edits, []);
      assert.match(whyNot, new RegExp(`out of date, because ${manager} has applied`));
    });
  }

  it("is used if Helm has upgraded the release after kubectl applied the objects", async () =>
    assert.match(await findingOf(applied("kubectl", BOTH, BEFORE)), /is NodePort/));

  it("is still used if somebody has only exported Helm's objects and applied them again with kubectl", async () => {
    const fixture = applied("kubectl-client-side-apply", BOTH);
    for (const path of BOTH) fixture.kube.patch(path, lastApplied(OF_HELM));
    assert.match(await findingOf(fixture), /is NodePort/);
  });
});
