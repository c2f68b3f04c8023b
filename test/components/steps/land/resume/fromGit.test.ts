import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { isAsPaused } from "../../../../../components/release/flux/fluxPause.ts";
import {
  OWNER_PERMISSIONS,
  sourcePermissions,
} from "../../../../../components/gate/deliveries/flux/ownerPermissions.ts";
import { permissionName } from "../../../../../components/cluster/permission.ts";
import { land } from "../../../../../components/checkout/landing.ts";
import { pauseBroken } from "../../../../../components/release/pause/pauseRecord.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { pause } from "../../../../../components/steps/cutover/pause.ts";
import { resume } from "../../../../../components/steps/land/resume.ts";
import { serverModeOnMain, publish, squashMerge } from "../../../../../rehearsal/flux/reviewedRepository.ts";
import { makePlatformCheckout } from "../../../../../rehearsal/source/platformCheckout.ts";
import { HELM_RELEASE_FILE, VARIABLES_FILE } from "../../../../../rehearsal/source/platformFiles.ts";
import { followGit } from "./followGit.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { StepFixture, RELEASE, SERVER_LABELS, POD } from "../../../../support/fixtures/stepContext.ts";
import { recordingPermissions } from "../../../../support/gate/usedPermissions.ts";
import { awaitsMerge, refuses } from "../../../../support/refuses.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";
import { prints } from "../../../../support/printed.ts";
import { fluxRelease } from "../../../../../components/release/flux/helmRelease.ts";
import { helmLanding } from "../../../../../components/release/helm/helmLanding.ts";
import { gitValuesOf } from "../../../../../components/checkout/gitValues.ts";
import { NotMerged } from "../../../../../components/run/awaitedMerge.ts";
import { readState } from "../../../../../components/run/state/readState.ts";

const OWNER = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/infra";
const SOURCE = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system";
const VARIABLES = "/api/v1/namespaces/flux-system/configmaps/variables-cluster";
const GIT = {
  branch: "openbao-raft",
  helmRelease: HELM_RELEASE_FILE,
  variables: VARIABLES_FILE,
  replicasVariable: "openbao_replicas",
  push: true,
};
const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

interface Seen {
  readonly metadata: { generation: number; annotations?: Record<string, string> };
  readonly spec: { suspend?: boolean; values: Record<string, Record<string, unknown>> };
}

const FLUX = "kustomize.toolkit.fluxcd.io";
const LABELS = { [`${FLUX}/name`]: "infra", [`${FLUX}/namespace`]: "flux-system" };
const OLD = { openbao_replicas: "1" };

describe("step resume, with the values deployed from Git (hazard F69),", () => {
  /** A checkout that is landed and pushed once, and copied for each test, because Git processes are slow. */
  let template: string;
  let dir: string;
  let bare: string;
  let checkout: string;
  let values: Record<string, unknown>;
  let fixture: StepFixture;
  /** What the simulated kustomize-controller writes into the HelmRelease when it runs. */
  let applies: object;
  /** The permissions that the steps pause and resume have used. */
  const used = new Set<string>();

  before(async () => {
    template = tempFolder("resume-git-template");
    const made = join(template, "platform");
    await makePlatformCheckout(made);
    execFileSync("git", ["-C", made, "config", "maintenance.auto", "false"]);
    await publish(made, join(template, "platform.git"));
    const plan = { ...GIT, checkout: made, release: "openbao", namespace: "openbao", replicas: 3 };
    ({ values } = await land(plan));
    execFileSync("git", ["-C", made, "push", "--quiet", "origin", GIT.branch]);
  });

  beforeEach(async () => {
    dir = tempFolder("resume-git");
    [bare, checkout] = [join(dir, "platform.git"), join(dir, "platform")];
    cpSync(template, dir, { recursive: true });
    execFileSync("git", ["-C", checkout, "remote", "set-url", "origin", bare]);
    applies = {};
    fixture = await movedFixture();
  });

  const peek = (path: string) => fixture.kube.peek<Seen>(path)!;
  const mainCommit = (): string =>
    execFileSync("git", ["-C", bare, "rev-parse", "main"], { encoding: "utf8" }).trim();
  const run = () => {
    const input = { ...fixture.context.input, step: "resume" };
    return runPhases(resume, { ...fixture.context, input, kube: recordingPermissions(fixture.kube, used) });
  };

  it("also waits for the merge with delivery helm, unless the checkout has no remote", async () => {
    const git = (...words: string[]) => execFileSync("git", ["-C", checkout, ...words], { stdio: "ignore" });
    const mainAsks = (server: object) => {
      writeFileSync(join(checkout, "values.yaml"), stringify({ server }));
      git("add", "values.yaml");
      git("-c", "user.name=x", "-c", "user.email=x@localhost", "commit", "-m", "values");
      git("push", "origin", "main");
    };
    const { branch, push, replicasVariable } = GIT;
    const files = { checkout, branch, push, replicasVariable, values: "values.yaml" };
    const input = { ...fixture.context.input, delivery: "helm" as const, git: files };
    const ctx = { ...fixture.context, input };
    const whyNotYet = () => helmLanding.whyGitIsOutdated(ctx, fluxRelease({}), gitValuesOf(input));
    git("switch", "main");
    mainAsks({ standalone: { enabled: true } });
    await assert.rejects(whyNotYet(), NotMerged);
    mainAsks({ ha: { enabled: true, replicas: 3, raft: { enabled: true } } });
    assert.equal(await whyNotYet(), undefined);
    mainAsks({ standalone: { enabled: true } });
    git("remote", "remove", "origin");
    assert.equal(await whyNotYet(), undefined, "nobody else reads a checkout without a remote");
  });

  /**
   * Returns a cluster after the steps pause and land-git. Flux has the old commit until it is asked to fetch.
   */
  async function movedFixture(): Promise<StepFixture> {
    const made = new StepFixture("pause");
    Object.assign(made.context.input, { git: { ...GIT, checkout } });
    made.kube.put(RELEASE, {
      metadata: { name: "openbao", namespace: "openbao", generation: 1, labels: LABELS },
      spec: { values },
      status: { observedGeneration: 999, conditions: [{ type: "Ready", status: "True" }] },
    });
    made.kube.put(OWNER, {
      metadata: { name: "infra", generation: 1 },
      spec: {
        sourceRef: { kind: "GitRepository", name: "flux-system" },
        postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "variables-cluster" }] },
      },
      status: { conditions: [{ type: "Ready", status: "True", observedGeneration: 1 }] },
    });
    made.kube.put(SOURCE, { spec: {}, status: { artifact: { revision: `main@sha1:${mainCommit()}` } } });
    made.kube.put(VARIABLES, { data: { openbao_replicas: "3" } });
    await runPhases(pause, { ...made.context, kube: recordingPermissions(made.kube, used) });
    made.threeVoters().statefulSet(3);
    await made.done("land-git");
    followGit(made.kube, { source: SOURCE, owner: OWNER, release: RELEASE }, () => ({
      commit: mainCommit(),
      applies,
    }));
    return made;
  }

  async function refused(words: RegExp): Promise<void> {
    await refuses(run(), "F69", words);
  }

  it("waits, and resumes nothing, while the branch is not merged", async () => {
    assert.equal(await serverModeOnMain(bare), "standalone");
    await awaitsMerge(
      run(),
      /gitrepositories\/flux-system at main@sha1:[0-9a-f]{40}.*server\.standalone\.enabled.*\nMerge branch openbao-raft/,
    );
    assert.equal(peek(OWNER).spec.suspend, true);
    assert.equal(peek(RELEASE).spec.suspend, true);
    assert.equal(peek(RELEASE).metadata.annotations?.["kustomize.toolkit.fluxcd.io/reconcile"], "disabled");
    fixture.kube.drop(SOURCE);
    await refused(/gitrepositories\/flux-system: .*this source, which does not exist/);
  });

  it("asks for the push and the merge until Flux applies the values for Raft, if the source is a Bucket without commit ids", async () => {
    const bucket = SOURCE.replace("gitrepositories", "buckets");
    const offer = (revision: string) =>
      fixture.kube.put(bucket, { spec: { suspend: true }, status: { artifact: { revision } } });
    Object.assign(fixture.context.input.git!, { push: false });
    fixture.kube.patch(OWNER, {
      spec: { sourceRef: { kind: "Bucket" } },
      status: { lastAppliedRevision: "sha256:1" },
    });
    const push = /git -C \S+ push origin openbao-raft\nMerge/;
    offer("sha256:1");
    await awaitsMerge(run(), /has nothing newer/, push);
    offer("sha256:2");
    applies = { standalone: { enabled: true } };
    await awaitsMerge(run(), /server\.standalone\.enabled/, push);
    assert.notEqual((await readState(fixture.context)).phase.name, "landed");
    offer("sha256:3");
    applies = { standalone: { enabled: false } };
    assert.equal((await run()).result, "done");
  });

  it("asks Flux to fetch, and succeeds, after a squash merge that Flux had not seen yet", async () => {
    await refused(/still differ from those in the cluster/);
    const commit = await squashMerge(bare, GIT.branch);
    assert.equal(await serverModeOnMain(bare), "raft with 3 replicas");
    assert.equal((await run()).result, "done");
    assert.equal(peek(OWNER).spec.suspend, undefined);
    assert.equal(peek(RELEASE).spec.suspend, undefined);
    assert.match(
      fixture.kube.peek<{ status: { artifact: { revision: string } } }>(SOURCE)!.status.artifact.revision,
      new RegExp(commit),
    );
  });

  it("uses exactly the permissions on the Kustomization and its source that the gate checks beforehand (F59)", async () => {
    await squashMerge(bare, GIT.branch);
    used.clear();
    fixture = await movedFixture();
    await run();
    const flux = (names: Iterable<string>) => [...names].filter((one) => one.includes(".toolkit.")).sort();
    const asked = [...OWNER_PERMISSIONS, ...sourcePermissions("gitrepositories")].map(permissionName);
    assert.deepEqual(
      flux(used).filter((one) => !one.includes("helmreleases")),
      // list and watch are only needed to monitor the pause while a step acts.
      flux(asked).filter((one) => !/^(list|watch) /.test(one)),
    );
    assert.ok(asked.includes("get configmaps") && fixture.kube.reads.includes(VARIABLES));
  });

  it("resumes the Kustomization first, then the HelmRelease, and lets the parent reconcile the Kustomization last (I38)", async () => {
    await squashMerge(bare, GIT.branch);
    fixture.kube.writes.length = 0;
    await run();
    type Said = { spec?: { suspend?: unknown }; metadata?: { annotations?: Record<string, unknown> } };
    const resumed = fixture.kube.writes
      .filter(({ body }) => (body as Said)?.spec?.suspend === null)
      .map(({ path, body }) => [path, (body as Said).metadata?.annotations?.[RECONCILE] === null]);
    assert.deepEqual(resumed, [
      [OWNER, false],
      [RELEASE, false],
      [OWNER, true],
    ]);
    assert.equal(peek(OWNER).metadata.annotations?.[RECONCILE], undefined);
  });

  it("lets the parent reconcile the Kustomization early if the Kustomization itself has the old replica count (which only the parent can change)", async () => {
    await squashMerge(bare, GIT.branch);
    await fixture.kube.mergePatch(OWNER, { spec: { postBuild: { substitute: { openbao_replicas: "1" } } } });
    fixture.kube.onWrite(({ path }) => {
      const owner = path === OWNER ? peek(OWNER) : undefined;
      if (owner === undefined || owner.metadata.annotations?.[RECONCILE] === "disabled") return;
      const { spec } = owner as unknown as { spec: { postBuild: object } };
      const postBuild = { ...spec.postBuild, substitute: { openbao_replicas: "3" } };
      fixture.kube.put(OWNER, { ...owner, spec: { ...spec, postBuild } });
    });
    assert.equal((await run()).result, "done");
  });

  it("records the pods and the chart before it resumes Flux, and not in a later run, so that restarts can be detected (I39)", async () => {
    const pod = POD;
    fixture.kube.put(pod, { metadata: { name: "openbao-0", uid: "uid-0", labels: SERVER_LABELS } });
    fixture.kube.put(revisionPath(7), releaseSecret({ revision: 7 }));
    await squashMerge(bare, GIT.branch);
    await run();
    const acts = async () =>
      (await fixture.context.journal.entries())
        .filter(({ step, beat }) => step === "resume" && beat === "act")
        .map(({ observed }) => observed);
    const before = { pods: { "openbao-0": "uid-0/0" }, revision: 7, chart: "openbao 0.29.2" };
    assert.deepEqual(await acts(), [before]);
    // Simulates a run that was killed after Flux was resumed. Flux may already have restarted the pods.
    fixture.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    await fixture.done("land-git");
    await run();
    assert.deepEqual(await acts(), [{}]);
  });

  for (const [what, labels, data, says] of [
    ["still ask for one replica, which would cost Raft its quorum", {}, OLD, /waited 1 s.*"1"$/],
    [
      "lack the replica count, which another Kustomization must apply",
      {},
      { other: "x" },
      /waited 1 s.*the variable is not set yet$/,
    ],
    [
      "have the old replica count and are applied by the suspended Kustomization itself",
      LABELS,
      OLD,
      /Set the new number now:\n {2}kubectl --context eu -n flux-system patch.*"3"/,
    ],
  ] as const)
    it(`leaves Flux suspended and fails while the cluster's variables ${what}`, async () => {
      await squashMerge(bare, GIT.branch);
      fixture.kube.put(VARIABLES, { metadata: { name: "variables-cluster", labels }, data });
      await assert.rejects(run(), prints(says));
      assert.equal(peek(OWNER).spec.suspend, true);
    });

  it("refuses if the live HelmRelease no longer has the values for Raft", async () => {
    await squashMerge(bare, GIT.branch);
    await fixture.kube.mergePatch(RELEASE, { spec: { values: { server: { ha: { enabled: false } } } } });
    await refused(/no longer has the values for Raft with 3 replicas/);
  });

  it("suspends everything again and restores the values for Raft if an overlay in Git reverts them", async () => {
    await squashMerge(bare, GIT.branch);
    applies = { standalone: { enabled: true } };
    await refused(/Git would undo the migration: server\.standalone\.enabled.*suspended again/);
    assert.equal(peek(OWNER).spec.suspend, true);
    assert.equal(peek(OWNER).metadata.annotations?.[RECONCILE], "disabled");
    const { metadata, spec } = peek(RELEASE);
    assert.equal(spec.suspend, true);
    assert.equal(metadata.annotations?.["kustomize.toolkit.fluxcd.io/reconcile"], "disabled");
    assert.equal((spec.values["server"]!["standalone"] as { enabled: boolean }).enabled, false);
    applies = { standalone: { enabled: false } };
    assert.equal((await run()).result, "done");
  });

  it("restores the standalone server config when it suspends Flux again, because a rollback needs that config", async () => {
    const config = 'storage "file" {}';
    fixture.kube.patch(RELEASE, { spec: { values: { server: { standalone: { config } } } } });
    await squashMerge(bare, GIT.branch);
    applies = { standalone: { enabled: true } };
    await refused(/suspended again/);
    assert.deepEqual(peek(RELEASE).spec.values["server"]!["standalone"], { enabled: false, config });
  });

  it("does not count the migration as landed after it had to suspend Flux again, and still notices if somebody ends the pause (F53, F67)", async () => {
    await squashMerge(bare, GIT.branch);
    const landedAt = async () => {
      const { phase } = await readState(fixture.context);
      return phase.name === "landed" ? phase.at : undefined;
    };
    applies = { standalone: { enabled: true } };
    await refused(/suspended again/);
    assert.equal(await landedAt(), undefined);
    assert.equal(isAsPaused(peek(RELEASE)), true);
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: false } });
    assert.match((await pauseBroken(fixture.context))?.why ?? "", /somebody resumed helmreleases\/openbao/);
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: true } });
    applies = { standalone: { enabled: false } };
    await run();
    assert.notEqual(await landedAt(), undefined);
  });

  for (const [what, marked] of [
    ["with the program's annotation", true],
    ["without the program's annotation", false],
  ] as const)
    it(`waits for the merge, and leaves a Kustomization suspended that the user had suspended before the pause (${what}) (I38, F69)`, async () => {
      const before = { [OWNER]: { suspend: true } };
      await fixture.context.journal.append({ step: "pause", beat: "act", observed: { before } });
      if (!marked) fixture.kube.put(OWNER, { ...peek(OWNER), metadata: { name: "infra", generation: 2 } });
      await refused(/server\.standalone\.enabled.*\nMerge branch/);
      await squashMerge(bare, GIT.branch);
      assert.equal((await run()).result, "done");
      assert.equal(peek(OWNER).spec.suspend, true);
      assert.equal(peek(OWNER).metadata.annotations?.[RECONCILE], undefined);
    });
});
