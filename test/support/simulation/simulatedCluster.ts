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
import { Services } from "./services";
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

const BUDGET = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets/openbao";
const DEFAULT_PROBE = { exec: { command: ["/bin/sh", "-ec", "bao status -tls-skip-verify"] } };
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
  readonly services: Services;
  readonly argoCd: FakeArgoCd | undefined;
  readonly oldValues: Record<string, unknown>;
  values: Record<string, unknown> = {};
  private revision = 0;

  constructor(private readonly setup: Setup) {
    const { kube, volume } = this;
    this.servers = new Servers(setup.unseal === "auto-unseal");
    // With the chart's default probe, a sealed server is not ready. One set-up stands for the users of another probe.
    const isReadyWhileSealed = setup.unseal === "key Secret";
    if (!isReadyWhileSealed) this.useDefaultProbe();
    this.oldValues = at(kube.peek(RELEASE), "spec", "values") as Record<string, unknown>;
    this.pods = new ServerPods(this.fixture, volume, this.servers, isReadyWhileSealed);
    this.services = new Services(kube, this.servers);
    kube.answer("create", `${NS}/configmaps`, (_path, query) =>
      query["dryRun"] ? { metadata: { creationTimestamp: new Date().toISOString() } } : undefined,
    );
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
    if (["helm", "flux"].includes(setup.delivery))
      for (const part of this.helmUpgrade(this.oldValues)) part();
    if (setup.delivery === "argocd")
      this.argoCd = new FakeArgoCd(kube, (values) => this.services.apply(values));
    answerStartTests(kube);
    // This comes after Argo CD, which changes the StatefulSet without a request.
    kube.onWrite(({ path }) => /statefulsets|applications/.test(path) && this.reconcile());
  }

  /** Returns the objects that hold the cluster's state. */
  parts(): object[] {
    return [this, this.kube, this.volume, this.servers, this.pods, this.argoCd ?? {}];
  }

  applyChart(values: Record<string, unknown>): void {
    for (const request of this.chartRequests(values)) request();
  }

  /** Returns the requests of one `helm upgrade`. Helm may die between any two of them. */
  helmUpgrade(values: Record<string, unknown>): (() => void)[] {
    const revision = this.revision + 1;
    const record = (status: string) => () => {
      this.revision = revision;
      this.kube.put(
        revisionPath(revision),
        releaseSecret({ revision, values, status, ours: revision > 1 && this.setup.delivery === "helm" }),
      );
    };
    return [record("pending-upgrade"), ...this.chartRequests(values), record("deployed")];
  }

  private chartRequests(values: Record<string, unknown>): (() => void)[] {
    return [
      () => this.applyConfigMap(values),
      () => this.services.apply(values),
      () => this.applyStatefulSet(values),
    ];
  }

  private useDefaultProbe(): void {
    const [server] = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template.spec!.containers;
    const containers = [{ ...server, readinessProbe: DEFAULT_PROBE }];
    this.kube.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
    this.fixture.patch(RELEASE, { spec: { values: { server: { readinessProbe: null } } } });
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
    if (isHa) this.kube.put(BUDGET, { spec: { maxUnavailable: 1, selector: { matchLabels: LABELS } } });
    else this.kube.drop(BUDGET);
    this.pods.reconcile();
  }

  private runFlux(): void {
    const object = this.kube.peek(RELEASE);
    const observedGeneration = at(object, "metadata", "generation");
    if (at(object, "spec", "suspend") === true)
      return void this.kube.patch(RELEASE, { status: { observedGeneration } });
    const values = at(object, "spec", "values") as Record<string, unknown>;
    if (!isDeepStrictEqual(values, this.values)) for (const part of this.helmUpgrade(values)) part();
    this.kube.patch(RELEASE, {
      status: {
        observedGeneration,
        lastHandledReconcileAt: textAt(object, "metadata", "annotations", "reconcile.fluxcd.io/requestedAt"),
        conditions: [{ type: "Ready", status: "True", reason: "UpgradeSucceeded", observedGeneration }],
        history: [
          {
            name: "openbao",
            version: this.revision,
            status: "deployed",
            chartName: "openbao",
            chartVersion: "0.29.2",
          },
        ],
      },
    });
  }
}
