import { KubernetesObjectApi } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, delimiter, join } from "node:path";
import { stringify } from "yaml";
import { kubeClient, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { helmDelivery } from "../../../components/release/helm/helmDelivery.ts";
import { plainRelease } from "../../../components/release/record/helmName.ts";
import {
  deployedOf,
  helmRecord,
  helmRevisions,
  labelFor,
  REVISION_LABEL,
} from "../../../components/release/record/helmRecord.ts";
import { compareObjects } from "../../../components/steps/land/objectDrift.ts";
import { contentOf } from "../../../components/release/record/manifestObjects.ts";
import { readRelease } from "../../../components/release/releaseReader.ts";
import { runHelm, upgradeArgs } from "../../../components/release/helm/runHelm.ts";
import { readHelm } from "../../../components/gate/deliveries/helm/readHelm.ts";
import { raftLayer } from "../../../components/release/values/raftLayer.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { until } from "../../../components/run/until.ts";
import { detectDrift } from "../../../rehearsal/standins/helmController/detectDrift.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { LAYER_KEY, LAYERS } from "../../../components/release/values/layers.ts";
import { foreignRevisions } from "../../../components/release/helm/plainHelmRelease.ts";
import { placeOf } from "../../../components/release/edits/edit.ts";
import { liveServerObjects } from "../../../components/release/edits/liveObject.ts";
import { fieldChanges } from "../../../components/release/record/fieldDrift.ts";

/**
 * Tests the behaviour of the real Helm on which delivery helm relies. It needs a live API server:
 * CONTRACT_KUBECONFIG, by default the rehearsal's. The pods deliberately match no node, so neither an image
 * nor a kubelet is needed.
 */

const namespace = "helmdeliverytest";
const NAME = { namespace, release: "openbao", delivery: "helm" as const };
const kubeconfig = process.env["CONTRACT_KUBECONFIG"] ?? cacheDir("cluster", "admin.kubeconfig");
const chart = join(import.meta.dirname, "../../../rehearsal/standins/chart/openbao");
const boundMs = 60_000;
const values = {
  injector: { enabled: false },
  ui: { enabled: true },
  server: {
    // This binding is cluster-scoped, so it would outlive the namespace.
    authDelegator: { enabled: false },
    // The API server stores these quantities in another notation.
    resources: { limits: { cpu: "1000m", memory: "0.5Gi" } },
    nodeSelector: { "openbao-raft-migration/none": "none" },
    tolerations: [{ key: "own", operator: "Exists" }],
    // This must not be the leak scan's canary marker, which would stay in the API server's audit log and fail
    // each later rehearsal.
    extraEnvironmentVars: { OWN: "of-the-user" },
    standalone: { enabled: true, config: 'storage "file" { path = "/openbao/data" }' },
  },
};

describe("delivery helm, with the real Helm,", function () {
  this.timeout(5 * boundMs);
  let kube: KubeClient;
  let ctx: AnyContext;
  const saved = { PATH: process.env["PATH"], KUBECONFIG: process.env["KUBECONFIG"] };
  const server = (kind: string) => kube.get<KubeObject & Record<string, never>>(kind);
  const configText = async () =>
    JSON.stringify(await server(`/api/v1/namespaces/${namespace}/configmaps/openbao-config`));
  const statuses = async () =>
    (await helmRevisions(kube, plainRelease(NAME), true)).map(({ revision, status, ours }) => [
      revision,
      status,
      ours,
    ]);

  before(async () => {
    process.env["PATH"] = [dirname(toolPath("helm")), saved.PATH ?? ""].join(delimiter);
    process.env["KUBECONFIG"] = kubeconfig;
    const config = new KubeConfig();
    config.loadFromFile(kubeconfig);
    kube = kubeClient(config);
    const { context } = new StepFixture("flip");
    ctx = { ...context, kube, input: { ...context.input, ...NAME, replicas: 1, podTimeoutSeconds: 30 } };
    await removed();
    await kube.create("/api/v1/namespaces", {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: namespace },
    });
    await runHelm(["install", "openbao", chart, "--namespace", namespace, "--values", "-"], values, boundMs);
  });

  after(async () => {
    await removed();
    Object.assign(process.env, saved);
  });

  /**
   * Uninstalls the release before it deletes the namespace, because a release can have cluster-scoped
   * objects.
   */
  async function removed(): Promise<void> {
    const path = `/api/v1/namespaces/${namespace}`;
    if ((await kube.find(path)) === undefined) return;
    await runHelm(
      ["uninstall", "openbao", "--namespace", namespace, "--ignore-not-found"],
      undefined,
      boundMs,
    );
    await kube.remove(path);
    await kube.waitFor("/api/v1/namespaces", namespace, (seen) => seen === undefined, {
      what: "the namespace to be gone",
      timeoutSeconds: 60,
    });
  }

  it("reads the values, the chart and the status from Helm's release record", async () => {
    const release = await readRelease(kube, NAME);
    assert.deepEqual(release.values, values);
    assert.deepEqual(release.chart, { name: "openbao", version: "0.30.9" });
    assert.equal(release.lastApply.ready, "True");
    assert.deepEqual(await statuses(), [[1, "deployed", false]]);
  });

  it("renders the recorded manifest again from the recorded chart and values, without creating a revision", async () => {
    const view = await readHelm(kube, configOf(NAME), boundMs);
    assert.deepEqual(view?.changed, []);
    assert.match(view?.version ?? "", /^v3\./);
    assert.deepEqual(await statuses(), [[1, "deployed", false]]);
  });

  it("upgrades to the Raft values with the recorded chart, keeps the user's values, and marks the revision as its own", async () => {
    await helmDelivery.pause(ctx, await readRelease(kube, NAME));
    await kube.create<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps`, {
      metadata: { name: LAYERS.raft },
      data: { [LAYER_KEY]: stringify(raftLayer('storage "raft" { path = "/openbao/data" }', "helm")) },
    } as KubeObject);
    const set = `/apis/apps/v1/namespaces/${namespace}/statefulsets/openbao`;
    await kube.mergePatch(`${set}/scale`, { spec: { replicas: 0 } });
    await helmDelivery.apply(ctx, async () =>
      (await configText()).includes("raft") ? undefined : "not yet",
    );
    assert.deepEqual(await statuses(), [
      [1, "superseded", false],
      [2, "deployed", true],
    ]);
    const { spec } = await kube.get<KubeObject & { spec: { replicas: number } }>(set);
    assert.equal(spec.replicas, 1);
    const now = helmRecord(deployedOf(await helmRevisions(kube, plainRelease(NAME)))!)
      .config as typeof values;
    assert.equal(now.server.extraEnvironmentVars.OWN, "of-the-user");
    assert.equal(await foreignRevisions(kube, NAME, await readRelease(kube, NAME)), undefined);
  });

  it("reports no drift for fields that the API server adds, but reports each manual change (I39)", async () => {
    const { manifest } = helmRecord(deployedOf(await helmRevisions(kube, plainRelease(NAME)))!);
    const seen = await compareObjects(ctx, await readRelease(kube, NAME), manifest);
    assert.deepEqual(seen.drift, []);
    // The rehearsal's independent drift detection agrees.
    const objects = KubernetesObjectApi.makeApiClient(kube.config);
    assert.deepEqual(await detectDrift(objects, manifest, namespace, [], false), []);
    // helm-controller 1.5 applies annotations that the manifest does not have.
    const metadata = { name: "openbao", namespace, annotations: { "example.com/added": "by-helm" } };
    const annotated = { apiVersion: "v1", kind: "Service", metadata };
    await objects.patch(
      annotated,
      undefined,
      undefined,
      "helm-controller",
      true,
      "application/apply-patch+yaml",
    );
    assert.deepEqual(await detectDrift(objects, manifest, namespace, [], false), []);
    const kinds = new Set(seen.compared.map((object) => object.split(" ")[0]));
    assert.deepEqual([...kinds].sort(), [
      "ConfigMap",
      "PodDisruptionBudget",
      "Role",
      "RoleBinding",
      "Service",
      "ServiceAccount",
      "StatefulSet",
    ]);
    const by = { fieldManager: "kubectl-edit" };
    const set = `/apis/apps/v1/namespaces/${namespace}/statefulsets/openbao`;
    const service = `/api/v1/namespaces/${namespace}/services/openbao`;
    const seconds = { spec: { template: { spec: { terminationGracePeriodSeconds: 77 } } } };
    await kube.mergePatch(set, seconds, by);
    await kube.mergePatch(service, { spec: { publishNotReadyAddresses: false } }, by);
    await kube.remove(`/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets/openbao`);
    const { drift } = await compareObjects(ctx, await readRelease(kube, NAME), manifest);
    assert.deepEqual(drift.map(({ object, field, how }) => `${object} ${field} ${how}`).sort(), [
      "PodDisruptionBudget openbao (all) gone",
      "Service openbao spec.publishNotReadyAddresses gone",
      "StatefulSet openbao spec.template.spec.terminationGracePeriodSeconds different",
    ]);
    // A field that is absent from the object has no field manager.
    assert.deepEqual(
      drift.flatMap(({ object, by: writer }) =>
        writer?.startsWith("kubectl-edit (Update, ") ? [object] : [],
      ),
      ["StatefulSet openbao"],
    );
  });

  it("continues after Helm was killed during an upgrade, although a plain helm upgrade refuses (F54)", async () => {
    const args = ["--wait", "--timeout", "60s", "--labels", `${REVISION_LABEL}=${labelFor(3)}`];
    const child = spawn("helm", upgradeArgs(NAME, chart, args), { stdio: ["pipe", "ignore", "ignore"] });
    // This cluster gives a LoadBalancer Service no external address, so Helm waits until it is killed.
    const waits = { logLevel: "debug", service: { type: "LoadBalancer" } };
    child.stdin.end(JSON.stringify({ ...values, server: { ...values.server, ...waits } }));
    await until("a pending revision", 30, async () => {
      const seen = (await statuses()).at(-1);
      return seen?.[1] === "pending-upgrade" ? { value: true } : { seen: String(seen) };
    });
    child.kill("SIGKILL");
    const [, signal] = (await once(child, "close")) as [number | null, string | null];
    assert.equal(signal, "SIGKILL", "Helm ended by itself");
    await assert.rejects(runHelm(upgradeArgs(NAME, chart, []), values, boundMs), /in progress/);
    ctx = { ...ctx, input: { ...ctx.input, podTimeoutSeconds: 2 } };
    await helmDelivery.apply(ctx, () => Promise.resolve(undefined));
    assert.deepEqual((await statuses()).slice(2), [
      [3, "failed", true],
      [4, "deployed", true],
    ]);
    assert.ok((await configText()).includes("raft"));
    // Helm can read the release record that this program has rewritten.
    const history = await runHelm(["history", "openbao", "--namespace", namespace], undefined, boundMs);
    assert.match(history, /3\s.*failed.*the run that began it was killed/);
  });

  it("recognises a manual helm upgrade as foreign, even though Helm copies this program's label to it (F53)", async () => {
    await runHelm([...upgradeArgs(NAME, chart, [])], values, boundMs);
    const newest = (await helmRevisions(kube, plainRelease(NAME))).at(-1)!;
    assert.equal(newest.secret.metadata?.labels?.[REVISION_LABEL], labelFor(4));
    assert.equal(await foreignRevisions(kube, NAME, await readRelease(kube, NAME)), "5 (deployed)");
  });

  it("restores the original values in a rollback, and ends the pause of the release", async () => {
    await helmDelivery.restoreValues(ctx, await readRelease(kube, NAME));
    await helmDelivery.apply(ctx, () => Promise.resolve(undefined));
    await helmDelivery.resume(ctx, await readRelease(kube, NAME), {});
    const release = await readRelease(kube, NAME);
    assert.deepEqual(release.values, values);
    assert.equal(release.suspended, false);
    assert.ok(!(await configText()).includes("raft"));
    // The manual changes are reverted. What the killed upgrade had applied may stay, because Helm compares
    // only with deployed revisions.
    const { manifest } = helmRecord(deployedOf(await helmRevisions(kube, plainRelease(NAME)))!);
    const { drift } = await compareObjects(ctx, await readRelease(kube, NAME), manifest);
    assert.deepEqual(
      drift.filter(({ field }) => !field.endsWith("env[BAO_LOG_LEVEL]")),
      [],
    );
  });

  it("returns to file storage even after helm upgrade --reuse-values has made the Raft values the chart's defaults", async () => {
    const manifest = async () =>
      helmRecord(deployedOf(await helmRevisions(kube, plainRelease(NAME)))!).manifest;
    const before = await manifest();
    await helmDelivery.pause(ctx, await readRelease(kube, NAME));
    const added = ["ui.publishNotReadyAddresses"];
    await ctx.journal.append({ step: "service-values", beat: "done", observed: { added } });
    const raft = raftLayer('storage "raft" { path = "/openbao/data" }', "helm");
    await helmDelivery.patchValues(ctx, { ...raft, ui: { publishNotReadyAddresses: false } });
    await helmDelivery.apply(ctx, () => Promise.resolve(undefined));
    await runHelm(
      ["upgrade", "openbao", chart, "--namespace", namespace, "--reuse-values"],
      undefined,
      boundMs,
    );
    await helmDelivery.restoreValues(ctx, await readRelease(kube, NAME));
    await helmDelivery.apply(ctx, () => Promise.resolve(undefined));
    await helmDelivery.resume(ctx, await readRelease(kube, NAME), {});
    assert.equal(await manifest(), before);
  });

  it("reports in advance exactly those manual edits that a helm upgrade then undoes (F102)", async () => {
    const reported = async (): Promise<string[]> =>
      (await helmDelivery.undoneEdits(kube, NAME, await readRelease(kube, NAME))).edits.map(placeOf).sort();
    assert.deepEqual(await reported(), []);
    const edit = (apiVersion: string, kind: string, name: string, spec: object): Promise<unknown> => {
      const patch = { apiVersion, kind, metadata: { name, namespace, labels: { added: "stays" } }, spec };
      return KubernetesObjectApi.makeApiClient(kube.config).patch(
        patch,
        undefined,
        undefined,
        "kubectl-patch",
      );
    };
    const container = {
      name: "openbao",
      image: "quay.io/openbao/openbao:2.6.99",
      env: [
        { name: "ADDED", value: "stays" },
        { name: "OWN", value: "changed" },
      ],
      resources: { limits: { memory: "1Gi" }, requests: { cpu: "10m" } },
      readinessProbe: null,
    };
    const spec = {
      containers: [container, { name: "added", image: "stays" }],
      volumes: [{ name: "added", emptyDir: {} }],
      nodeSelector: { added: "stays" },
      tolerations: [
        { key: "own", operator: "Exists", effect: "NoSchedule" },
        { key: "added", operator: "Exists" },
      ],
    };
    await edit("apps/v1", "StatefulSet", "openbao", {
      template: { metadata: { annotations: { added: "yes" } }, spec },
    });
    await edit("v1", "Service", "openbao", { ports: [{ name: "added", port: 9000 }] });
    await edit("v1", "Service", "openbao-ui", { type: "NodePort" });
    const [predicted, before] = [await reported(), await liveServerObjects(kube, namespace, "openbao")];
    await runHelm(upgradeArgs(NAME, chart, []), values, boundMs);
    const undone = (await liveServerObjects(kube, namespace, "openbao"))
      .flatMap((object, n) =>
        fieldChanges(contentOf(object), contentOf(before[n]!)).map((change) =>
          placeOf({ ...change, object }),
        ),
      )
      // These fields change together with the type of the Service.
      .filter((place) => !/nodePort|externalTrafficPolicy/.test(place));
    assert.ok(undone.length >= 7, undone.join("\n"));
    assert.deepEqual(predicted, undone.sort());
    assert.deepEqual(await reported(), []);
  });
});
