import assert from "node:assert/strict";
import { isMarked } from "../../../../components/release/pause/pauseRecord.ts";
import { rollbackFlux } from "../../../../components/steps/rollback/rollbackFlux.ts";
import { PAUSED_ANNOTATION } from "../../../../components/release/release.ts";
import { StepFixture, RELEASE } from "../../../support/fixtures/stepContext.ts";
import { findsDone, refusesToAct } from "../../../support/refuses.ts";
import { moved, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { printed } from "../../../support/printed.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

/**
 * Returns a finished rollback with everything still paused. The user had suspended the HelmRelease before the
 * migration.
 */
async function ended(labels: Record<string, string>): Promise<StepFixture> {
  const fixture = new StepFixture("rollback-flux").release(OLD_VALUES, true).rendered("file");
  await fixture.wrote("pause", "act", { before: { [RELEASE]: { suspend: true } } });
  await fixture.done("rollback-resume", { suspended: true });
  const release = fixture.kube.peek<HelmRelease>(RELEASE)!;
  const annotations = { [PAUSED_ANNOTATION]: "tester" };
  fixture.kube.put(RELEASE, { ...release, metadata: { ...release.metadata, labels, annotations } });
  return fixture;
}

describe("step rollback-flux (I1)", () => {
  it("refuses to resume Flux until Git is proven to have the standalone values, and says what stays paused", async () => {
    const fixture = await ended({ "kustomize.toolkit.fluxcd.io/name": "infra" });
    const error = await refusesToAct(rollbackFlux, fixture, "F69");
    assert.match(
      printed(error),
      /OpenBao is available.* stay paused: .*openbao-migration:git.*\n.*name the checkout/,
    );
  });

  it("removes its pause if no Git source can override the values, but keeps a release suspended that the user had suspended (I38)", async () => {
    const fixture = await ended({});
    const { observed } = await fixture.run(rollbackFlux);
    assert.equal(observed["suspended"], true);
    assert.equal(isMarked(fluxRelease(fixture.kube.peek<HelmRelease>(RELEASE)!)), false);
  });

  it("refuses while the server is not on its file storage, as in the middle of a migration (I1)", () =>
    refusesToAct(rollbackFlux, moved("rollback-flux"), "F72"));

  it("resumes the CronJobs if an earlier run was killed after it had resumed only the HelmRelease (F2)", async () => {
    const fixture = await ended({});
    const release = fixture.kube.peek<HelmRelease>(RELEASE)!;
    fixture.kube.put(RELEASE, { ...release, metadata: { ...release.metadata, annotations: {} } });
    const path = "/apis/batch/v1/namespaces/openbao/cronjobs/backup";
    const annotations = { [PAUSED_ANNOTATION]: "tester" };
    fixture.kube.put(path, { metadata: { name: "backup", annotations }, spec: { suspend: true } });
    assert.equal((await fixture.run(rollbackFlux)).result, "done");
    assert.deepEqual(fixture.kube.peek<{ spec: object }>(path)?.spec, {});
  });

  it("has nothing to do if somebody has resumed the HelmRelease by hand, even though the pause annotation remains", async () => {
    const fixture = await ended({ "kustomize.toolkit.fluxcd.io/name": "infra" });
    fixture.kube.patch(RELEASE, { spec: { suspend: false } });
    assert.equal((await fixture.run(rollbackFlux)).result, "already-done");
  });

  it("has nothing to do if the rollback has already resumed everything", () =>
    findsDone(rollbackFlux, new StepFixture("rollback-flux").release(OLD_VALUES).rendered("file")));
});
