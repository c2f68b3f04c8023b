import assert from "node:assert/strict";
import { permissionName } from "../../../../components/cluster/permission.ts";
import { ownerPermissions } from "../../../../components/gate/deliveries/flux/ownerPermissions.ts";
import { fluxLanding } from "../../../../components/release/flux/fluxLanding.ts";
import { hasApplied } from "../../../../components/release/flux/resourceSet.ts";
import { pauseBroken } from "../../../../components/release/pause/pauseRecord.ts";
import { PAUSED_ANNOTATION } from "../../../../components/release/release.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { checkGitIsStandalone } from "../../../../components/steps/land/gitProof.ts";
import { resume } from "../../../../components/steps/land/resume.ts";
import { resumeAll } from "../../../../components/steps/land/resuming.ts";
import {
  operatorFields,
  RESOURCE_SET,
  runOperator,
  SET_LABELS,
  SET_RECONCILE,
  type Live,
} from "../../../support/fakes/fakeOperator.ts";
import { fixtureOf, landAndResume, READY } from "../../../support/fixtures/fluxWriters.ts";
import { OWNER, ownedRelease } from "../../../support/fixtures/ownedRelease.ts";
import { forAnswer, LONG, stepOf } from "../../../support/fixtures/pausedFixture.ts";
import { RELEASE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { awaitsMerge, refuses } from "../../../support/refuses.ts";
import { recordingPermissions } from "../../../support/gate/usedPermissions.ts";
import { underLease } from "../../../../components/access/underLease.ts";
import { readState } from "../../../../components/run/state/readState.ts";

const KUSTOMIZE_RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";
const REQUEST = "reconcile.fluxcd.io/requestedAt";
const STANDALONE = { standalone: { enabled: true } };
const RAFT = {
  standalone: { enabled: false },
  ha: { enabled: true, replicas: 3, raft: { enabled: true, setNodeId: true, config: "raft" } },
};

const specOf = (server: object) => ({ interval: "10m", values: { server } });
const live = ({ kube }: StepFixture, path: string) => kube.peek<Live>(path)!;
const annotationsOf = (fixture: StepFixture, path: string) => {
  const { [REQUEST]: _request, ...annotations } = live(fixture, path).metadata?.annotations ?? {};
  return annotations;
};
const enable = ({ kube }: StepFixture) =>
  kube.mergePatch(RESOURCE_SET, { metadata: { annotations: { [SET_RECONCILE]: "enabled" } } });

function putSet(
  { kube }: StepFixture,
  spec: object,
  annotations: object = {},
  labels: Record<string, string> = {},
): void {
  const metadata = {
    labels,
    annotations: { "fluxcd.controlplane.io/reconcileTimeout": "100ms", ...annotations },
  };
  kube.put(RESOURCE_SET, { metadata, spec: { resources: [{ spec }] } });
}

describe("a ResourceSet that applies the HelmRelease", () => {
  let fixture: StepFixture;
  /** The server's values in the ResourceSet's template in Git. */
  let inGit: object;

  /** Kustomization `apps` applies the ResourceSet from Git, unless an annotation disables that. */
  function setUp(server: object = STANDALONE, annotations: object = {}): void {
    fixture = new StepFixture("pause");
    inGit = server;
    const { kube } = fixture;
    const { metadata, status } = ownedRelease();
    const managedFields = [operatorFields(specOf(server))];
    kube.put(RELEASE, {
      metadata: { ...metadata, labels: SET_LABELS, managedFields },
      spec: specOf(server),
      status,
    });
    putSet(fixture, specOf(server), annotations, metadata.labels);
    kube.put(OWNER, { spec: {} }).onWrite(({ path }) => {
      if (path !== OWNER) return;
      const [set, owner] = [live(fixture, RESOURCE_SET), live(fixture, OWNER)];
      if (set.metadata?.annotations?.[KUSTOMIZE_RECONCILE] !== "disabled")
        kube.put(RESOURCE_SET, { ...set, spec: { resources: [{ spec: specOf(inGit) }] } });
      const lastHandledReconcileAt = owner.metadata?.annotations?.[REQUEST];
      kube.put(OWNER, { ...owner, status: { lastHandledReconcileAt, conditions: READY } });
    });
  }

  async function migrate(): Promise<void> {
    runOperator(fixture.kube, RELEASE);
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(RELEASE, { spec: { values: { server: RAFT } } });
    fixture.threeVoters().statefulSet(3);
    await fixture.done("land-git");
  }

  it("is disabled, and excluded from its Kustomization's reconciliation, after its original setting is recorded and before the HelmRelease is suspended", async () => {
    setUp(STANDALONE, { [SET_RECONCILE]: "enabled" });
    runOperator(fixture.kube, RELEASE);
    await fixture.runAs(pause);
    const annotations = annotationsOf(fixture, RESOURCE_SET);
    assert.deepEqual(
      [annotations[SET_RECONCILE], annotations[KUSTOMIZE_RECONCILE]],
      ["disabled", "disabled"],
    );
    assert.deepEqual(Object.keys(live(fixture, RESOURCE_SET).spec), ["resources"]);
    assert.deepEqual(fixture.kube.writesTo(OWNER), []);
    const { writes } = fixture.kube;
    const first = (text: string) => writes.findIndex(({ body }) => JSON.stringify(body).includes(text));
    const order = ["operatorReconcile", `"${SET_RECONCILE}":"disabled"`, '"suspend":true'].map(first);
    assert.ok(order[0]! >= 0 && order[0]! < order[1]! && order[1]! < order[2]!, order.join());
    assert.equal((await fixture.runAs(pause)).result, "already-done");
  });

  it("keeps step pause waiting until the Flux Operator has confirmed that it is disabled", async () => {
    setUp();
    await assert.rejects(
      fixture.runAs(pause),
      /the Flux Operator to finish its work on the disabled ResourceSet platform/,
    );
    assert.equal(live(fixture, RELEASE).spec["suspend"], undefined);
  });

  for (const annotations of [{}, { [SET_RECONCILE]: "enabled", [KUSTOMIZE_RECONCILE]: "ssa" }]) {
    it(`gets back exactly its original annotations ${JSON.stringify(annotations)} once Git has the Raft values`, async () => {
      setUp(STANDALONE, annotations);
      const found = annotationsOf(fixture, RESOURCE_SET);
      await migrate();
      inGit = RAFT;
      await fixture.runAs(resume);
      assert.deepEqual(annotationsOf(fixture, RESOURCE_SET), found);
      assert.deepEqual(live(fixture, RELEASE).spec, specOf(RAFT));
      const release = await readRelease(fixture.kube, fixture.context.input);
      assert.deepEqual(await fluxLanding.applyGitAgain?.(fixture.context, release), []);
    });
  }

  const outdated: [string, object, object, RegExp][] = [
    ["still selects standalone mode", STANDALONE, STANDALONE, /server\.standalone\.enabled \(different\)/],
    [
      "relies on the chart's default mode",
      { logLevel: "info" },
      { logLevel: "info" },
      /server\.ha\.enabled \(missing\)/,
    ],
    [
      "has one replica",
      STANDALONE,
      { ...RAFT, ha: { ...RAFT.ha, replicas: 1 } },
      /: server\.ha\.replicas \(different\)\./,
    ],
  ];
  for (const [title, before, committed, words] of outdated) {
    it(`is paused again if its template ${title}, and resumed after the merge (F69)`, async () => {
      setUp(before);
      await migrate();
      const { values } = live(fixture, RELEASE).spec;
      inGit = committed;
      await awaitsMerge(fixture.runAs(resume), words);
      const { spec } = live(fixture, RELEASE);
      assert.deepEqual([spec["suspend"], spec["values"], spec["interval"]], [true, values, "10m"]);
      assert.equal(annotationsOf(fixture, RESOURCE_SET)[SET_RECONCILE], "disabled");
      assert.notEqual((await readState(fixture.context)).phase.name, "landed");
      assert.equal(await pauseBroken(fixture.context), undefined);
      inGit = RAFT;
      assert.equal((await fixture.runAs(resume)).result, "done");
    });
  }

  it("is resumed by the next run, at whichever write step resume was killed", async () => {
    for (let fatal = 1, isKilled = true; isKilled; fatal++) {
      setUp();
      const found = annotationsOf(fixture, RESOURCE_SET);
      await migrate();
      inGit = RAFT;
      // The new template is already in the cluster. Otherwise the next run would first need Flux to apply it.
      fixture.kube.put(RESOURCE_SET, {
        ...live(fixture, RESOURCE_SET),
        spec: { resources: [{ spec: specOf(RAFT) }] },
      });
      let writes = 0;
      fixture.kube.onWrite(({ path }) => {
        if ([RELEASE, RESOURCE_SET, OWNER].includes(path) && ++writes === fatal) throw new Error("killed");
      });
      isKilled = await fixture.runAs(resume).then(
        () => false,
        (error: Error) => /killed/.test(error.message) || assert.fail(error),
      );
      await fixture.runAs(resume);
      assert.deepEqual(
        [annotationsOf(fixture, RESOURCE_SET), live(fixture, RELEASE).spec],
        [found, specOf(RAFT)],
        `write ${fatal}`,
      );
    }
  });

  it("must be enabled by the user if it was disabled before the migration, and is disabled again afterwards", async () => {
    setUp(STANDALONE, { [SET_RECONCILE]: "disabled" });
    const found = annotationsOf(fixture, RESOURCE_SET);
    await migrate();
    await refuses(fixture.runAs(resume), "F69", /already disabled.*annotate resourceset platform/s);
    putSet(fixture, specOf(RAFT), { [PAUSED_ANNOTATION]: "tester" });
    await fixture.runAs(resume);
    assert.deepEqual(annotationsOf(fixture, RESOURCE_SET), found);
  });

  it("is resumed after a rollback only if its template selects standalone mode", async () => {
    setUp();
    runOperator(fixture.kube, RELEASE);
    await fixture.runAs(pause);
    const release = await readRelease(fixture.kube, fixture.context.input);
    assert.match((await checkGitIsStandalone(fixture.context, release)).why, /checked while it is resumed/);
    inGit = RAFT;
    await refuses(resumeAll(fixture.context), "F69", /server\.ha \(extra\)/);
    assert.deepEqual(live(fixture, RELEASE).spec["values"], { server: STANDALONE });
    inGit = STANDALONE;
    await resumeAll(fixture.context);
    assert.deepEqual(live(fixture, RELEASE).spec, specOf(STANDALONE));
  });

  it("stays disabled while its template sets spec.suspend, which would resume the HelmRelease unchecked", async () => {
    setUp();
    const template = { ...specOf(STANDALONE), suspend: false };
    const release = live(fixture, RELEASE);
    const metadata = { ...release.metadata, managedFields: [operatorFields(template)] };
    fixture.kube.put(RELEASE, { ...release, metadata, spec: template });
    putSet(fixture, template);
    await migrate();
    await refuses(fixture.runAs(resume), "F69", /template of resourcesets\/platform sets spec\.suspend/);
    assert.equal(annotationsOf(fixture, RESOURCE_SET)[SET_RECONCILE], "disabled");
    const paused = await readRelease(fixture.kube, fixture.context.input);
    assert.equal((await checkGitIsStandalone(fixture.context, paused)).standalone, false);
  });

  it("is resumed with a check of the Lease before each write (F9)", async () => {
    // Neither template differs from the live values, so the operator must be forced to apply the new one.
    setUp({ logLevel: "info" });
    await migrate();
    inGit = { ...RAFT, logLevel: "info" };
    const events: string[] = [];
    fixture.kube.onWrite(() => void events.push("write"));
    const lease = { ...fixture.context.lease, assertHeld: () => Promise.resolve(void events.push("check")) };
    await resumeAll(underLease(fixture.context, lease));
    assert.match(events.join(" "), /^(?:(?:check )+write ?){8,}$/);
  });

  it("is resumed with only the permissions that the preview checks", async () => {
    setUp();
    await migrate();
    inGit = RAFT;
    const used = new Set<string>();
    await resumeAll({ ...fixture.context, kube: recordingPermissions(fixture.kube, used) });
    const asked = (await ownerPermissions(fixture.kube, live(fixture, RELEASE))).map(permissionName);
    const onOwners = [...used].filter((right) => /resourcesets|kustomizations/.test(right));
    assert.deepEqual([onOwners.length, onOwners.filter((right) => !asked.includes(right))], [4, []]);
  });

  it("counts as applied if only its health check has failed, unless it has steps that depend on that check", () => {
    const failed = (message: string, steps: object[] = []) =>
      hasApplied({
        spec: { steps },
        status: { conditions: [{ type: "Ready", status: "False", reason: "ReconciliationFailed", message }] },
      });
    const unhealthy = "reconciliation failed: health check failed";
    assert.deepEqual(
      [failed(unhealthy), failed(unhealthy, [{}]), failed("reconciliation failed: apply failed")],
      [true, false, false],
    );
  });
});

describe("a ResourceSet that applies the HelmRelease's Kustomization", () => {
  let fixture: StepFixture;
  beforeEach(() => {
    fixture = fixtureOf({ owner: { suspend: false } });
    const owner = live(fixture, OWNER);
    fixture.kube.put(OWNER, { ...owner, metadata: { ...owner.metadata, labels: SET_LABELS } });
    putSet(fixture, { suspend: false });
    runOperator(fixture.kube, OWNER);
  });

  it("is disabled before the Kustomization is suspended, and enabled after the HelmRelease is resumed", async () => {
    const found = annotationsOf(fixture, RESOURCE_SET);
    const written = () =>
      fixture.kube.writes
        .map(({ path }) => path)
        .filter((path) => [RESOURCE_SET, OWNER, RELEASE].includes(path));
    await fixture.runAs(pause);
    assert.deepEqual(written().slice(-3), [RESOURCE_SET, OWNER, RELEASE]);
    await landAndResume(fixture);
    assert.deepEqual(written().slice(-3), [RELEASE, RESOURCE_SET, OWNER]);
    assert.deepEqual(annotationsOf(fixture, RESOURCE_SET), found);
  });

  it("is enabled once Git has the values, if its template sets the variable for the replica count", async () => {
    const count = (replicas: string) => ({ postBuild: { substitute: { replicas } } });
    const source = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/git";
    fixture.kube.put(source, {
      spec: { suspend: true },
      status: { artifact: { revision: `main@sha1:${"1".repeat(40)}` } },
    });
    await fixture.kube.mergePatch(OWNER, {
      spec: { ...count("1"), sourceRef: { kind: "GitRepository", name: "git" } },
    });
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(RELEASE, { spec: { values: { server: RAFT } } });
    fixture.kube.put(RESOURCE_SET, {
      ...live(fixture, RESOURCE_SET),
      spec: { resources: [{ spec: count("3") }] },
    });
    Object.assign(fixture.context.input, {
      git: { helmRelease: "a.yaml", variables: "b.yaml", replicasVariable: "replicas" },
    });
    const release = await readRelease(fixture.kube, fixture.context.input);
    const whyWith = (server: object) =>
      fluxLanding.whyGitIsOutdated(fixture.context, release, {
        hasRemote: () => Promise.resolve(true),
        at: () => Promise.resolve({ server }),
        newest: () => assert.fail("Flux follows its own source"),
      });
    await assert.rejects(whyWith(STANDALONE), /Flux stays paused/);
    assert.equal(annotationsOf(fixture, RESOURCE_SET)[SET_RECONCILE], "disabled");
    assert.equal(await whyWith(RAFT), undefined);
    assert.deepEqual(live(fixture, OWNER).spec["postBuild"], count("3").postBuild);
  });

  it("makes a waiting step refuse at once if somebody enables it (F53)", async () => {
    Object.assign(fixture.context.input, { podTimeoutSeconds: LONG });
    putSet(fixture, {});
    await fixture.runAs(pause);
    const step = stepOf("act", async () => {
      setImmediate(() => void enable(fixture));
      await forAnswer();
    });
    await refuses(
      fixture.stopped().runAs(step),
      "F53",
      /resumed resourcesets\/platform.*annotate resourceset platform --overwrite/s,
    );
  });

  it("does not stop a migration that an earlier release began without disabling it, and is disabled by the next pause", async () => {
    await fixture.runAs(pause);
    putSet(fixture, {});
    assert.equal(await pauseBroken(fixture.context), undefined);
    await fixture.stopped().runAs(pause);
    assert.equal(annotationsOf(fixture, RESOURCE_SET)[SET_RECONCILE], "disabled");
  });
});
