import assert from "node:assert/strict";
import { findingOf, giveUp } from "../../../support/fixtures/editedRelease.ts";
import { PAUSED_ANNOTATION } from "../../../../components/release/release.ts";
import { driftBeforeResume } from "../../../../components/steps/land/landingPods.ts";
import { managedBy } from "../../../support/fakes/fakeFields.ts";
import {
  byFlux,
  CANARY,
  LandedFixture,
  OWNER,
  snapshot,
  MANIFEST,
} from "../../../support/fixtures/landedFixture.ts";
import { RELEASE, STATEFUL_SET, POD } from "../../../support/fixtures/stepContext.ts";
import { revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { rejection } from "../../../support/refuses.ts";
import { printed } from "../../../support/printed.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

const BUDGET = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets/openbao";
const POLICY = "/apis/networking.k8s.io/v1/namespaces/openbao/networkpolicies/openbao";
const SERVICE = "/api/v1/namespaces/openbao/services/openbao";
const READY = { type: "Ready", status: "True", observedGeneration: 1 };
const AT = "2026-11-24T11:00:00Z";

/** Returns the StatefulSet's first container. */
function containerOf(spec: object): Record<string, unknown> {
  const { template } = spec as { template: { spec: { containers: Record<string, unknown>[] } } };
  return template.spec.containers[0]!;
}

describe("step zero-drift, which checks that the cluster runs what was landed (I39),", () => {
  let landed: LandedFixture;
  beforeEach(async () => (landed = (await LandedFixture.make()).onRun()));

  it("passes if values, Helm's record, objects and pods match despite the API server's defaults, and has nothing to do the second time", async () => {
    const { result, observed } = await landed.run();
    assert.equal(result, "done");
    assert.deepEqual(
      [observed["values"], observed["besides"], observed["revision"], observed["chart"], observed["pods"]],
      ["all", [], 8, "openbao 0.29.2", "same"],
    );
    assert.equal(observed["ranAgain"], true);
    assert.equal((observed["objects"] as string[]).length, 5);
    assert.deepEqual(observed["notCompared"], ["ClusterRoleBinding openbao"]);
    const writes = landed.kube.writesBesideJournal();
    assert.deepEqual(
      writes.map(({ path }) => path),
      [OWNER],
    );
    assert.equal((await landed.run()).result, "already-done");
  });

  it("refuses if step resume is not done, because Flux is still paused (I39)", async () => {
    landed.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    await assert.rejects(landed.run(), {
      name: "Refused",
      message: /^step resume is not done, so the release and the CronJobs are still paused \[F72\]$/,
    });
  });

  describe("when it compares the HelmRelease with Git (I1),", () => {
    it("reports a value that somebody added after step resume, with its field manager (I1, F53)", async () => {
      const changed = landed.valuesWith((server) => (server["logLevel"] = CANARY));
      const path = ["spec", "values", "server", "logLevel"];
      landed.release(changed, [byFlux(landed.values), managedBy("kubectl-edit", "Update", AT, [path])]);
      landed.helm({ values: changed });
      await landed.refused(
        /HelmRelease openbao spec\.values\.server\.logLevel \(not in Git, by kubectl-edit \(Update, 2026-11-24T11:00:00Z\)\)/,
        /undo the other change/i,
      );
    });

    it("reports a change to a value that the migration set, even if Flux is its only field manager (I1)", async () => {
      const changed = landed.valuesWith((server) => (server["standalone"] = { enabled: true }));
      landed.release(changed).helm({ values: changed });
      await landed.refused(/spec\.values\.server\.standalone\.enabled \(differs from Git\)/);
    });

    it("accepts the standalone config that the commit removed if another field manager still owns it", async () => {
      const kept = landed.valuesWith((server) => (server["standalone"] = { enabled: false, config: "old" }));
      const path = ["spec", "values", "server", "standalone", "config"];
      landed.release(kept, [byFlux(landed.values), managedBy("kubectl-edit", "Update", AT, [path])]);
      landed.helm({ values: kept });
      assert.deepEqual((await landed.run()).observed["besides"], []);
    });

    it("accepts other differences that only Flux wrote as patches of an overlay, and lists them", async () => {
      const patched = landed.valuesWith((server) => {
        server["logLevel"] = "debug";
        delete server["resources"];
      });
      landed.release(patched).helm({ values: patched });
      const { observed } = await landed.run();
      assert.deepEqual(observed["besides"], ["server.resources", "server.logLevel"]);
    });

    it("reports a value that was removed by hand, which shows when Flux applies Git again (I1)", async () => {
      const removed = landed.valuesWith((server) => delete server["resources"]);
      landed.release(removed).helm({ values: removed });
      landed.onRun(() => landed.release());
      await landed.refused(/spec\.values\.server\.resources \(changed when Flux applied Git again\)/);
    });

    it("reports a field outside the values that changes when Flux applies Git again (I1)", async () => {
      landed.edit(RELEASE, ({ spec }) => Object.assign(spec, { timeout: "1h" }));
      landed.onRun(() => landed.edit(RELEASE, ({ spec }) => Reflect.deleteProperty(spec, "timeout")));
      await landed.refused(/HelmRelease openbao spec\.timeout \(changed when Flux applied Git again/);
    });

    it("compares only the migration's own values, and records that, if the Kustomization is suspended", async () => {
      const changed = landed.valuesWith((server) => (server["logLevel"] = "debug"));
      landed.release(changed, []).helm({ values: changed });
      landed.edit(OWNER, ({ spec }) => Object.assign(spec, { suspend: true }));
      const { observed } = await landed.run();
      assert.deepEqual([observed["values"], observed["ranAgain"]], ["owned", false]);
      assert.deepEqual(landed.kube.writesTo(OWNER), []);
    });

    it("refuses, and names the checkout, if it lacks the commit that Flux applied (F69)", async () => {
      landed.edit(OWNER, (owner) =>
        Object.assign(owner["status"] as object, { lastAppliedRevision: `main@sha1:${"1".repeat(40)}` }),
      );
      await assert.rejects(landed.run(), /platform: this clone has no commit 111111111111.*\[F69\]/);
    });

    for (const [what, conditions] of [
      ["fails", [{ type: "Ready", status: "False", reason: "BuildFailed", observedGeneration: 1 }]],
      ["never finishes", [READY, { type: "Reconciling", status: "True", reason: "Progressing" }]],
    ] as const) {
      it(`times out if the reconciliation that it requested from Flux ${what} (I39)`, async () => {
        landed.onRun(() =>
          landed.edit(OWNER, ({ status }) => Object.assign(status as object, { conditions })),
        );
        await assert.rejects(landed.run(), /waited 1 s for Kustomization infra to apply Git once more/);
      });
    }

    it("times out if Flux never starts the reconciliation that it requested (I39)", async () => {
      landed = await LandedFixture.make();
      await assert.rejects(landed.run(), /waited 1 s for Kustomization infra to apply Git once more/);
    });

    it("requests no reconciliation once it has lost its Lease (F10)", async () => {
      landed.fixture.context.lease.assertHeld = () => Promise.reject(new Error("the Lease is lost"));
      await assert.rejects(landed.run(), /the Lease is lost/);
      const { context } = landed.fixture;
      let calls = 0;
      context.lease.assertHeld = () =>
        calls++ === 0 ? Promise.resolve() : Promise.reject(new Error("the Lease is lost"));
      await assert.rejects(landed.run(), /the Lease is lost/);
      assert.deepEqual(landed.kube.writesTo(OWNER), []);
    });

    it("times out if a reconciliation of the Kustomization that was already running never finishes (I39)", async () => {
      landed.edit(OWNER, ({ status }) => {
        (status as unknown as { conditions: object[] }).conditions.push({
          type: "Reconciling",
          status: "True",
          reason: "Progressing",
        });
      });
      await assert.rejects(landed.run(), /waited 1 s for Kustomization infra to end its run/);
    });
  });

  describe("when it reads Helm's record of the release (I39),", () => {
    const addVariable = (server: Record<string, unknown>) =>
      Object.assign(server["extraEnvironmentVars"]!, { TOKEN: CANARY });

    it("reports desired values that Helm has not applied, and applied values that are not desired", async () => {
      landed.helm({
        values: landed.valuesWith((server) => {
          addVariable(server);
          delete server["resources"];
        }),
      });
      await landed.refused(
        /Helm release openbao config\.server\.resources \(in the desired values, but not applied by Helm\)/,
        /config\.server\.extraEnvironmentVars\.TOKEN \(applied by Helm, but not in the desired values\)/,
        /kubectl --context eu -n openbao annotate --overwrite helmrelease openbao \S+requestedAt=(\S+) \S+forceAt=\1$/,
      );
    });

    it("accepts additional values in Helm's record if the HelmRelease has valuesFrom", async () => {
      landed.edit(RELEASE, ({ spec }) =>
        Object.assign(spec, { valuesFrom: [{ kind: "Secret", name: "more" }] }),
      );
      landed.helm({ values: landed.valuesWith(addVariable) });
      assert.equal((await landed.run()).result, "done");
    });

    it("reports a chart version that differs from the one before step resume and in the preview (I39)", async () => {
      landed.helm({ chartVersion: "0.30.0" });
      landed.edit(RELEASE, ({ status }) =>
        Object.assign(status as object, { history: [snapshot(8, "0.30.0")] }),
      );
      await landed.refused(
        /chart \(openbao 0\.30\.0, but before step resume openbao 0\.29\.2\)/,
        /chart \(openbao 0\.30\.0, but in the preview openbao 0\.29\.2\)/,
      );
    });

    it("ignores the digest that Flux appends to the version of a chart from an OCIRepository", async () => {
      const chartVersion = "0.29.2+1a2b3c4d5e6f";
      landed.helm({ chartVersion });
      landed.edit(RELEASE, ({ status }) =>
        Object.assign(status as object, { history: [snapshot(8, chartVersion)] }),
      );
      assert.equal((await landed.run()).result, "done");
    });

    it("compares the chart only with the version before step resume if the preview had a version range (I39)", async () => {
      Object.assign(landed.fixture.context.input, { chart: "openbao 0.x" });
      assert.equal((await landed.run()).result, "done");
      landed = (await LandedFixture.make()).onRun().helm({ chartVersion: "0.30.0" });
      Object.assign(landed.fixture.context.input, { chart: "openbao 0.x" });
      await landed.refused(/before step resume openbao 0\.29\.2/);
    });

    it("reports a HelmRelease history that is missing, or has another revision, chart or status than Helm (I39)", async () => {
      landed.edit(RELEASE, ({ status }) =>
        Object.assign(status as object, {
          history: [{ ...snapshot(7, "0.29.1"), status: "failed" }],
        }),
      );
      await landed.refused(
        /status\.history\[0\]\.version \(7, but Helm's newest revision is 8\)/,
        /status\.history\[0\]\.status \(failed\)/,
        /status\.history\[0\]\.chartVersion \(openbao 0\.29\.1, but Helm applied openbao 0\.29\.2\)/,
      );
      landed.edit(RELEASE, ({ status }) => Reflect.deleteProperty(status as object, "history"));
      await landed.refused(/status\.history\[0\] \(absent\)/);
    });

    it("reports a newest revision that is not deployed, and a release that Helm has no record of (I39)", async () => {
      landed.helm({ revision: 9, status: "failed" });
      await landed.refused(/revision 9 \(status failed\)/);
      for (const n of [8, 9])
        landed.kube.drop(`/api/v1/namespaces/openbao/secrets/sh.helm.release.v1.openbao.v${n}`);
      await landed.refused(/Secrets of type helm\.sh\/release\.v1 \(none\)/);
    });

    it("ignores the values in Helm's record if the user keeps the HelmRelease suspended", async () => {
      landed.edit(RELEASE, ({ spec }) => Object.assign(spec, { suspend: true }));
      landed.helm({ values: {} });
      assert.equal((await landed.run()).result, "done");
    });
  });

  describe("when it compares the live objects with Helm's manifest (I39),", () => {
    function addVariables(): void {
      const withAnnotation = "  template:\n    metadata: { annotations: { restartedAt: never } }\n";
      landed.helm({ manifest: MANIFEST.replace("  template:\n", withAnnotation) });
      for (const [manager, name, value] of [
        ["kubectl-set", "BAO_LOG_LEVEL", "trace"],
        ["Reloader", "STAKATER_OPENBAO_CONFIG_CONFIGMAP", "ab12".repeat(10)],
      ] as const) {
        const container = { 'k:{"name":"openbao"}': { "f:env": { [`k:{"name":"${name}"}`]: {} } } };
        const fieldsV1 = { "f:spec": { "f:template": { "f:spec": { "f:containers": container } } } };
        landed.edit(
          STATEFUL_SET,
          ({ spec }) => {
            (containerOf(spec)["env"] as object[]).unshift({ name, value });
            Object.assign(spec["template"]!, { metadata: { annotations: { restartedAt: AT } } });
          },
          { manager, operation: "Update", time: AT, fieldsV1 },
        );
      }
    }

    it("reports a changed field of a container, with the container's name and the field manager", async () => {
      const path = ["spec", "template", "spec", "containers"];
      landed.edit(
        STATEFUL_SET,
        ({ spec }) => {
          const container = containerOf(spec);
          container["image"] = `openbao:${CANARY}`;
          container["resources"] = { limits: { cpu: "2", memory: "512Mi" }, requests: { cpu: "250m" } };
        },
        managedBy("kubectl-set", "Update", AT, [path]),
      );
      await landed.refused(
        /StatefulSet openbao spec\.template\.spec\.containers\[openbao\]\.image \(different, by kubectl-set \(Update, 2026-11-24T11:00:00Z\)\)/,
        /containers\[openbao\]\.resources\.limits\.cpu \(different/,
        /Stop the tool or person that changes.*\nHave Flux apply the release once more/,
      );
    });

    it("reports a changed environment variable, a missing port rule and a deleted object in one refusal", async () => {
      landed.edit(STATEFUL_SET, ({ spec }) => {
        (containerOf(spec)["env"] as object[])[1] = { name: "EMPTY", value: CANARY };
      });
      landed.edit(POLICY, ({ spec }) => Object.assign(spec, { ingress: [{ ports: [{ port: 8200 }] }] }));
      landed.kube.drop(BUDGET);
      await landed.refused(
        /containers\[openbao\]\.env\[EMPTY\]\.value \(different\)/,
        /NetworkPolicy openbao spec\.ingress\[0\]\.ports\[1\] \(gone\)/,
        /PodDisruptionBudget openbao \(all\) \(gone\)/,
      );
    });

    it("accepts an added environment variable that upgrades would keep, and the changes that Reloader makes", async () => {
      addVariables();
      assert.equal((await landed.run()).observed["differ"], 0);
    });

    it("reports an added environment variable and its field manager, but not Reloader's changes, if upgrades are forced", async () => {
      addVariables();
      landed.edit(RELEASE, ({ spec }) => Object.assign(spec, { upgrade: { force: true } }));
      await landed.refused(
        /env\[BAO_LOG_LEVEL\] \(added, by kubectl-set \(/,
        /^(?!.*(?:Reloader|STAKATER))/s,
      );
    });

    it("accepts a manual edit that the user has agreed to discard", async () => {
      landed.edit(STATEFUL_SET, ({ spec }) => void (containerOf(spec)["image"] = "mirror/openbao:2.4.0"));
      giveUp(landed.fixture, await findingOf(landed.fixture));
      assert.equal((await landed.run()).observed["differ"], 0);
    });

    it("reports the replica count if the manifest has one replica, because the next upgrade would remove the followers", async () => {
      landed.helm({ manifest: MANIFEST.replace("replicas: 3", "replicas: 1") });
      await landed.refused(/StatefulSet openbao spec\.replicas \(different\)/);
    });

    it("does not refuse again for a difference that step resume reported before the point of no return", async () => {
      landed.edit(STATEFUL_SET, ({ spec }) => void (containerOf(spec)["image"] = "mirror/openbao:2.4.0"));
      const { context } = landed.fixture;
      const paused = { metadata: { annotations: { [PAUSED_ANNOTATION]: "me" } }, spec: { suspend: true } };
      const { why, hazard, facts } = (await driftBeforeResume(context, fluxRelease(paused)))!;
      assert.match(why, /\.image \(different\).*a rollback is still possible/);
      await context.journal.append({ step: "resume", beat: "refused", observed: { hazard, ...facts } });
      assert.equal(await driftBeforeResume(context, fluxRelease(paused)), undefined);
      await landed.fixture.wrote("resume", "act", {});
      assert.equal((await landed.run()).observed["differ"], 1);
    });

    it("reports each manual edit once, and accepts it in the next run", async () => {
      landed.edit(STATEFUL_SET, ({ spec }) => void (containerOf(spec)["image"] = "mirror/openbao:2.4.0"));
      const error = await rejection(landed.run());
      const why = error.message;
      assert.match(
        printed(error),
        /containers\[openbao\]\.image \(different\).*\n.*The next run accepts the differences that remain/,
      );
      await landed.fixture.context.journal.append({ step: "zero-drift", beat: "refused", observed: { why } });
      const budget = landed.kube.peek(BUDGET)!;
      landed.kube.drop(BUDGET);
      await landed.refused(/^(?!.*\.image).*PodDisruptionBudget openbao \(all\) \(gone/);
      landed.kube.put(BUDGET, budget);
      assert.equal((await landed.run()).observed["differ"], 1);
    });

    it("reports a label of the manifest that the live object lacks", async () => {
      landed.edit(SERVICE, ({ metadata }) => Object.assign(metadata!, { labels: { other: "x" } }));
      await landed.refused(/Service openbao metadata\.labels\["app\.kubernetes\.io\/name"\] \(gone/);
    });

    it("reads a file mode such as 0640 in the manifest as an octal number, as Kubernetes does", async () => {
      landed.helm({ manifest: MANIFEST.replace("0640", "0600") });
      await landed.refused(/volumes\[config\]\.configMap\.defaultMode \(different\)/);
    });

    it("fails without quoting the manifest if it is not valid YAML", async () => {
      landed.helm({ manifest: `a: [${CANARY}` });
      const error = await rejection(landed.run());
      assert.match(error.message, /cannot be read as YAML/);
      assert.ok(!error.message.includes(CANARY));
    });
  });

  describe("when it looks for changes since step resume (I39),", () => {
    it("reports a restarted pod once, and accepts it in the next run", async () => {
      landed.pods(1);
      await landed.refused(/pod openbao-1 changed since step resume \(restart count rose from 0 to 1\)/);
      await landed.fixture.context.journal.append({
        step: "zero-drift",
        beat: "refused",
        observed: { why: "pod openbao-1 changed since step resume (restart count rose from 0 to 1)" },
      });
      assert.equal((await landed.run()).observed["pods"], "restarted, told once");
    });

    it("reports a new chart version from Git once, and accepts it in the next run (I39)", async () => {
      landed.helm({ chartVersion: "0.30.0" });
      const history = [{ ...snapshot(8), chartVersion: "0.30.0" }];
      landed.edit(RELEASE, (live) => Object.assign(live["status"] as object, { history }));
      Object.assign(landed.fixture.context.input, { chart: "openbao 0.30.0" });
      const { message: why } = await rejection(landed.run());
      assert.match(why, /chart \(openbao 0\.30\.0, but before step resume openbao 0\.29\.2\)/);
      await landed.fixture.context.journal.append({ step: "zero-drift", beat: "refused", observed: { why } });
      assert.equal((await landed.run()).observed["chart"], "openbao 0.30.0");
    });

    it("reports a restarted pod again if the earlier run was killed before it recorded its refusal (I39)", async () => {
      landed.pods(1);
      await landed.refused(/openbao-1/);
      await landed.refused(/openbao-1 .*restart count rose from 0 to 1/);
    });

    it("reports a pod that was replaced and a pod that is gone", async () => {
      landed.edit("/api/v1/namespaces/openbao/pods/openbao-2", ({ metadata }) =>
        Object.assign(metadata!, { uid: "another" }),
      );
      landed.kube.drop(POD);
      await landed.refused(/pod openbao-0 .*\(gone\)/, /pod openbao-2 .*\(replaced by a new pod\)/);
    });
  });

  describe("with delivery helm (I39),", () => {
    beforeEach(async () => (landed = await LandedFixture.make(false)));

    it("passes if the values file, Helm's record, the objects and the pods match, and writes only to the journal", async () => {
      const { observed } = await landed.run();
      assert.deepEqual(
        [observed["values"], observed["revision"], observed["pods"], observed["ranAgain"]],
        ["all", 8, "same", false],
      );
      assert.deepEqual(landed.kube.writesBesideJournal(), []);
    });

    it("refuses if Helm lacks a value of the committed file or selects standalone, but only lists other differences", async () => {
      landed.helm({
        values: landed.valuesWith((server) => {
          server["logLevel"] = "debug";
          Object.assign(server["dataStorage"]!, { size: "50Gi" });
        }),
      });
      const { besides } = (await landed.run()).observed;
      assert.deepEqual(besides, ["server.dataStorage.size", "server.logLevel"]);
      landed = await LandedFixture.make(false);
      landed.helm({ values: landed.valuesWith((server) => delete server["resources"]) });
      await landed.refused(
        /Helm release openbao values\.server\.resources \(only in Git\)/,
        /Upgrade the Helm release openbao once more, .* all the values that you deploy with, including the values file that stage land committed/,
      );
      const old = { standalone: { enabled: true } };
      landed.helm({ values: landed.valuesWith((server) => Object.assign(server, old)) });
      await landed.refused(/values\.server\.standalone\.enabled \(differs from Git\)/);
    });

    it("finds Helm's record by the configured release name, and uses that name in a refusal", async () => {
      Object.assign(landed.fixture.context.input, { helmRelease: { namespace: "openbao", name: "bao" } });
      const secret = landed.kube.peek<{ metadata: { labels: Record<string, string> } }>(revisionPath(8))!;
      Object.assign(secret.metadata.labels, { name: "bao" });
      landed.kube.put(revisionPath(8), secret);
      Object.assign(landed.fixture.context.input, { chart: "openbao 0.30.0" });
      await landed.refused(
        /: Helm release bao chart \(openbao 0\.29\.2, /,
        /Upgrade the Helm release bao once more/,
      );
      Object.assign(landed.fixture.context.input, { chart: "openbao 0.29.2" });
      assert.equal((await landed.run()).observed["revision"], 8);
    });

    it("reports a deleted object, a changed chart and a restarted pod", async () => {
      landed.helm({ chartVersion: "0.30.0" }).pods(2);
      landed.kube.drop(SERVICE);
      await landed.refused(/pod openbao-1/, /chart \(openbao 0\.30\.0/, /Service openbao \(all\) \(gone\)/);
    });
  });

  it("lists at most twelve differences, pods first, and says how many more there are (I39)", async () => {
    const many = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`k${n}`, n]));
    landed.helm({ values: { ...landed.values, ...many } }).pods(3);
    await landed.refused(/made permanent: pod openbao-1 .* and 9 more\./, /^((?!k19).)*$/s);
  });
});
