// A cluster in memory that reacts to the program: the chart, the tool that applies it, the pods and the servers.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { isDeepStrictEqual } from "node:util";
import { COPY_CONTAINER } from "../../../components/cluster/copyContainer";
import { at, textAt } from "../../../components/cluster/fields";
import { KubeError } from "../../../components/cluster/kubeClient";
import { CONFIG_KEY } from "../../../components/server/renderedConfig";
import { FakeArgoCd } from "../fakes/fakeArgoCd";
import { answerStartTests } from "../fakes/startTests";
import { NS, OWNER, RELEASE, standaloneFixture, STATEFUL_SET } from "../fixtures/gateFixture";
import { releaseSecret, revisionPath } from "../fixtures/helmRelease";
import { runJobs } from "./jobs";
import { CONFIG_MAP, ServerPods } from "./serverPods";
import { Servers } from "./servers";
import { Volume } from "./volume";
import { hasNodeId } from "../../../components/server/serverState";
import { LABELS } from "../fixtures/workloadObjects";

export const SETUPS = {
  delivery: ["flux", "helm", "argocd", "external"],
  unseal: ["key Secret", "key file", "key holders", "auto-unseal"],
  /** With the last two, a Job copies the data, because the server's pod cannot. */
  statefulSet: ["OnDelete", "no init containers", "RollingUpdate"],
} as const;

export type Setup = { readonly [Key in keyof typeof SETUPS]: (typeof SETUPS)[Key][number] };

const HA_OBJECTS = {
  "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets/openbao": {
    maxUnavailable: 1,
    selector: { matchLabels: LABELS },
  },
  [`${NS}/services/openbao-active`]: { selector: { ...LABELS, "openbao-active": "true" } },
};
const MOUNTS = [
  { name: "data", mountPath: "/openbao/data" },
  { name: "token", mountPath: "/var/run/secrets/kubernetes.io/serviceaccount" },
];

export class SimulatedCluster {
  readonly fixture = standaloneFixture();
  readonly kube = this.fixture.kube;
  readonly volume = new Volume();
  readonly servers: Servers;
  readonly pods: ServerPods;
  readonly oldValues = at(this.kube.peek(RELEASE), "spec", "values") as Record<string, unknown>;
  values = this.oldValues;
  private revision = 0;

  constructor(readonly setup: Setup) {
    const { kube, volume } = this;
    this.servers = new Servers(setup.unseal === "auto-unseal");
    // With the chart's default probe, a sealed server is not ready. One set-up stands for the users of another probe.
    this.pods = new ServerPods(this.fixture, volume, this.servers, setup.unseal === "key Secret");
    kube.answer("create", `${NS}/configmaps`, (_path, query) =>
      query["dryRun"] ? { metadata: { creationTimestamp: new Date().toISOString() } } : undefined,
    );
    kube.answer("get", /endpointslices$/, () => ({ items: [{ endpoints: this.activeEndpoints() }] }));
    runJobs(kube, volume, this.servers);
    if (setup.statefulSet === "RollingUpdate")
      kube.patch(STATEFUL_SET, { spec: { updateStrategy: { type: "RollingUpdate" } } });
    if (setup.statefulSet === "no init containers")
      kube.answer("mergePatch", STATEFUL_SET, (_path, _query, body) => {
        if (JSON.stringify(body).includes(COPY_CONTAINER))
          throw new KubeError("admission webhook denied the request", 400, "BadRequest");
      });
    this.applyChart(this.oldValues);
    // No Kustomization owns the HelmRelease, so the end of a rollback needs no Git checkout.
    kube.drop(OWNER).patch(RELEASE, { metadata: { labels: null } });
    if (setup.delivery === "flux")
      kube.onWrite(({ path }) => path === RELEASE && setTimeout(() => this.runFlux(), 500));
    else kube.drop(RELEASE);
    if (setup.delivery === "helm") for (const part of this.helmUpgrade(this.oldValues)) part();
    if (setup.delivery === "argocd") new FakeArgoCd(kube);
    answerStartTests(kube);
    // This comes after Argo CD, which changes the StatefulSet without a request.
    kube.onWrite(({ path }) => /statefulsets|applications/.test(path) && this.reconcile());
  }

  applyChart(values: Record<string, unknown>): void {
    this.applyConfigMap(values);
    this.applyStatefulSet(values);
  }

  /** Returns the requests of one `helm upgrade`. Helm may die between any two of them. */
  helmUpgrade(values: Record<string, unknown>): (() => void)[] {
    const revision = this.revision + 1;
    const record = (status: string) => () => {
      this.revision = revision;
      this.kube.put(revisionPath(revision), releaseSecret({ revision, values, status, ours: revision > 1 }));
    };
    const objects = [() => this.applyConfigMap(values), () => this.applyStatefulSet(values)];
    return [record("pending-upgrade"), ...objects, record("deployed")];
  }

  private applyConfigMap(values: object): void {
    const mode = at(values, "server", "ha", "enabled") === true ? ["ha", "raft"] : ["standalone"];
    this.kube.put(CONFIG_MAP, { data: { [CONFIG_KEY]: at(values, "server", ...mode, "config") } });
  }

  private applyStatefulSet(values: Record<string, unknown>): void {
    const isHa = at(values, "server", "ha", "enabled") === true;
    const [server] = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template.spec!.containers;
    const containers = [{ ...server, volumeMounts: MOUNTS, env: isHa ? [{ name: "BAO_RAFT_NODE_ID" }] : [] }];
    const template = { metadata: { labels: { "helm.sh/chart": "openbao-0.29.2" } }, spec: { containers } };
    const replicas = isHa ? (at(values, "server", "ha", "replicas") ?? 3) : 1;
    this.values = values;
    this.kube.patch(STATEFUL_SET, { spec: { replicas, template } });
    this.reconcile();
  }

  private reconcile(): void {
    const isHa = hasNodeId(this.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template);
    for (const [path, spec] of Object.entries(HA_OBJECTS))
      if (isHa) this.kube.put(path, { spec });
      else this.kube.drop(path);
    this.pods.reconcile();
  }

  /** Only a server on Raft labels its own pod. */
  private activeEndpoints(): object[] {
    const isLabelled = (pod: string) =>
      at(this.kube.peek(`${NS}/pods/${pod}`), "metadata", "labels", "openbao-active");
    return [...this.servers.running]
      .filter(([pod, server]) =>
        server.storage === "raft" ? server === this.servers.active() : isLabelled(pod),
      )
      .map(([name]) => ({ addresses: ["10.0.0.1"], targetRef: { name } }));
  }

  private runFlux(): void {
    const object = this.kube.peek(RELEASE);
    const observedGeneration = at(object, "metadata", "generation");
    if (at(object, "spec", "suspend") === true)
      return void this.kube.patch(RELEASE, { status: { observedGeneration } });
    const values = at(object, "spec", "values") as Record<string, unknown>;
    if (!isDeepStrictEqual(values, this.values)) this.applyChart(values);
    this.kube.patch(RELEASE, {
      status: {
        observedGeneration,
        lastHandledReconcileAt: textAt(object, "metadata", "annotations", "reconcile.fluxcd.io/requestedAt"),
        conditions: [{ type: "Ready", status: "True", reason: "UpgradeSucceeded", observedGeneration }],
      },
    });
  }
}
