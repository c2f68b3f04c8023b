import assert from "node:assert/strict";
import { applyOnce, upgradeResult } from "../../../../components/release/flux/fluxApply";
import { fluxDelivery } from "../../../../components/release/flux/fluxDelivery";
import { RAFT_VALUES, StepFixture, RELEASE } from "../../../support/fixtures/stepContext";
import { prints } from "../../../support/printed";
import type { HelmRelease } from "../../../../components/release/flux/helmRelease";
import { underLease } from "../../../../components/access/underLease";

type Conditions = NonNullable<NonNullable<HelmRelease["status"]>["conditions"]>;

const one = (type: string, status: string, reason = "", observedGeneration?: number): Conditions[number] => ({
  type,
  status,
  reason,
  ...(observedGeneration !== undefined && { observedGeneration }),
});
const said = (observedGeneration: number, ...conditions: Conditions): HelmRelease => ({
  status: { observedGeneration, conditions },
});

/** What helm-controller says once it is let to run. */
function answering(status: (generation: number) => HelmRelease): StepFixture {
  const fixture = new StepFixture("flip").release(RAFT_VALUES, true);
  fixture.kube.onWrite(({ path }) => {
    const release = fixture.kube.peek<HelmRelease & Record<string, unknown>>(RELEASE)!;
    if (path !== RELEASE || release.spec?.suspend === true) return;
    fixture.kube.put(RELEASE, { ...release, ...status(release.metadata?.generation ?? 0) });
  });
  return fixture;
}

describe("what Flux says of an upgrade (hazard F54)", () => {
  const cases: readonly [string, HelmRelease, ReturnType<typeof upgradeResult>][] = [
    ["it is ready", said(2, one("Ready", "True")), "applied"],
    ["an earlier one was ready", said(1, one("Ready", "True")), undefined],
    ["it fails for good", said(2, one("Ready", "False", "UpgradeFailed", 2)), "failed"],
    ["an earlier one failed", said(1, one("Ready", "False", "UpgradeFailed", 1)), undefined],
    ["it fails before Helm has stored it", said(1, one("Ready", "False", "UpgradeFailed", 2)), "retrying"],
    ["it waits for its chart", said(1, one("Ready", "False", "ArtifactFailed", 2)), undefined],
    [
      "it is done, and the chart's own test still runs",
      said(1, one("Ready", "Unknown", "Progressing", 2), one("Released", "True", "UpgradeSucceeded", 2)),
      "applied",
    ],
    [
      "an earlier one was done",
      said(1, one("Ready", "Unknown", "Progressing", 2), one("Released", "True", "UpgradeSucceeded", 1)),
      undefined,
    ],
  ];
  for (const [title, release, result] of cases)
    it(`is ${result ?? "nothing yet"} where ${title}`, () => assert.equal(upgradeResult(release, 2), result));
});

describe("an upgrade that Helm never stores, such as one that the chart's schema refuses (hazard F54)", () => {
  const refused = (generation: number) => said(1, one("Ready", "False", "UpgradeFailed", generation));
  const nothing = () => Promise.resolve(undefined);

  it("is given up after the time for Flux to try again, and not after that for a pod", async () => {
    const fixture = answering(refused);
    Object.assign(fixture.context.input, { podTimeoutSeconds: 60 });
    await assert.rejects(
      applyOnce(fixture.context, nothing, 300),
      prints(
        /could not upgrade the release: UpgradeFailed \[F54\]/,
        /kubectl .* describe helmrelease openbao\n/,
        /rollback -- prod$/,
      ),
    );
    assert.equal(fixture.kube.peek<HelmRelease>(RELEASE)?.spec?.suspend, true);
  });

  it("counts as applied when Flux comes through with it in that time", async () => {
    const fixture = answering(refused);
    Object.assign(fixture.context.input, { podTimeoutSeconds: 10 });
    setTimeout(() => {
      const release = fixture.kube.peek<HelmRelease & Record<string, unknown>>(RELEASE)!;
      fixture.kube.put(RELEASE, { ...release, ...said(99, one("Ready", "True")) });
    }, 250);
    await applyOnce(fixture.context, nothing, 5_000);
  });
});

describe("a release that Flux 2.7 still calls failed, though it is as it should be (hazard F54)", () => {
  const FORCE = "reconcile.fluxcd.io/forceAt";

  function stuck(): StepFixture {
    const fixture = new StepFixture("rollback-resume");
    const release = fixture.kube.peek<HelmRelease & Record<string, unknown>>(RELEASE)!;
    fixture.kube.put(RELEASE, { ...release, ...said(99, one("Ready", "False", "UpgradeFailed")) });
    fixture.kube.onWrite(({ path, body }) => {
      const { annotations = {} } = (body as HelmRelease).metadata ?? {};
      if (path !== RELEASE || annotations[FORCE] === undefined) return;
      assert.equal(annotations[FORCE], annotations["reconcile.fluxcd.io/requestedAt"]);
      fixture.kube.put(RELEASE, { ...release, ...said(99, one("Ready", "True")) });
    });
    return fixture;
  }

  it("is settled by one more upgrade", async () => {
    await fluxDelivery.waitSettled(stuck().context);
  });

  it("is left alone once the Lease is lost (F10)", async () => {
    const { context, kube } = stuck();
    context.lease.assertHeld = () => Promise.reject(new Error("the Lease is lost"));
    await assert.rejects(fluxDelivery.waitSettled(underLease(context)), /the Lease is lost/);
    assert.deepEqual(kube.writes, []);
  });
});
