import { isDeepStrictEqual } from "node:util";
import { at, listAt, textAt } from "../../../components/cluster/fields.ts";
import { record } from "../../../components/openbao/openBaoStatus.ts";
import { merged } from "../../../components/release/values/mergeValues.ts";
import type { FakeKube } from "./fakeKube.ts";
import { putServerConfig } from "./serverConfigMap.ts";

export const APPLICATION = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/openbao";
const CONFIG_MAP = "/api/v1/namespaces/openbao/configmaps/openbao-config";
const STATEFUL_SET = "/apis/apps/v1/namespaces/openbao/statefulsets/openbao";
const REFRESH = "argocd.argoproj.io/refresh";
const WEBHOOK_ERROR = "error calculating server side diff: failed calling webhook";
const HCL = "extraconfig-from-values.hcl";

type Values = Record<string, unknown>;

/** An Application whose source is a wrapper chart in Git, with the server's objects Synced. */
export function helmApplication(spec: object = {}) {
  const status = (group: string, kind: string, name: string) => ({
    group,
    kind,
    name,
    namespace: "openbao",
    status: "Synced",
  });
  return {
    metadata: { name: "openbao", namespace: "argocd" },
    spec: {
      project: "default",
      source: { repoURL: "https://git.example/platform", path: "openbao", targetRevision: "main" },
      destination: { server: "https://kubernetes.default.svc", namespace: "openbao" },
      syncPolicy: { automated: { prune: true, selfHeal: true }, syncOptions: ["ServerSideApply=true"] },
      ...spec,
    },
    status: {
      sourceType: "Helm",
      sync: { revision: "commit-0" },
      resources: [status("apps", "StatefulSet", "openbao"), status("", "ConfigMap", "openbao-config")],
    },
  };
}

/** Stands for the objects of the chart that the fake does not render itself. */
interface ChartObjects {
  apply(values: Values): void;
  /** Throws if the API server refuses an object of this kind. */
  admit(kind: string, values: Values): void;
  prune(): void;
}

/**
 * A fake of Argo CD's application controller for the Application of `helmApplication`. It answers refreshes and
 * syncs at once, and renders only the server's config, replica count and node ID. It has no automatic sync.
 */
export class FakeArgoCd {
  /** The field `operation.sync` of each sync that was requested. */
  readonly syncs: Values[] = [];
  /** Replaces the result of each sync that is not a dry run. */
  outcome: { phase: string; message: string } | undefined;
  /** If true, only a server-side diff can report the StatefulSet as Synced, as with Argo CD 3.1. */
  hasPermanentDiff = false;
  /** If true, a webhook of one of the Application's other objects fails, and with it Argo CD 3.6's server-side diff. */
  hasFailingWebhook = false;
  /** OpenBao's values in each commit. */
  private readonly commits: Values[] = [{}];
  private seconds = 0;
  private readonly standalone: string | undefined;
  private readonly kube: FakeKube;
  private readonly chart: ChartObjects | undefined;

  constructor(kube: FakeKube, chart?: ChartObjects) {
    this.kube = kube;
    this.chart = chart;
    this.standalone = textAt(kube.peek(CONFIG_MAP), "data", HCL);
    kube.put(APPLICATION, helmApplication());
    kube.onWrite(({ path }) => path === APPLICATION && this.reconcile());
  }

  /** Merges a commit with these values for OpenBao's chart. */
  commit(values: Values): void {
    this.commits.push(values);
  }

  /** Terminates the running operation, and syncs the newest commit. */
  syncAs(username: string): void {
    this.kube.patch(APPLICATION, { operation: null });
    this.pressSync(username);
  }

  /** Syncs the newest commit, as the Sync button does. Argo CD's API refuses that during another operation. */
  pressSync(username: string): void {
    if (at(this.kube.peek(APPLICATION), "operation") !== undefined)
      throw new Error("another operation is already in progress");
    const sync = { revision: `commit-${this.commits.length - 1}` };
    this.kube.patch(APPLICATION, {
      operation: { initiatedBy: { username }, sync },
      status: { operationState: null },
    });
    this.reconcile();
  }

  private reconcile(): void {
    const application = this.kube.peek(APPLICATION);
    const state = at(application, "status", "operationState");
    if (at(state, "phase") === "Terminating")
      return void this.kube.patch(APPLICATION, {
        operation: null,
        status: { operationState: { phase: "Failed" } },
      });
    const waitsForRetry = at(state, "phase") === "Running" && at(state, "finishedAt") !== undefined;
    const operation = waitsForRetry ? undefined : at(application, "operation");
    if (operation !== undefined) this.sync(operation);
    if (operation !== undefined || at(application, "metadata", "annotations", REFRESH)) this.refresh();
  }

  private sync(operation: unknown): void {
    const sync = record(at(operation, "sync"));
    this.syncs.push(sync);
    const refused = this.diffFails() ? { phase: "Error", message: WEBHOOK_ERROR } : undefined;
    const outcome = refused ?? (sync["dryRun"] ? undefined : (this.outcome ?? this.apply(sync)));
    const syncResult = { resources: outcome === undefined ? listAt(sync, "resources") : [] };
    const startedAt = new Date(++this.seconds * 1000).toISOString();
    this.kube.patch(APPLICATION, {
      ...(outcome?.phase !== "Running" && { operation: null }),
      status: { operationState: { operation, startedAt, phase: "Succeeded", syncResult, ...outcome } },
    });
  }

  /** Returns the result if the sync has failed. */
  private apply(sync: Values): FakeArgoCd["outcome"] {
    if (sync["prune"]) return void this.chart?.prune();
    const inline: unknown = JSON.parse((at(sync, "source", "helm", "values") as string | undefined) ?? "{}");
    const committed = this.commits[Number(textAt(sync, "revision")?.replace("commit-", ""))]!;
    const values = merged(committed, record(at(inline, "openbao")));
    const { config, replicas, env } = this.render(values);
    const [server] = listAt(this.kube.peek(STATEFUL_SET), "spec", "template", "spec", "containers");
    const template = { spec: { containers: [{ ...record(server), env }] } };
    try {
      this.chart?.admit("ConfigMap", values);
      putServerConfig(this.kube, config);
      this.chart?.apply(values);
      this.chart?.admit("StatefulSet", values);
      this.kube.patch(STATEFUL_SET, { spec: { replicas, template } });
      return void this.chart?.admit("Ingress", values);
    } catch (error) {
      return { phase: "Failed", message: (error as Error).message };
    }
  }

  private hasCompareOption(option: string): boolean {
    const options = textAt(
      this.kube.peek(APPLICATION),
      "metadata",
      "annotations",
      "argocd.argoproj.io/compare-options",
    );
    return options?.split(",").includes(option) === true;
  }

  private diffFails(): boolean {
    return this.hasFailingWebhook && !this.hasCompareOption("ServerSideDiff=false");
  }

  private refresh(): void {
    const { config, replicas } = this.render(this.commits.at(-1)!);
    if (this.diffFails())
      return void this.kube.patch(APPLICATION, {
        metadata: { annotations: { [REFRESH]: null } },
        status: { conditions: [{ type: "ComparisonError", message: WEBHOOK_ERROR }] },
      });
    const isExact =
      !this.hasPermanentDiff ||
      (this.hasCompareOption("ServerSideDiff=true") && !this.hasCompareOption("ServerSideDiff=false"));
    const isSynced: Values = {
      ConfigMap: isDeepStrictEqual(at(this.kube.peek(CONFIG_MAP), "data", HCL), config),
      StatefulSet: isExact && at(this.kube.peek(STATEFUL_SET), "spec", "replicas") === replicas,
    };
    const resources = listAt(this.kube.peek(APPLICATION), "status", "resources").map((one) => ({
      ...record(one),
      status: isSynced[textAt(one, "kind")!] === false ? "OutOfSync" : "Synced",
    }));
    this.kube.patch(APPLICATION, {
      metadata: { annotations: { [REFRESH]: null } },
      status: { sync: { revision: `commit-${this.commits.length - 1}` }, resources },
    });
  }

  private render(values: Values) {
    const ha = at(values, "server", "ha");
    if (at(ha, "enabled") !== true) return { config: this.standalone, replicas: 1, env: [] };
    const env = at(ha, "raft", "setNodeId") === true ? [{ name: "BAO_RAFT_NODE_ID" }] : [];
    return { config: at(ha, "raft", "config"), replicas: at(ha, "replicas") ?? 3, env };
  }
}
