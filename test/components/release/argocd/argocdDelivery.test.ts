import assert from "node:assert/strict";
import { convergeRelease } from "../../../../components/steps/convergeRelease.ts";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { at, listAt, textAt } from "../../../../components/cluster/fields.ts";
import { Journal } from "../../../../components/cluster/journal.ts";
import { permissionName } from "../../../../components/cluster/permission.ts";
import {
  DIAGNOSIS_PERMISSIONS,
  PERMISSIONS,
  QUOTA_PERMISSIONS,
} from "../../../../components/gate/permissions/permissions.ts";
import { argocdDelivery } from "../../../../components/release/argocd/argocdDelivery.ts";
import { ARGOCD_PERMISSIONS } from "../../../../components/release/argocd/argoPermissions.ts";
import { hasAutoSync } from "../../../../components/release/argocd/argoApplications.ts";
import { COMPARE_OPTIONS } from "../../../../components/release/argocd/compareOptions.ts";
import { isBlocked, NOTICE_TYPE } from "../../../../components/release/argocd/syncBlock.ts";
import { pauseBroken } from "../../../../components/release/pause/pauseRecord.ts";
import { pauseSecretPath } from "../../../../components/release/pause/pauseSecret.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { rendersRaft } from "../../../../components/server/renderedConfig.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { landGit } from "../../../../components/steps/land/landGit.ts";
import { resume } from "../../../../components/steps/land/resume.ts";
import { zeroDrift } from "../../../../components/steps/land/zeroDrift.ts";
import { rollbackFlux } from "../../../../components/steps/rollback/rollbackFlux.ts";
import { rollbackResume } from "../../../../components/steps/rollback/rollbackResume.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { CLUSTER_READS, ROUTE_READS } from "../../../../docs/generate/gateReads.ts";
import { APPLICATION, helmApplication } from "../../../support/fakes/fakeArgoCd.ts";
import { fakeServer } from "../../../support/fakes/fakeOpenBao.ts";
import { ArgocdFixture, RAFT_LAYER } from "../../../support/fixtures/argocdFixture.ts";
import { gitIn, gitTemplate } from "../../../support/fixtures/gitTemplate.ts";
import { STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { awaitsMerge, refuses, rejection } from "../../../support/refuses.ts";
import { recordingPermissions } from "../../../support/gate/usedPermissions.ts";
import { keepFileConfig } from "../../../../components/release/pause/fileConfig.ts";

const PAUSE_SECRET = pauseSecretPath("openbao");
const SPEC = helmApplication().spec;

const specOf = ({ kube }: ArgocdFixture) => at(kube.peek(APPLICATION), "spec");
const isAutomated = (fixture: ArgocdFixture) => hasAutoSync(fixture.kube.peek(APPLICATION));
const conditionsOf = ({ kube }: ArgocdFixture) =>
  listAt(kube.peek(APPLICATION), "status", "conditions").map((one) => textAt(one, "type"));
/** A patch that removes the blocking operation, as if it had ended or an earlier release had never set it. */
const NO_BLOCK = { operation: null, status: { operationState: null, conditions: null } };

function assertProtected(fixture: ArgocdFixture): void {
  assert.throws(() => fixture.argo.pressSync("ann"), /another operation/);
  assert.deepEqual([isBlocked(fixture.kube.peek(APPLICATION)), conditionsOf(fixture)], [true, [NOTICE_TYPE]]);
}

function assertResumed(fixture: ArgocdFixture): void {
  const application = fixture.kube.peek(APPLICATION);
  assert.deepEqual(
    [
      specOf(fixture),
      at(application, "operation"),
      conditionsOf(fixture),
      at(application, "metadata", "annotations"),
    ],
    [SPEC, undefined, [], {}],
  );
}

const isApplied = async ({ kube, context }: ArgocdFixture) =>
  argocdDelivery.isApplied(await readRelease(kube, context.input));
const pausedWithRaftLayer = async () => (await new ArgocdFixture("stop").paused()).layer("raft", RAFT_LAYER);

describe("delivery argocd: step pause", () => {
  it("dry-runs a sync, switches automatic sync off, and blocks other syncs", async () => {
    const fixture = new ArgocdFixture("pause");
    await fixture.run(pause);
    assert.deepEqual(
      fixture.argo.syncs.map(({ dryRun }) => dryRun),
      [true],
    );
    const automated = { ...SPEC.syncPolicy.automated, enabled: false };
    assert.deepEqual(specOf(fixture), { ...SPEC, syncPolicy: { ...SPEC.syncPolicy, automated } });
    assertProtected(fixture);
    assert.equal((await fixture.run(pause)).result, "already-done");
  });

  it("removes the sync policy if Argo CD is too old for automated.enabled", async () => {
    const fixture = new ArgocdFixture("pause");
    const mergePatch = fixture.kube.mergePatch.bind(fixture.kube);
    fixture.kube.mergePatch = (path, body) =>
      mergePatch(path, at(body, "spec", "syncPolicy", "automated", "enabled") === false ? {} : body);
    await fixture.run(pause);
    assert.equal(at(specOf(fixture), "syncPolicy", "automated"), undefined);
  });

  it("pauses nothing if a commit for the server is waiting for its sync (F108)", async () => {
    const fixture = new ArgocdFixture("pause").merged();
    await refuses(fixture.run(pause), "F108", /ConfigMap openbao-config, StatefulSet openbao as Synced/);
    assert.deepEqual([specOf(fixture), fixture.kube.peek(PAUSE_SECRET)], [SPEC, undefined]);
  });

  it("pauses nothing if values for Raft were merged and synced before the cutover (F108)", async () => {
    const fixture = new ArgocdFixture("pause").merged();
    fixture.argo.syncAs("ann");
    await refuses(fixture.run(pause), "F108", /must not be restarted/, /Revert that commit/);
    assert.deepEqual(specOf(fixture), SPEC);
  });

  it("pauses nothing if Argo CD cannot render the chart (F54)", async () => {
    const fixture = new ArgocdFixture("pause");
    fixture.kube.patch(APPLICATION, {
      status: { conditions: [{ type: "ComparisonError", message: "no repo" }] },
    });
    await refuses(fixture.run(pause), "F54", /ComparisonError: no repo/);
    assert.deepEqual(specOf(fixture), SPEC);
  });
});

describe("delivery argocd: applying values", () => {
  it("syncs the pinned revision, although a newer commit was merged, and leaves the spec alone", async () => {
    const fixture = await pausedWithRaftLayer();
    const spec = specOf(fixture);
    fixture.merged();
    await fixture.runAs(pause);
    await fixture.applied();
    assert.deepEqual(
      fixture.argo.syncs.map(({ revision }) => revision),
      ["commit-0"],
    );
    assert.equal(await rendersRaft(fixture.context), true);
    assert.equal(at(fixture.kube.peek(STATEFUL_SET), "spec", "replicas"), 1);
    assert.deepEqual(specOf(fixture), spec);
  });

  it("reports a failed sync, and counts the values as not applied until one succeeds (F54)", async () => {
    const fixture = await pausedWithRaftLayer();
    fixture.argo.outcome = { phase: "Failed", message: "denied by a webhook" };
    await refuses(fixture.applied(), "F54", /failed: denied by a webhook/);
    assert.equal(await isApplied(fixture), false);
    assertProtected(fixture);
    fixture.argo.outcome = undefined;
    assert.equal(await isApplied(await fixture.applied()), true);
  });

  it("fails if Argo CD reports success, but has applied nothing (F54)", async () => {
    const fixture = await pausedWithRaftLayer();
    fixture.argo.outcome = { phase: "Succeeded", message: "successfully synced (no more tasks)" };
    await refuses(fixture.applied(), "F54", /has not applied StatefulSet openbao/);
  });

  it("discards a user's sync request that was merged into the operation with which this program blocks syncs", async () => {
    const fixture = await pausedWithRaftLayer();
    await fixture.kube.mergePatch(APPLICATION, {
      operation: { initiatedBy: { username: "ann" }, sync: { prune: true } },
    });
    assert.equal(await pauseBroken(fixture.context), undefined);
    assertProtected(await fixture.applied());
    assert.deepEqual(
      fixture.argo.syncs.map(({ prune, dryRun }) => [prune, dryRun]),
      [[undefined, undefined]],
    );
  });

  it("does not quote the rejected patch, which may contain a credential", async () => {
    const fixture = await pausedWithRaftLayer();
    const message =
      'error when applying patch:\n{"data":"s.secret"}\nto:\nName: "openbao-config"\nfor: "/tmp/1": denied';
    fixture.argo.outcome = { phase: "Failed", message };
    assert.match((await rejection(fixture.applied())).message, /failed: error when applying patch: denied /);
  });

  it("withdraws a sync that does not end, so that it cannot run later", async () => {
    const fixture = await pausedWithRaftLayer();
    fixture.argo.outcome = { phase: "Running", message: "Sync operation blocked by sync window" };
    await assert.rejects(fixture.applied(), /blocked by sync window/);
    assertProtected(fixture);
    assert.equal(await pauseBroken(fixture.context), undefined);
  });

  it("never overwrites a sync that somebody else has requested", async () => {
    const fixture = await pausedWithRaftLayer();
    fixture.kube.patch(APPLICATION, NO_BLOCK).patch(APPLICATION, { operation: { sync: {} } });
    await assert.rejects(fixture.applied(), /to end its sync/);
    assert.deepEqual(fixture.kube.writesTo(APPLICATION), []);
  });
});

describe("delivery argocd: somebody else's sync during the pause (F53)", () => {
  it("is reported with the user's name, and a sync of the desired values repairs it", async () => {
    const fixture = await new ArgocdFixture("flip").withAllNodes();
    assert.equal(await pauseBroken(fixture.context), undefined);
    fixture.argo.syncAs("ann");
    assert.match((await pauseBroken(fixture.context))?.why ?? "", /^the user "ann" synced/);
    assert.equal(await argocdDelivery.reclaim(fixture.context, false), true);
    await convergeRelease(fixture.context, { storage: "raft" }, true);
    assertProtected(fixture);
    assert.deepEqual(
      [await pauseBroken(fixture.context), await rendersRaft(fixture.context)],
      [undefined, true],
    );
  });

  it("is terminated by the repair if it still runs", async () => {
    const fixture = await new ArgocdFixture("flip").withAllNodes();
    fixture.argo.outcome = { phase: "Running", message: "waiting for healthy state" };
    fixture.argo.syncAs("ann");
    fixture.argo.outcome = undefined;
    assert.equal(await argocdDelivery.reclaim(fixture.context, true), true);
    await convergeRelease(fixture.context, { storage: "raft" }, true);
    assertProtected(fixture);
    assert.equal(fixture.argo.syncs.length, 2);
  });

  it("does not count if it is a dry run, or selects only other objects", async () => {
    const fixture = await pausedWithRaftLayer();
    for (const sync of [{ dryRun: true }, { dryRun: null, resources: [{ kind: "Secret", name: "tls" }] }]) {
      fixture.kube.patch(APPLICATION, NO_BLOCK).patch(APPLICATION, { operation: { sync } });
      assert.equal(await pauseBroken(fixture.context), undefined);
    }
  });

  it("makes step resume refuse, so that it does not mistake the old values for the merged ones", async () => {
    const fixture = await (await new ArgocdFixture("resume").withAllNodes()).done("land-git");
    fixture.argo.syncAs("ann");
    await refuses(fixture.run(resume), "F53", /"ann" synced/, /repair/);
    assert.equal(isAutomated(fixture), false);
  });
});

describe("delivery argocd: stage land", () => {
  const repository = gitTemplate("argocd", (folder, git) => {
    writeFileSync(join(folder, "values.yaml"), "openbao:\n  server: {}\n");
    git("add", ".");
    git("commit", "-qm", "start");
  });
  const verified = async () => (await new ArgocdFixture("resume").withAllNodes()).done("services");

  it("makes one commit, waits for its merge, and restores the sync policy", async () => {
    const [fixture, checkout] = [await verified(), repository()];
    after(() => rmSync(checkout, { recursive: true }));
    const git = {
      checkout,
      branch: "openbao-raft",
      values: "values.yaml",
      replicasVariable: "n",
      push: false,
    };
    Object.assign(fixture.context.input, { git });
    await fixture.runAs(landGit);
    assert.equal(gitIn(checkout)("rev-list", "--count", "main..openbao-raft"), "1");
    gitIn(checkout)("remote", "add", "forge", checkout);
    await awaitsMerge(
      fixture.run(resume),
      /Do not press Sync\.\n/,
      /git -C \S+ push forge openbao-raft\nMerge/,
    );
    await fixture.context.journal.append({ step: "resume", beat: "refused", observed: {} });
    await awaitsMerge(
      fixture.run(resume),
      /does not report .* as Synced.*#if-the-stage-still-waits/,
      /Merge branch openbao-raft unless you have done so/,
    );
    assert.equal(isAutomated(fixture), false);
    const committed = parse(readFileSync(join(checkout, "values.yaml"), "utf8")) as Record<string, object>;
    fixture.argo.commit({ ...committed["openbao"] });
    await fixture.run(resume);
    await fixture.runAs(zeroDrift);
    assert.deepEqual(
      [specOf(fixture), fixture.kube.peek(PAUSE_SECRET), fixture.argo.syncs],
      [SPEC, undefined, []],
    );
  });

  it("waits for the merge, and then finishes, even if the StatefulSet is permanently OutOfSync", async () => {
    const fixture = new ArgocdFixture("resume");
    fixture.argo.hasPermanentDiff = true;
    await (await fixture.withAllNodes()).done("land-git");
    fixture.argo.commit(RAFT_LAYER);
    await refuses(fixture.run(resume), "F69");
    await fixture.merged().run(resume);
    assertResumed(fixture);
  });

  it("blocks syncs of an Application that release 1.0.0 has paused, and resumes it after the merge", async () => {
    const fixture = await (await verified()).done("land-git");
    fixture.kube.patch(APPLICATION, { ...NO_BLOCK, spec: { syncPolicy: { automated: null } } });
    await refuses(fixture.run(resume), "F69");
    assertProtected(fixture);
    await fixture.merged().run(resume);
    assertResumed(fixture);
  });

  it("prints the Helm values to commit, nested under the chart dependency's name, if the config names no checkout", async () => {
    const fixture = await verified();
    await fixture.runAs(landGit);
    assert.match(fixture.said.at(-1) ?? "", /openbao:\n +server:[^]*replicas: 3/);
    await awaitsMerge(fixture.run(resume), /Add the Helm values that stage land prints/);
  });

  it("restores the sync policy after a run that was killed in step resume", async () => {
    const fixture = await (await verified()).merged().done("land-git");
    let dies = true;
    fixture.kube.answer("remove", PAUSE_SECRET, () => (dies ? assert.fail("killed") : undefined));
    await assert.rejects(fixture.run(resume), /killed/);
    dies = false;
    assert.equal(
      await argocdDelivery.whyPauseIsBroken?.(
        fixture.kube,
        fixture.context.input,
        await readRelease(fixture.kube, fixture.context.input),
      ),
      undefined,
    );
    await fixture.run(resume);
    assert.deepEqual([specOf(fixture), fixture.kube.peek(PAUSE_SECRET)], [SPEC, undefined]);
  });
});

describe("delivery argocd: stage land below parent Applications", () => {
  const pathOf = (name: string) => APPLICATION.replace(/openbao$/, name);
  const REFRESH = "argocd.argoproj.io/refresh";

  /** Adds a parent that starts a sync when it is refreshed, and ends it at the second read. @param apply that sync */
  function addParent({ kube }: ArgocdFixture, name: string, children: string[], apply?: () => void): void {
    const path = pathOf(name);
    const resources = (status: string) =>
      children
        .map((child) => child.split(" "))
        .map(([kind, name]) => ({ kind, name, namespace: "argocd", status }));
    kube.put(path, { metadata: { name, namespace: "argocd" }, status: { resources: resources("Synced") } });
    let reads = 0;
    kube.onWrite((write) => {
      if (write.path !== path || !at(kube.peek(path), "metadata", "annotations", REFRESH)) return;
      const metadata = { annotations: { [REFRESH]: null } };
      kube.patch(path, { metadata, operation: { sync: {} }, status: { resources: resources("OutOfSync") } });
    });
    kube.answer("get", new RegExp(`${path}$`), () => {
      if (++reads !== 3 || apply === undefined) return undefined;
      apply();
      return void kube.patch(path, { operation: null, status: { resources: resources("Synced") } });
    });
  }
  const waiting = async () => (await new ArgocdFixture("resume").withAllNodes()).done("land-git");

  it("finds a merge that only the parents have to apply, from the top down, even if the top one manages itself", async () => {
    const fixture = await waiting();
    const synced: string[] = [];
    addParent(fixture, "root", ["Application root", "Application apps"], () => synced.push("root"));
    addParent(fixture, "apps", ["Application openbao"], () => synced.push("apps") && fixture.merged());
    await fixture.run(resume);
    assert.deepEqual(synced, ["root", "apps"]);
    assertResumed(fixture);
  });

  it("refreshes the parent of an ApplicationSet", async () => {
    const fixture = await waiting();
    fixture.kube.patch(APPLICATION, {
      metadata: { ownerReferences: [{ kind: "ApplicationSet", name: "set" }] },
    });
    addParent(fixture, "root", ["ApplicationSet set"], () => fixture.merged());
    await fixture.run(resume);
    assertResumed(fixture);
  });

  for (const status of [403, 400])
    it(`still resumes the Application if the request to refresh its parent is rejected with HTTP ${status}`, async () => {
      const fixture = (await waiting()).merged();
      addParent(fixture, "root", ["Application openbao"]);
      fixture.kube.fail("mergePatch", pathOf("root"), status);
      await fixture.run(resume);
      assertResumed(fixture);
    });

  it("still resumes the Application if Argo CD never refreshes its parent", async () => {
    const fixture = (await waiting()).merged();
    const resources = [{ kind: "Application", name: "openbao", namespace: "argocd" }];
    fixture.kube.put(pathOf("root"), {
      metadata: { name: "root", namespace: "argocd" },
      status: { resources },
    });
    await fixture.run(resume);
    assert.match(fixture.said.join(), /argocd\/root to be refreshed/);
    assertResumed(fixture);
  });

  it("refreshes this cluster's parent, and not one that deploys an Application of the same name elsewhere", async () => {
    const fixture = await waiting();
    addParent(fixture, "a-spoke", ["Application openbao"], () => assert.fail("the other cluster was synced"));
    addParent(fixture, "root", ["Application openbao"], () => fixture.merged());
    fixture.kube.patch(pathOf("a-spoke"), { spec: { destination: { name: "spoke" } } });
    fixture.kube.patch(pathOf("root"), { spec: { destination: { name: "in-cluster" } } });
    await fixture.run(resume);
    assertResumed(fixture);
  });

  it("still resumes the Application if its parent's sync does not end", async () => {
    const fixture = (await waiting()).merged();
    addParent(fixture, "root", ["Application openbao"]);
    await fixture.run(resume);
    assert.match(fixture.said.join(), /waited .* for Argo CD's Application argocd\/root to sync/);
    assertResumed(fixture);
  });
});

describe("delivery argocd: a rollback", () => {
  async function rolledBack(fixture: ArgocdFixture): Promise<void> {
    await (await fixture.swappedBack()).runAs(rollbackValues);
    fixture.pod0("rev-1").servers["openbao-0"] = fakeServer("file", "test-token");
    await fixture.runAs(rollbackResume);
  }

  it("needs no commit, prunes only the objects that the Raft values had added, and restores the sync policy", async () => {
    const fixture = await new ArgocdFixture("rollback-values").withAllNodes();
    await rolledBack(fixture);
    const [back, prune] = fixture.argo.syncs;
    assert.deepEqual([back?.["source"], back?.["prune"], prune?.["prune"]], [SPEC.source, undefined, true]);
    assert.deepEqual(
      listAt(prune, "resources").map((one) => textAt(one, "kind")),
      ["PodDisruptionBudget", "Role", "RoleBinding", "Service", "Service"],
    );
    assert.deepEqual([await rendersRaft(fixture.context), specOf(fixture)], [false, SPEC]);
    assertResumed(fixture);
  });

  for (const users of [undefined, "IgnoreExtraneous,ServerSideDiff=true"])
    it(`does not depend on a webhook that needs OpenBao, and leaves the compare options as they were: ${users ?? "none"}`, async () => {
      const fixture = await new ArgocdFixture("rollback-values").withAllNodes();
      fixture.kube.patch(APPLICATION, { metadata: { annotations: { [COMPARE_OPTIONS]: users ?? null } } });
      fixture.argo.hasFailingWebhook = true;
      assert.equal(await argocdDelivery.obstacle(fixture.context), undefined);
      fixture.kube.patch(APPLICATION, { metadata: { annotations: { [COMPARE_OPTIONS]: users ?? null } } });
      await (await fixture.swappedBack()).runAs(rollbackValues);
      assert.equal(await rendersRaft(fixture.context), false);
      fixture.argo.hasFailingWebhook = false;
      fixture.pod0("rev-1").servers["openbao-0"] = fakeServer("file", "test-token");
      await fixture.runAs(rollbackResume);
      assert.equal(isAutomated(fixture), true);
      assert.equal(at(fixture.kube.peek(APPLICATION), "metadata", "annotations", COMPARE_OPTIONS), users);
    });

  it("shows the values for file storage if Git has changed, and accepts the sync that it asks for", async () => {
    const fixture = await new ArgocdFixture("rollback-values").paused();
    await keepFileConfig(fixture.context);
    await rolledBack((await fixture.withAllNodes()).merged());
    await refuses(fixture.runAs(rollbackFlux), "F69", /do not sync yet[^]*config: \|\s+storage "file"/);
    fixture.argo.commit({});
    fixture.argo.syncAs("ann");
    assert.equal(await pauseBroken(fixture.context), undefined);
    await fixture.runAs(rollbackFlux);
    assertResumed(fixture);
  });

  it("leaves automatic sync off while Git selects Raft, and restores it after the revert", async () => {
    const fixture = (await new ArgocdFixture("rollback-values").withAllNodes()).merged();
    await rolledBack(fixture);
    await refuses(fixture.runAs(rollbackFlux), "F69", /Git may select Raft/);
    assert.deepEqual([await rendersRaft(fixture.context), isAutomated(fixture)], [false, false]);
    fixture.argo.commit({});
    await fixture.runAs(rollbackFlux);
    assert.deepEqual(specOf(fixture), SPEC);
  });
});

describe("delivery argocd: the permissions that the gate checks (F59)", () => {
  it("include every permission that the steps pause, resume and rollback-values use", async () => {
    const used = new Set<string>();
    const arranged = [
      [pause, new ArgocdFixture("pause")],
      [resume, await (await new ArgocdFixture("resume").withAllNodes()).merged().done("land-git")],
      [rollbackValues, await (await new ArgocdFixture("rollback-values").withAllNodes()).swappedBack()],
    ] as const;
    for (const [step, fixture] of arranged) {
      const kube = recordingPermissions(fixture.kube, used);
      await runPhases(step, { ...fixture.context, kube, journal: new Journal(kube, "openbao", "tester") });
    }
    const permissions = [
      ...PERMISSIONS,
      ...DIAGNOSIS_PERMISSIONS,
      ...QUOTA_PERMISSIONS,
      ...argocdDelivery.permissions,
      ...ARGOCD_PERMISSIONS,
      ...CLUSTER_READS,
      ...ROUTE_READS,
    ];
    const granted = new Set(permissions.map(permissionName));
    assert.ok(used.has("patch applications.argoproj.io"));
    assert.deepEqual(
      [...used].filter((right) => !granted.has(right)),
      [],
    );
  });
});
