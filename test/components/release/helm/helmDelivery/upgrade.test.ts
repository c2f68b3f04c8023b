import assert from "node:assert/strict";
import { parse } from "yaml";
import { REVISION_ANNOTATION } from "../../../../../components/release/helm/plainHelmRelease.ts";
import { plainRelease } from "../../../../../components/release/record/helmName.ts";
import { helmRecord, helmRevisions } from "../../../../../components/release/record/helmRecord.ts";
import { armFailpoint, FAILPOINT } from "../../../../../components/cluster/failpoint.ts";
import { raftLayer } from "../../../../../components/release/values/raftLayer.ts";
import { VALUES_ANNOTATION } from "../../../../../components/release/values/originalValues.ts";
import { PAUSED_ANNOTATION, wantedReplicas, wantsRaft } from "../../../../../components/release/release.ts";
import { applyReplicas } from "../../../../../components/steps/replicas/applyReplicas.ts";
import { flip } from "../../../../../components/steps/cutover/flip.ts";
import { runHelm } from "../../../../../components/release/helm/runHelm.ts";
import { pause } from "../../../../../components/steps/cutover/pause.ts";
import { resume } from "../../../../../components/steps/land/resume.ts";
import { rollbackValues } from "../../../../../components/steps/rollback/rollbackValues.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { HELM_PERMISSIONS } from "../../../../../components/release/helm/helmPermissions.ts";
import { permissionName } from "../../../../../components/cluster/permission.ts";
import { PERMISSIONS, QUOTA_PERMISSIONS } from "../../../../../components/gate/permissions/permissions.ts";
import { reaches } from "../../../../../components/config/configSchema.ts";
import { recordingPermissions } from "../../../../support/gate/usedPermissions.ts";
import { FakeHelm } from "../../../../support/fakes/fakeHelm.ts";
import { releaseSecret, revisionPath, serverManifest } from "../../../../support/fixtures/helmRelease.ts";
import { HelmFixture, NAME, SECRET_VALUE, STANDALONE } from "../../../../support/fixtures/helmFixture.ts";
import { rejection } from "../../../../support/refuses.ts";
import { printed, prints } from "../../../../support/printed.ts";
import { PAUSE_SECRET, pauseSecretPath } from "../../../../../components/release/pause/pauseSecret.ts";
import { layerPath } from "../../../../../components/release/values/layers.ts";

describe("the program with delivery helm, where it upgrades the release with Helm itself,", () => {
  let helm: FakeHelm;
  beforeEach(() => (helm = new FakeHelm()));
  afterEach(() => helm.remove());

  it("pauses by recording the newest revision and the old values in its own Secret, without calling Helm", async () => {
    const fixture = new HelmFixture("pause");
    await fixture.runAs(pause);
    const annotations = fixture.kube.peek<{ metadata: { annotations: Record<string, string> } }>(
      pauseSecretPath("openbao"),
    )!.metadata.annotations;
    assert.equal(annotations[PAUSED_ANNOTATION], "tester");
    assert.equal(annotations[REVISION_ANNOTATION], "4");
    assert.deepEqual(JSON.parse(annotations[VALUES_ANNOTATION]!), { "server.standalone.enabled": true });
    assert.deepEqual(helm.calls, []);
    assert.equal((await fixture.runAs(pause)).result, "already-done");
  });

  it("upgrades with the recorded chart and the user's values plus the Raft values, passed only on standard input", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    assert.equal((await fixture.runAs(flip)).result, "done");
    const [call, ...more] = helm.calls;
    assert.deepEqual(more, []);
    assert.deepEqual(call!.args.slice(0, 2), ["upgrade", "openbao"]);
    assert.ok(call!.args.includes("--reset-values") && !call!.args.includes("--wait"));
    assert.ok(call!.args.includes("openbao-raft-migration=v5"), call!.args.join(" "));
    assert.deepEqual(parse(call!.stdin), {
      server: {
        extraEnvironmentVars: { TOKEN: SECRET_VALUE },
        standalone: { enabled: false, config: 'storage "file" {}' },
        ha: {
          enabled: true,
          replicas: 1,
          raft: { enabled: true, setNodeId: true, config: 'storage "raft" {}' },
        },
      },
    });
    assert.ok(!call!.args.join(" ").includes(SECRET_VALUE));
    assert.deepEqual(Object.keys(call!.chart).sort(), [
      "Chart.yaml",
      "README.md",
      "templates/configmap.yaml",
      "values.yaml",
    ]);
    assert.equal(parse(call!.chart["Chart.yaml"]!).version, "0.29.2");
    assert.equal(call!.chart["templates/configmap.yaml"], "kind: ConfigMap\n");
  });

  it("fails before it calls Helm if the temporary folder is not writable, and never writes values there (F65)", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    const before = process.env["TMPDIR"];
    process.env["TMPDIR"] = "/dev/null/none";
    try {
      await assert.rejects(fixture.runAs(flip), /\/dev\/null\/none\/openbao-raft-chart/);
      assert.equal(helm.calls.length, 0);
    } finally {
      if (before === undefined) delete process.env["TMPDIR"];
      else process.env["TMPDIR"] = before;
    }
    assert.equal((await fixture.runAs(flip)).result, "done");
    assert.ok(!JSON.stringify(helm.calls[0]!.chart).includes(SECRET_VALUE));
  });

  it("does not pass HELM_KUBECONTEXT on to Helm, which would send the upgrade to another cluster (I3)", async () => {
    process.env["HELM_KUBECONTEXT"] = "another-cluster";
    try {
      const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
      await fixture.runAs(flip);
      assert.deepEqual(helm.calls[0]!.env, { HELM_DRIVER: "secret" });
    } finally {
      delete process.env["HELM_KUBECONTEXT"];
    }
  });

  it("finishes step flip in the next run if the result of an upgrade was lost (F2)", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    armFailpoint("flip", { [FAILPOINT]: "flip:1:after:lost" });
    await assert.rejects(fixture.runAs(flip), /helm upgrade openbao: failpoint lost.*\[F54\]/);
    armFailpoint("none", {});
    assert.equal(helm.calls.length, 1);
    assert.match((await fixture.runAs(flip)).result, /done/);
  });

  it("refuses if the upgrade fails, without Helm's message, which may quote a secret value (F54)", async () => {
    const stderr = `Error: UPGRADE FAILED: cannot unmarshal "${SECRET_VALUE}" into Go struct field`;
    helm.answers({ code: 1, stderr });
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    const error = await rejection(fixture.runAs(flip));
    assert.match(
      printed(error),
      /helm upgrade ended with 1 \[F54\]\n.*\n {2}helm --kube-context eu -n openbao history openbao$/,
    );
    assert.ok(!printed(error).includes(SECRET_VALUE) && !printed(error).includes("UPGRADE FAILED"));
  });

  it("kills a Helm that ignores SIGTERM, and does not wait for a child process that keeps its pipes open (F54)", async () => {
    // The sleep inherits standard error, as a kubeconfig's credential plugin does.
    helm.runs("trap '' TERM; sleep 20 & sleep 20");
    const started = Date.now();
    await assert.rejects(runHelm(["version"], undefined, 200, 200), /helm version ended with SIGKILL/);
    assert.ok(Date.now() - started < 10_000, `${Date.now() - started} ms`);
  });

  it("refuses a chart with subcharts, which Helm does not record (F54)", async () => {
    const fixture = new HelmFixture("pause", [{ revision: 1, values: STANDALONE, dependencies: ["common"] }]);
    await assert.rejects(fixture.runAs(pause), /subcharts \(common\).*\[F54\]/);
    assert.deepEqual(helm.calls, []);
  });

  it("marks a revision that a killed run of this program left pending as failed, and upgrades again (F54)", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    fixture.has({ revision: 5, status: "pending-upgrade", ours: true });
    assert.equal((await fixture.runAs(flip)).result, "done");
    const [fourth, fifth] = await helmRevisions(fixture.kube, plainRelease(NAME));
    assert.deepEqual([fourth!.status, fifth!.status], ["deployed", "failed"]);
    assert.deepEqual(helmRecord(fourth!).config, STANDALONE);
    assert.ok(helm.calls[0]!.args.includes("openbao-raft-migration=v6"));
  });

  it("ignores a pending revision that a Helm rollback has replaced", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    fixture.has({ revision: 3, status: "pending-upgrade" });
    assert.equal((await fixture.runAs(flip)).result, "done");
  });

  it("refuses, and leaves the revision unchanged, if somebody else's revision is pending (F54)", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    // The pause has recorded this revision, so the only problem is that it is pending.
    await fixture.kube.mergePatch(pauseSecretPath("openbao"), {
      metadata: { annotations: { [REVISION_ANNOTATION]: "5" } },
    });
    fixture.has({ revision: 5, status: "pending-upgrade" });
    await assert.rejects(fixture.runAs(flip), /revision 5 is pending-upgrade.*\[F54\]/);
    assert.deepEqual(helm.calls, []);
    assert.equal((await helmRevisions(fixture.kube, plainRelease(NAME))).at(-1)!.status, "pending-upgrade");
  });

  for (const [what, labels] of [
    ["by hand", {}],
    // Helm copies the labels of a revision to the next one.
    ["by hand, with the label inherited from this program's revision", { ours: true }],
  ] as const) {
    it(`refuses, until the user accepts the revision, if somebody has upgraded the release during the cutover ${what} (F53)`, async () => {
      const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
      const foreign = releaseSecret({ revision: 6, values: STANDALONE, ...labels });
      if ("ours" in labels) foreign.metadata!.labels!["openbao-raft-migration"] = "v5";
      fixture.kube.put(revisionPath(6), foreign);
      await assert.rejects(
        fixture.runAs(flip),
        prints(/somebody else upgraded.*revision 6.*\[F53\]/, /annotate secret .*revision=6$/),
      );
      assert.deepEqual(helm.calls, []);
      // The user has inspected the revision, and accepts it.
      await fixture.kube.mergePatch(pauseSecretPath("openbao"), {
        metadata: { annotations: { [REVISION_ANNOTATION]: "6" } },
      });
      assert.equal((await fixture.runAs(flip)).result, "done");
    });
  }

  it("refuses to upgrade if the Secret that records the pause was deleted during the cutover (F53)", async () => {
    const fixture = (await new HelmFixture("flip").carried()).applying(helm, "raft");
    fixture.kube.drop(pauseSecretPath("openbao"));
    await assert.rejects(fixture.runAs(flip), /\[(F53|I4)\]/);
    assert.deepEqual(helm.calls, []);
  });

  it("sets one replica in the cutover and all in stage replicas, but refuses an upgrade that would itself start a new pod", async () => {
    const fixture = await new HelmFixture("apply-replicas").carried();
    assert.equal(wantedReplicas(await fixture.readRelease()), 1);
    fixture.layer("replicas", { server: { ha: { replicas: 3 } } });
    assert.equal(wantedReplicas(await fixture.readRelease()), 3);
    fixture.statefulSet(2).rendered("raft");
    await assert.rejects(fixture.runAs(applyReplicas), /has 2 replicas, expected 3 \[I35\]/);
    assert.deepEqual(helm.calls, []);
  });

  it("adds its own values to the release's only during the pause, so that later upgrades are the user's alone", async () => {
    const fixture = await new HelmFixture("resume").carried();
    assert.equal(wantsRaft(await fixture.readRelease()), true);
    fixture.kube.drop(pauseSecretPath("openbao"));
    assert.equal(wantsRaft(await fixture.readRelease()), false);
  });

  it("resumes by deleting the Secret that records the pause, without calling Helm, and waits until the release is deployed", async () => {
    const fixture = await new HelmFixture("resume").carried();
    fixture.threeVoters().statefulSet(3);
    await fixture.done("land-git");
    fixture.kube.answer("remove", pauseSecretPath("openbao"), () => {
      fixture.has({ revision: 5, status: "pending-upgrade" });
      return undefined;
    });
    await assert.rejects(fixture.runAs(resume), /for the Helm release to be deployed/);
    fixture.has({ revision: 5, values: raftLayer('storage "raft" {}', "helm") });
    await fixture.runAs(resume);
    assert.equal(fixture.kube.peek(`/api/v1/namespaces/openbao/secrets/${PAUSE_SECRET}`), undefined);
    assert.deepEqual(helm.calls, []);
  });

  it("restores the values from before the migration in a rollback, and deletes the ConfigMaps with its own values (I1)", async () => {
    const fixture = (await new HelmFixture("rollback-values").carried()).applying(helm, "file");
    fixture.layer("replicas", { server: { ha: { replicas: 3 } } });
    const raft = {
      server: { ...STANDALONE.server, ...(raftLayer('storage "raft" {}', "helm")["server"] as object) },
    };
    fixture.has({ revision: 5, values: raft, ours: true });
    fixture.kube.drop(revisionPath(4));
    fixture.statefulSet(1);
    await fixture.done("rollback-swap");
    assert.equal((await fixture.runAs(rollbackValues)).result, "done");
    const asked = parse(helm.calls[0]!.stdin) as { server: Record<string, unknown> };
    assert.deepEqual(asked.server["standalone"], { enabled: true });
    assert.equal(asked.server["ha"], undefined);
    for (const layer of ["raft", "replicas"] as const)
      assert.equal(fixture.kube.peek(layerPath("openbao", layer)), undefined);
  });

  it("restores the old server config in a rollback, even after an upgrade with the commit of stage land has removed it", async () => {
    const fixture = (await new HelmFixture("rollback-values").carried()).applying(helm, "file");
    const standalone = { enabled: true, config: 'storage "file" { path = "/own" }' };
    fixture.has({
      revision: 4,
      values: { server: { standalone } },
      status: "superseded",
      manifest: serverManifest(standalone.config),
    });
    fixture.has({ revision: 5, values: raftLayer('storage "raft" {}', "helm"), ours: true });
    await fixture.statefulSet(1).done("rollback-swap");
    await fixture.runAs(rollbackValues);
    const asked = parse(helm.calls[0]!.stdin) as { server: Record<string, unknown> };
    assert.deepEqual(asked.server["standalone"], standalone);
  });

  for (const [step, stage, make] of [
    [pause, "cutover", (fixture: HelmFixture) => Promise.resolve(fixture)],
    [flip, "cutover", (fixture: HelmFixture) => fixture.carried()],
    [applyReplicas, "replicas", (fixture: HelmFixture) => fixture.carried()],
    [resume, "land", (fixture: HelmFixture) => fixture.carried()],
    [rollbackValues, "land", (fixture: HelmFixture) => fixture.carried()],
  ] as const) {
    it(`uses, in step ${step.id}, only permissions that the gate checks (F59)`, async () => {
      const fixture = (await make(new HelmFixture(step.id))).applying(helm, "raft");
      if (step !== flip) fixture.statefulSet(step === applyReplicas ? 3 : 1);
      fixture.has({ revision: 5, status: "pending-upgrade", ours: true });
      if (step === applyReplicas) fixture.layer("replicas", { server: { ha: { replicas: 3 } } });
      for (const done of ["land-git", "rollback-swap"]) await fixture.done(done);
      const used = new Set<string>();
      const kube = recordingPermissions(fixture.kube, used);
      await runPhases(step, { ...fixture.with({ step: step.id }), kube }).catch(() => undefined);
      const granted = [...PERMISSIONS, ...QUOTA_PERMISSIONS, ...HELM_PERMISSIONS]
        .filter((right) => reaches(stage, right.stage))
        .map(permissionName);
      assert.deepEqual([...used].filter((right) => !granted.includes(right)).sort(), []);
      assert.ok(used.has("list secrets"));
    });
  }
});
