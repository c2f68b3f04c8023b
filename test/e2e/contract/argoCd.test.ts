import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { at, textAt } from "../../../components/cluster/fields.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { COMPARE_OPTIONS, diffPatch } from "../../../components/release/argocd/compareOptions.ts";
import {
  blockPatch,
  isBlocked,
  NOTICE_TYPE,
  unblockPatch,
} from "../../../components/release/argocd/syncBlock.ts";
import {
  isSynced,
  PARENT_APPLICATION,
  refresh,
  SERVER_APPLICATION,
  waitForApplication,
} from "../../../rehearsal/argoCd/applications.ts";
import { installArgoCd, startArgoCd } from "../../../rehearsal/argoCd/controller.ts";
import { commitsIn, publishForArgoCd, type GitRepository } from "../../../rehearsal/argoCd/gitRepository.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { waitFor } from "../../../rehearsal/cluster/waitFor.ts";
import { applicationsIn } from "../../../rehearsal/objects/gitOps.ts";
import { ignoreStatus } from "../../../rehearsal/objects/requests.ts";
import { makePlatformCheckout } from "../../../rehearsal/source/platformCheckout.ts";
import { chartFor } from "../../../rehearsal/source/sourceChart.ts";
import type { Application, Operation } from "../../../rehearsal/standins/argoCd/argoCd.ts";
import { hasRealPart } from "../../../rehearsal/standins/crds/installCrds.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";

/**
 * Tests the behaviour of Argo CD on which the migration relies, with the same assertions for the real
 * controller and for its stand-in. It needs a live API server: CONTRACT_KUBECONFIG, by default the
 * rehearsal's cluster. No pod has to run.
 */

const kubeconfig = process.env["CONTRACT_KUBECONFIG"] ?? kubeconfigPath();
const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const VARIANT = { delivery: "helm" } as const;
/** No pod can be scheduled, and nothing is created outside the test's namespace. */
const INERT = { nodeSelector: { contract: "none" }, authDelegator: { enabled: false } };
const RAFT = { standalone: { enabled: false }, ha: { enabled: true, replicas: 2, raft: { enabled: true } } };
const WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations";

/** A webhook for the ServiceAccounts of this namespace, whose Service does not exist. */
function brokenWebhook(namespace: string) {
  const webhook = {
    name: "needs-openbao.example.test",
    clientConfig: { service: { namespace, name: "missing" } },
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"], resources: ["serviceaccounts"] }],
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
  };
  const type = { apiVersion: "admissionregistration.k8s.io/v1", kind: "ValidatingWebhookConfiguration" };
  return { ...type, metadata: { name: namespace }, webhooks: [webhook] };
}

for (const kind of ["stand-in", "real"] as const) {
  const lacks = [
    ...(existsSync(kubeconfig) ? [] : ["no rehearsal cluster"]),
    ...(kind === "real" && executablesOnPath("micromamba").length === 0 ? ["micromamba is not on PATH"] : []),
  ];
  const title = `the ${kind} Argo CD controller${lacks.length === 0 ? "" : ` (SKIPPED: ${lacks.join(", ")})`}`;

  (lacks.length === 0 ? describe : describe.skip)(title, function () {
    this.timeout(300_000);
    const namespace = `contract-argocd-${kind}`;
    const path = `${applicationsIn(namespace)}/${SERVER_APPLICATION}`;
    const setPath = `/apis/apps/v1/namespaces/${namespace}/statefulsets/openbao`;
    const activePath = `/api/v1/namespaces/${namespace}/services/openbao-active`;
    const SET = { group: "apps", kind: "StatefulSet", namespace, name: "openbao" };
    const CONFIG = { group: "", kind: "ConfigMap", namespace, name: "openbao-config" };
    const ACTIVE = { group: "", kind: "Service", namespace, name: "openbao-active" };
    let folder: string;
    let kube: KubeClient & { close(): void };
    let repository: GitRepository;
    let argoCd: { stop(): Promise<void> } | undefined;
    let pinned: string;

    const until = (what: string, isDone: (seen: Application) => boolean) =>
      waitForApplication(kube, { name: SERVER_APPLICATION, namespace }, what, isDone);
    const refreshed = () => refresh(kube, SERVER_APPLICATION, namespace);
    const replicas = async () => at(await kube.get(setPath), "spec", "replicas");
    const setAutomated = (automated: object | null) =>
      kube.mergePatch(path, { spec: { syncPolicy: { automated } } });
    const commit = (server: object) => repository.commitValues(VARIANT, { server: { ...INERT, ...server } });
    const statusOf = ({ status }: Application, { kind, name }: typeof SET) =>
      status?.resources?.find((one) => one.kind === kind && one.name === name);

    /** Requests a sync as the migration does, with `server` in place of the Application's inline values. */
    async function sync(server: object | string, more: Partial<Operation["sync"]> = {}) {
      const { source } = (await kube.get<Application>(path)).spec;
      const values = typeof server === "string" ? server : JSON.stringify({ openbao: { server } });
      const operation = {
        initiatedBy: { username: "contract" },
        info: [{ name: "test", value: "contract" }],
        sync: {
          source: { ...source, helm: { values } },
          revision: pinned,
          syncOptions: ["ServerSideApply=true"],
          resources: [SET, CONFIG, ACTIVE],
          ...more,
        },
      };
      await kube.mergePatch(path, { operation, status: { operationState: null } });
      const ended = await until("to end its sync", (seen) => seen.operation === undefined);
      return ended.status!.operationState!;
    }

    async function remove(collection: string, name: string): Promise<void> {
      await ignoreStatus(404, kube.remove(`${collection}/${name}`));
      const limits = { what: `${name} to be gone`, timeoutSeconds: 120 };
      await kube.waitFor(collection, name, (seen) => seen === undefined, limits);
    }

    before(async () => {
      process.env["KUBECONFIG"] = kubeconfig;
      kube = kubeClient(loadKubeConfig());
      folder = mkdtempSync(join(tmpdir(), "argo-cd-contract-"));
      if (kind === "real") assert.equal(await installArgoCd(kube, console.log), undefined);
      await remove("/api/v1/namespaces", namespace);
      const checkout = join(folder, "platform");
      await makePlatformCheckout(checkout, VARIANT);
      const namespaces = { namespace, destination: namespace };
      repository = await publishForArgoCd(checkout, chartFor(undefined, folder), folder, namespaces);
      await commit({});
      argoCd = await startArgoCd(kube, kind, { kubeconfig, namespace, logFolder: folder, log: console.log });
      await kube.create(applicationsIn(namespace), kind === "real" ? repository.parent : repository.server);
      pinned = (await until("to be synced", isSynced)).status!.sync!.revision!;
    });

    after(async () => {
      await argoCd?.stop();
      await remove("/api/v1/namespaces", namespace);
      // The tests that follow on this cluster expect one without Argo CD.
      for (const name of ["applications.argoproj.io", "appprojects.argoproj.io"])
        if (!(await hasRealPart(kube, name))) await remove(DEFINITIONS, name);
      kube.close();
      rmSync(folder, { recursive: true, force: true });
    });

    it("applies the wrapper chart by server-side apply, without its test hook, and reports what it compared", async () => {
      const seen = await refreshed();
      assert.deepEqual(statusOf(seen, SET), { ...statusOf(seen, SET), ...SET, status: "Synced" });
      assert.equal(seen.status?.sourceType, "Helm");
      assert.ok((await commitsIn(repository.bare)).includes(pinned));
      assert.deepEqual(at(seen.status, "sync", "comparedTo", "source"), seen.spec.source);
      assert.ok(!seen.status.resources?.some((one) => one.kind === "Pod"));
      const { annotations, managedFields } = (await kube.get(setPath)).metadata!;
      const id = `openbao:apps/StatefulSet:${namespace}/openbao`;
      assert.equal(annotations?.["argocd.argoproj.io/tracking-id"], id);
      assert.ok(
        managedFields?.some((one) => one.manager === "argocd-controller" && one.operation === "Apply"),
      );
    });

    it("reverts a manual change while automatic sync is on", async () => {
      await kube.mergePatch(setPath, { spec: { replicas: 0 } });
      await waitFor("self-heal", 120, async () => (await replicas()) === 1);
      await until("to be synced", isSynced);
    });

    it("only reports a manual change and a new commit as OutOfSync while automatic sync is off", async () => {
      await setAutomated({ enabled: false });
      await kube.mergePatch(setPath, { spec: { replicas: 0 } });
      await commit({ annotations: { later: "commit" } });
      const seen = await refreshed();
      assert.equal(statusOf(seen, SET)?.status, "OutOfSync");
      assert.notEqual(seen.status?.sync?.revision, pinned);
      assert.equal((await refreshed()).operation, undefined);
      assert.equal(await replicas(), 0);
    });

    if (kind === "real")
      it("keeps the parent Application Synced, without turning the child's automatic sync back on", async () => {
        assert.ok(isSynced(await refresh(kube, PARENT_APPLICATION, namespace)));
        assert.equal((await refreshed()).spec.syncPolicy?.automated?.enabled, false);
      });

    it("starts no sync while the migration's blocking operation waits for its retry, but still compares, and keeps the migration's notice", async () => {
      await kube.mergePatch(path, blockPatch(await refreshed())!);
      await kube.mergePatch(path, { operation: { sync: { dryRun: null } } });
      await setAutomated({ enabled: null });
      await refreshed();
      if (kind === "real") assert.ok(isSynced(await refresh(kube, PARENT_APPLICATION, namespace)));
      await setAutomated({ enabled: false });
      const seen = await refreshed();
      const conditions = seen.status?.conditions?.map(({ type }) => type);
      assert.deepEqual([isBlocked(seen), conditions, await replicas()], [true, [NOTICE_TYPE], 0]);
      await kube.mergePatch(path, unblockPatch(seen)!);
    });

    it("changes nothing in a dry-run sync", async () => {
      assert.equal((await sync(RAFT, { dryRun: true })).phase, "Succeeded");
      assert.deepEqual([await replicas(), await kube.find(activePath)], [0, undefined]);
    });

    it("applies a sync operation's own source and revision to the selected objects only, and leaves the Application's spec alone", async () => {
      const { phase, operation, syncResult } = await sync(RAFT);
      assert.equal(phase, "Succeeded");
      assert.deepEqual(operation.info, [{ name: "test", value: "contract" }]);
      assert.deepEqual(syncResult?.resources?.map(({ name, status }) => `${name} ${status}`).sort(), [
        "openbao Synced",
        "openbao-active Synced",
        "openbao-config Synced",
      ]);
      const set = await kube.get(setPath);
      assert.equal(at(set, "spec", "replicas"), 2);
      assert.equal(textAt(set, "spec", "template", "metadata", "annotations", "later"), undefined);
      assert.equal(await kube.find(activePath.replace("active", "standby")), undefined);
      assert.equal((await refreshed()).spec.source.helm, undefined);
    });

    it("reports that an object requires pruning if only the sync operation's source rendered it", async () => {
      const { status, requiresPruning } = statusOf(await refreshed(), ACTIVE) ?? {};
      assert.deepEqual([status, requiresPruning], ["OutOfSync", true]);
    });

    it("removes an object that is no longer rendered only in a sync with prune", async () => {
      assert.equal((await sync({})).phase, "Succeeded");
      assert.equal(await replicas(), 1);
      assert.notEqual(await kube.find(activePath), undefined);
      assert.equal((await sync({}, { prune: true })).phase, "Succeeded");
      await waitFor("the Service to be gone", 60, async () => (await kube.find(activePath)) === undefined);
    });

    it("ends a sync with Error if the chart cannot be rendered, and with Failed if an object is rejected", async () => {
      assert.equal((await sync("openbao: [")).phase, "Error");
      const rejected = await sync({ dataStorage: { size: "7Gi" } });
      assert.equal(rejected.phase, "Failed");
      assert.match(rejected.message ?? "", /Forbidden/);
    });

    if (kind === "real")
      it("fails a sync because of the webhook of an object that it does not select, unless the migration switches the server-side diff off", async () => {
        const annotate = (options: string | null) =>
          kube.mergePatch(path, { metadata: { annotations: { [COMPARE_OPTIONS]: options } } });
        await kube.create(WEBHOOKS, brokenWebhook(namespace));
        try {
          // Argo CD 3.6 needs no annotation for this, because the Application has ServerSideApply=true.
          await annotate("ServerSideDiff=true");
          await waitFor("the webhook to fail a sync", 60, async () =>
            /failed calling webhook/.test((await sync({})).message ?? ""),
          );
          await kube.mergePatch(path, diffPatch(await kube.get(path), false)!);
          assert.equal((await sync({})).phase, "Succeeded");
        } finally {
          await remove(WEBHOOKS, namespace);
          await annotate(null);
        }
      });

    it("reports the objects as Synced once Git has the values, and leaves the StatefulSet unchanged when automatic sync is back on", async () => {
      await sync(RAFT);
      const { generation } = (await kube.get(setPath)).metadata!;
      await commit(RAFT);
      const seen = await refreshed();
      const statuses = [SET, CONFIG, ACTIVE].map((one) => statusOf(seen, one)?.status);
      assert.deepEqual(statuses, ["Synced", "Synced", "Synced"]);
      await setAutomated({ enabled: null });
      await until("to be synced", isSynced);
      assert.notEqual(await kube.find(activePath.replace("active", "standby")), undefined);
      assert.equal((await kube.get(setPath)).metadata?.generation, generation);
    });
  });
}
