import assert from "node:assert/strict";
import { isBesideProof } from "../../../support/fakes/startTests.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { resume } from "../../../../components/steps/land/resume.ts";
import { VALUES_ANNOTATION, valuesRecord } from "../../../../components/release/values/originalValues.ts";
import { rollbackBegin } from "../../../../components/steps/rollback/rollbackBegin.ts";
import { OWNER, ownedRelease } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE, RAFT_VALUES, StepFixture, JOBS } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { noServer, annotated, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { CRON_JOB } from "../../../support/fixtures/pausedFixture.ts";
import { fixtureOf, landAndResume, peek, READY } from "../../../support/fixtures/fluxWriters.ts";
import { prints } from "../../../support/printed.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

/**
 * The policy helm-release-remediation-retries of devantler-tech/platform sets these values on every write.
 */
const FORCED = { retries: 3, remediateLastFailure: true };
const RELEASE_READY = [{ type: "Ready", status: "True" }];
const UPGRADING = [...RELEASE_READY, { type: "Reconciling", status: "True", reason: "Progressing" }];
const SEED_JOB = `${JOBS}/vault-seed`;
const BUSY = [{ type: "Reconciling", status: "True", reason: "Progressing", observedGeneration: 1 }];
const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

/**
 * @param conditions the conditions of the Kustomization that owns the HelmRelease; by default it has no
 * status
 */
function ownedFixture(spec: object = {}, conditions?: readonly object[]): StepFixture {
  const fixture = new StepFixture("pause");
  fixture.kube.put(RELEASE, ownedRelease());
  putOwner(fixture, { spec: { timeout: "100ms", ...spec } }, conditions);
  return fixture;
}

function putOwner(fixture: StepFixture, owner: object, conditions: readonly object[] | undefined): void {
  fixture.kube.put(OWNER, {
    metadata: { name: "apps", generation: 1 },
    ...owner,
    ...(conditions && { status: { conditions } }),
  });
}

/** Simulates a parent Kustomization, whose Git has `suspend: false` for the object at `path`. */
async function parentRuns(fixture: StepFixture, path = OWNER): Promise<void> {
  if (peek(fixture, path).metadata.annotations?.[RECONCILE] === "disabled") return;
  await fixture.kube.mergePatch(path, { spec: { suspend: false } });
}

/** Returns a fixture with short timeouts. */
function idleFixture(): StepFixture {
  const fixture = ownedFixture();
  Object.assign(fixture.context.input, { podTimeoutSeconds: 0.2 });
  return fixture;
}

/** helm-controller sets Reconciling when it begins, and observedGeneration when it ends. */
const setReleaseStatus = (fixture: StepFixture, conditions: readonly object[], observedGeneration: number) =>
  fixture.kube.patch(RELEASE, { status: { conditions, observedGeneration } });

const putJob = (fixture: StepFixture, status: object) =>
  fixture.kube.put(SEED_JOB, { metadata: { name: "vault-seed" }, spec: {}, status });

interface Cluster {
  readonly fixture: StepFixture;
  /** Whether the admission policy changes the HelmRelease. */
  policy: boolean;
}

function clusterOf(upgrade: object | undefined): Cluster {
  const cluster = { fixture: fixtureOf({ release: { upgrade } }), policy: true };
  const { kube } = cluster.fixture;
  kube.onWrite(({ path }) => {
    if (path !== RELEASE || !cluster.policy) return;
    const { spec, ...rest } = kube.peek<HelmRelease>(RELEASE)!;
    kube.put(RELEASE, { ...rest, spec: { ...spec, upgrade: { ...spec?.upgrade, remediation: FORCED } } });
  });
  return cluster;
}

const upgradeOf = ({ fixture }: Cluster) => fixture.kube.peek<HelmRelease>(RELEASE)!.spec?.upgrade;

async function refusesToPause(cluster: Cluster): Promise<void> {
  await refuses(
    cluster.fixture.runAs(pause),
    "F54",
    /"retries":3,"remediateLastFailure":true.*Kyverno.*\n.*exempt the HelmRelease/,
  );
}

describe("step pause (I1, I38)", () => {
  it("suspends the Kustomization, then the HelmRelease, then the CronJobs, and turns off Flux's remediation", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    const paths = fixture.kube
      .writesBesideJournal()
      .filter(isBesideProof)
      .map(({ path }) => path);
    // The first write asks Flux to reconcile the HelmRelease once, before anything is paused.
    assert.deepEqual(paths, [RELEASE, OWNER, RELEASE, CRON_JOB]);
    for (const path of paths) assert.equal(peek(fixture, path).spec.suspend, true, path);
    assert.deepEqual(peek(fixture, RELEASE).spec.upgrade, {
      crds: "Skip",
      disableWait: true,
      remediation: { retries: 0, strategy: "rollback", remediateLastFailure: false },
    });
    assert.equal(peek(fixture, RELEASE).metadata.annotations?.[RECONCILE], "disabled");
  });

  it("suspends a remaining CronJob if a killed run has suspended only the HelmRelease", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    fixture.kube.put(CRON_JOB, { metadata: { name: "vault-backup" }, spec: { suspend: false } });
    assert.equal((await fixture.runAs(pause)).result, "done");
    assert.equal(peek(fixture, CRON_JOB).spec.suspend, true);
  });

  it("writes nothing if everything is already paused", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    fixture.kube.writes.length = 0;
    assert.equal((await fixture.runAs(pause)).result, "already-done");
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("a parent Kustomization whose Git has suspend: false for OpenBao's Kustomization (I38, F53)", () => {
  for (const suspend of [undefined, false, true]) {
    it(`cannot resume that Kustomization during the pause, if its spec.suspend was ${suspend ?? "absent"} before`, async () => {
      const fixture = ownedFixture({ suspend });
      await fixture.runAs(pause);
      await parentRuns(fixture);
      assert.equal(peek(fixture, OWNER).spec.suspend, true);
    });
  }

  it("is also blocked by a second run of step pause if an older release has paused without that protection", async () => {
    const fixture = ownedFixture();
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(OWNER, { metadata: { annotations: { [RECONCILE]: null } } });
    await fixture.runAs(pause);
    await parentRuns(fixture);
    assert.equal(peek(fixture, OWNER).spec.suspend, true);
  });

  for (const killedAt of [1, 2, 3, 4]) {
    it(`manages that Kustomization again after step resume was killed at write ${killedAt} and repeated`, async () => {
      const fixture = ownedFixture({}, READY);
      await fixture.runAs(pause);
      fixture.threeVoters().statefulSet(3);
      await fixture.done("land-git");
      let writes = 0;
      fixture.kube.onWrite(({ path }) => {
        if (!path.includes("configmaps") && ++writes === killedAt) throw new Error("killed");
      });
      await assert.rejects(fixture.runAs(resume), /killed/);
      await fixture.runAs(resume);
      const { metadata, spec } = peek(fixture, OWNER);
      assert.deepEqual(metadata.annotations, {});
      assert.equal(spec.suspend, undefined);
      assert.equal(peek(fixture, RELEASE).spec.suspend, undefined);
    });
  }
});

describe("step pause, if the Kustomization may still be reconciling when it is suspended (I1, I38)", () => {
  it("waits for the Kustomization before it suspends the HelmRelease, and names it if the wait times out", async () => {
    const fixture = ownedFixture({}, BUSY);
    await assert.rejects(
      fixture.runAs(pause),
      prints(/waited 1\.1 s for Kustomization apps to finish the run.*\n.*resume the Kustomization/),
    );
    assert.equal(peek(fixture, OWNER).spec.suspend, true);
    assert.equal(peek(fixture, RELEASE).spec.suspend, undefined);
  });

  it("records the values that the reconciliation wrote last as the original values", async () => {
    const fixture = ownedFixture({}, BUSY);
    fixture.kube.onWrite(({ path }) => {
      if (path !== OWNER) return;
      setImmediate(() => {
        const release = fixture.kube.peek<Record<string, unknown>>(RELEASE)!;
        const values = { server: { standalone: { enabled: "as the last run says" } } };
        fixture.kube.put(RELEASE, { ...release, spec: { values } });
        putOwner(fixture, fixture.kube.peek(OWNER)!, READY);
      });
    });
    assert.equal((await fixture.runAs(pause)).result, "done");
    assert.match(
      peek(fixture, RELEASE).metadata.annotations?.[VALUES_ANNOTATION] ?? "",
      /as the last run says/,
    );
  });

  it("waits for the reconciliation in a second run, too", async () => {
    const fixture = ownedFixture();
    await fixture.runAs(pause);
    putOwner(fixture, fixture.kube.peek(OWNER)!, BUSY);
    await assert.rejects(fixture.runAs(pause), /Kustomization apps to finish the run/);
  });

  const idle: Record<string, readonly object[] | undefined> = {
    "the Kustomization has no status": undefined,
    "the Kustomization is Ready": READY,
    "the last reconciliation has failed and only a retry is pending": [
      { type: "Ready", status: "False", reason: "HealthCheckFailed" },
      { type: "Reconciling", status: "True", reason: "ProgressingWithRetry" },
    ],
  };
  for (const [title, conditions] of Object.entries(idle)) {
    it(`does not wait if ${title}`, async () => {
      assert.equal((await ownedFixture({}, conditions).runAs(pause)).result, "done");
    });
  }
});

describe("a CronJob that another Kustomization applies with suspend: false (I38, F53)", () => {
  it("stays suspended when that Kustomization reconciles, and is handed back to it in stage land", async () => {
    const fixture = ownedFixture({}, READY);
    fixture.kube.put(CRON_JOB, { metadata: { name: "vault-backup" }, spec: { suspend: false } });
    await fixture.runAs(pause);
    await parentRuns(fixture, CRON_JOB);
    assert.equal(peek(fixture, CRON_JOB).spec.suspend, true);
    await landAndResume(fixture);
    const { metadata, spec } = peek(fixture, CRON_JOB);
    assert.deepEqual([metadata.annotations, spec.suspend], [{}, false]);
  });
});

describe("the pause's wait for work in progress (I1, F22)", () => {
  it("waits, with a timeout and again in a second run, for a HelmRelease upgrade that began before the pause", async () => {
    const fixture = idleFixture();
    setReleaseStatus(fixture, UPGRADING, 1);
    for (let runs = 0; runs < 2; runs += 1)
      await assert.rejects(
        fixture.runAs(pause),
        /waited 0\.2 s for Flux's helm-controller to finish its work on the suspended HelmRelease/,
      );
    // The reconciliation has ended, but helm-controller has not yet observed the suspension.
    setReleaseStatus(fixture, RELEASE_READY, 1);
    await assert.rejects(fixture.runAs(pause), /to finish its work on the suspended HelmRelease/);
    setReleaseStatus(fixture, RELEASE_READY, 2);
    assert.equal((await fixture.runAs(pause)).result, "already-done");
  });

  it("does not wait for a stale Reconciling condition of a suspended HelmRelease, which nobody will clear (I1)", async () => {
    // This remains after a flip whose chart could not be fetched, or during which helm-controller was killed.
    const fixture = new StepFixture("rollback-begin").release(RAFT_VALUES, true).rendered("file");
    await noServer(annotated(fixture, valuesRecord(fluxRelease({ spec: { values: OLD_VALUES } })))).wrote(
      "flip",
      "act",
    );
    setReleaseStatus(fixture, UPGRADING, 99);
    assert.equal((await fixture.run(rollbackBegin)).result, "done");
    assert.equal((await fixture.runAs(pause)).result, "already-done");
  });

  it("fails if helm-controller is not running, because the stopped server would later have to wait for it (I1)", async () => {
    const fixture = idleFixture();
    const seen = { observedGeneration: 1, conditions: RELEASE_READY };
    const metadata = { ...ownedRelease().metadata, generation: 1 };
    fixture.kube.put(RELEASE, { ...ownedRelease(), metadata, status: seen });
    for (let runs = 0; runs < 2; runs += 1)
      await assert.rejects(fixture.runAs(pause), /\(is the controller running\?\)/);
  });

  it("ends as soon as the HelmRelease's upgrade has finished", async () => {
    const fixture = idleFixture();
    setReleaseStatus(fixture, UPGRADING, 1);
    Object.assign(fixture.context.input, { podTimeoutSeconds: 4 });
    setTimeout(() => setReleaseStatus(fixture, RELEASE_READY, 2), 50);
    assert.equal((await fixture.runAs(pause)).result, "done");
  });

  it("waits for a running Job and names it at the timeout, but does not wait for a finished Job", async () => {
    const fixture = idleFixture();
    putJob(fixture, { active: 1 });
    await assert.rejects(
      fixture.runAs(pause),
      /waited 0\.2 s for Job vault-seed to end, because it may write/,
    );
    const later = idleFixture();
    putJob(later, { succeeded: 1 });
    assert.equal((await later.runAs(pause)).result, "done");
  });
});

describe("an admission webhook that turns Flux's remediation on again (F54)", () => {
  it("makes step pause refuse on every run, before the server is stopped", async () => {
    const cluster = clusterOf({ remediation: FORCED });
    await refusesToPause(cluster);
    await refusesToPause(cluster);
  });

  for (const upgrade of [{ remediation: FORCED }, { crds: "Skip", remediation: FORCED }]) {
    it(`does not make the program lose the user's original spec.upgrade ${JSON.stringify(upgrade)} after refused pauses`, async () => {
      const cluster = clusterOf(upgrade);
      await refusesToPause(cluster);
      await refusesToPause(cluster);
      cluster.policy = false;
      assert.equal((await cluster.fixture.runAs(pause)).result, "done");
      assert.deepEqual(upgradeOf(cluster)?.["remediation"], { retries: 0, remediateLastFailure: false });
      await landAndResume(cluster.fixture);
      assert.deepEqual(upgradeOf(cluster), upgrade);
    });
  }

  it("does not cause disableWait to be left behind if the HelmRelease had no spec.upgrade", async () => {
    const cluster = clusterOf(undefined);
    await refusesToPause(cluster);
    cluster.policy = false;
    await cluster.fixture.runAs(pause);
    await landAndResume(cluster.fixture);
    assert.deepEqual(upgradeOf(cluster), { remediation: FORCED });
  });

  it("does not make step resume refuse if the webhook changes the HelmRelease during the pause", async () => {
    const cluster = clusterOf({ remediation: FORCED });
    cluster.policy = false;
    await cluster.fixture.runAs(pause);
    cluster.policy = true;
    await cluster.fixture.kube.mergePatch(RELEASE, { metadata: { annotations: { any: "write" } } });
    await landAndResume(cluster.fixture);
    assert.deepEqual(upgradeOf(cluster), { remediation: FORCED });
  });
});
