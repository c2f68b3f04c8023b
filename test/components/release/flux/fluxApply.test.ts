import assert from "node:assert/strict";
import { applyOnce, upgradeResult } from "../../../../components/release/flux/fluxApply.ts";
import { fluxDelivery } from "../../../../components/release/flux/fluxDelivery.ts";
import { RAFT_VALUES, StepFixture, RELEASE } from "../../../support/fixtures/stepContext.ts";
import { prints } from "../../../support/printed.ts";
import type { HelmRelease } from "../../../../components/release/flux/helmRelease.ts";
import { underLease } from "../../../../components/access/underLease.ts";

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

/** Returns a fixture in which helm-controller reports this status once the HelmRelease is resumed. */
function answering(status: (generation: number) => HelmRelease): StepFixture {
  const fixture = new StepFixture("flip").release(RAFT_VALUES, true);
  fixture.kube.onWrite(({ path }) => {
    const release = fixture.kube.peek<HelmRelease & Record<string, unknown>>(RELEASE)!;
    if (path !== RELEASE || release.spec?.suspend === true) return;
    fixture.kube.put(RELEASE, { ...release, ...status(release.metadata?.generation ?? 0) });
  });
  return fixture;
}

describe("the result of an upgrade, read from the HelmRelease's status (F54)", () => {
  const cases: readonly [string, HelmRelease, ReturnType<typeof upgradeResult>][] = [
    ["the new generation is Ready", said(2, one("Ready", "True")), "applied"],
    ["only an earlier generation was Ready", said(1, one("Ready", "True")), undefined],
    [
      "the new generation was observed and has failed",
      said(2, one("Ready", "False", "UpgradeFailed", 2)),
      "failed",
    ],
    ["only an earlier generation has failed", said(1, one("Ready", "False", "UpgradeFailed", 1)), undefined],
    [
      "the upgrade has failed before Helm stored a revision",
      said(1, one("Ready", "False", "UpgradeFailed", 2)),
      "retrying",
    ],
    ["Flux still waits for the chart", said(1, one("Ready", "False", "ArtifactFailed", 2)), undefined],
    [
      "the upgrade has succeeded, and the chart's own test still runs",
      said(1, one("Ready", "Unknown", "Progressing", 2), one("Released", "True", "UpgradeSucceeded", 2)),
      "applied",
    ],
    [
      "only an earlier generation was released",
      said(1, one("Ready", "Unknown", "Progressing", 2), one("Released", "True", "UpgradeSucceeded", 1)),
      undefined,
    ],
  ];
  for (const [title, release, result] of cases)
    it(`is ${result ?? "still open"} if ${title}`, () => assert.equal(upgradeResult(release, 2), result));
});

describe("an upgrade that fails before Helm stores a revision, as with a schema error (F54)", () => {
  const refused = (generation: number) => said(1, one("Ready", "False", "UpgradeFailed", generation));
  const nothing = () => Promise.resolve(undefined);

  it("is given up after the time allowed for Flux's retries, and not the longer pod timeout, and Flux is suspended again", async () => {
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

  it("counts as applied if one of Flux's retries succeeds in time", async () => {
    const fixture = answering(refused);
    Object.assign(fixture.context.input, { podTimeoutSeconds: 10 });
    setTimeout(() => {
      const release = fixture.kube.peek<HelmRelease & Record<string, unknown>>(RELEASE)!;
      fixture.kube.put(RELEASE, { ...release, ...said(99, one("Ready", "True")) });
    }, 250);
    await applyOnce(fixture.context, nothing, 5_000);
  });
});

describe("a HelmRelease that Flux 2.7 still reports as failed, although its objects are correct (F54)", () => {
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

  it("is made Ready by forcing one more upgrade", async () => {
    await fluxDelivery.waitSettled(stuck().context);
  });

  it("is not changed once the Lease is lost (F10)", async () => {
    const { context, kube } = stuck();
    context.lease.assertHeld = () => Promise.reject(new Error("the Lease is lost"));
    await assert.rejects(fluxDelivery.waitSettled(underLease(context)), /the Lease is lost/);
    assert.deepEqual(kube.writes, []);
  });
});
