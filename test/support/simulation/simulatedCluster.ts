// A cluster in memory that reacts to the program: the chart, the tool that applies it, the pods and the servers.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { isDeepStrictEqual } from "node:util";
import { COPY_CONTAINER, hasCopyContainer } from "../../../components/cluster/copyContainer.ts";
import { at, textAt } from "../../../components/cluster/fields.ts";
import { readJournal } from "../../../components/cluster/journal.ts";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import { SCRIPTS_SECRET } from "../../../components/jobs/copyTemplate.ts";
import { FakeArgoCd } from "../fakes/fakeArgoCd.ts";
import { putServerConfig } from "../fakes/serverConfigMap.ts";
import { answerStartTests } from "../fakes/startTests.ts";
import { NS, OWNER, RELEASE, standaloneFixture, STATEFUL_SET } from "../fixtures/gateFixture.ts";
import { releaseSecret, revisionPath } from "../fixtures/helmRelease.ts";
import { runJobs } from "./jobs.ts";
import { CONFIG_MAP, ServerPods } from "./serverPods.ts";
import { Servers } from "./servers.ts";
import { Services } from "./services.ts";
import { Volume } from "./volume.ts";
import { LABELS } from "../fixtures/workloadObjects.ts";
import { CONFIG_KEY } from "../../../components/chart/objects.ts";
import { PEBBLEDB_VERSION, openBaoImage } from "../../../rehearsal/objects/names.ts";

export const SETUPS = {
  delivery: ["flux", "helm", "argocd", "external"],
  unseal: ["key Secret", "key file", "key holders", "auto-unseal"],
  /** With the last two, a Job copies the data, because the server's pod cannot. */
  statefulSet: ["OnDelete", "no init containers", "RollingUpdate"],
} as const;

export const RAFT_SOURCES = ["standalone", "ha"] as const;

export type Setup = { readonly [Key in keyof typeof SETUPS]: (typeof SETUPS)[Key][number] } & {
  /** The chart's mode, if the server is one Raft node with a name of its own. Otherwise it is on file storage. */
  readonly raftSource?: (typeof RAFT_SOURCES)[number];
  /** True if the server is on PebbleDB instead, with OpenBao 2.7. */
  readonly onPebbleDb?: boolean;
};

const BUDGET = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets/openbao";
/** The objects that only the values for Raft render. */
export const RAFT_OBJECTS = [BUDGET, `${NS}/services/openbao-active`];
const RAFT_MANIFEST = [
  "{ apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: { name: openbao } }",
  "{ apiVersion: v1, kind: Service, metadata: { name: openbao-active } }",
].join("\n---\n");
const OF_RELEASE = {
  labels: { "app.kubernetes.io/instance": "openbao" },
  annotations: { "meta.helm.sh/release-name": "openbao" },
};
const DEFAULT_PROBE = { exec: { command: ["/bin/sh", "-ec", "bao status -tls-skip-verify"] } };
const MOUNTS = [
  { name: "data", mountPath: "/openbao/data" },
  { name: "token", mountPath: "/var/run/secrets/kubernetes.io/serviceaccount" },
];

const NODE_NAME = "first";

const isHa = (values: object) => at(values, "server", "ha", "enabled") === true;
const configIn = (values: object) =>
  at(values, "server", ...(isHa(values) ? ["ha", "raft"] : ["standalone"]), "config");

export const manifestOf = (values: object) => (isHa(values) ? RAFT_MANIFEST : "");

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
  /** The kind of object that an admission rule refuses, and whether it does so only with the values for Raft. */
  refused: { readonly kind: string; readonly onlyForRaft: boolean } | undefined;
  /** Is called each time that the last object has got the values for Raft. */
  onRaftValues: () => void = () => undefined;
  private revision = 0;
  private hasFailed = false;
  private readonly setup: Setup;

  constructor(setup: Setup) {
    this.setup = setup;
    const { kube, volume } = this;
    this.servers = new Servers(setup.unseal === "auto-unseal", setup.onPebbleDb === true);
    // With the chart's default probe, a sealed server is not ready. One set-up stands for the users of another probe.
    const isReadyWhileSealed = setup.unseal === "key Secret";
    if (!isReadyWhileSealed) this.useDefaultProbe();
    if (setup.raftSource !== undefined) this.useRaft(setup.raftSource);
    if (setup.onPebbleDb === true) this.usePebbleDb();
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
      this.argoCd = new FakeArgoCd(kube, {
        apply: (values) => this.addedObjects(values).forEach((request) => request()),
        admit: (kind, values) => this.admit(kind, values),
        prune: () => this.prune(),
      });
    answerStartTests(kube);
    // This comes after Argo CD, which changes the StatefulSet without a request.
    kube.onWrite(({ path }) => /statefulsets|applications/.test(path) && this.pods.reconcile());
  }

  /** Returns false if the old server runs on its old store, and its next pod would start on neither store. */
  survivesRestart(): boolean {
    const isAhead = textAt(this.kube.peek(CONFIG_MAP), "data", CONFIG_KEY)!.includes('storage "raft"');
    const { spec } = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!;
    const copies = hasCopyContainer(spec!.template) && this.kube.peek(`${NS}/secrets/${SCRIPTS_SECRET}`);
    return !isAhead || Boolean(copies) || this.servers.running.get("openbao-0")?.storage !== "file";
  }

  hasOldConfig(): boolean {
    return at(this.kube.peek(CONFIG_MAP), "data", CONFIG_KEY) === configIn(this.oldValues);
  }

  /** Returns true if the journal ends with a step's failure, or with its request to the user. */
  async hasRecordedEnd(): Promise<boolean> {
    const last = (await readJournal(this.kube, "openbao")).at(-1);
    return /refused|failed/.test(last?.beat ?? "") || at(last?.observed, "asked") !== undefined;
  }

  /** Returns the objects that hold the cluster's state. */
  parts(): object[] {
    return [this, this.kube, this.volume, this.servers, this.pods, this.argoCd ?? {}];
  }

  /** Applies the chart as the user's own tool does, which stops at the first refusal. */
  applyChart(values: Record<string, unknown>): void {
    try {
      for (const request of this.chartRequests(values)) request();
    } catch (error) {
      if (this.refused === undefined) throw error;
    }
  }

  /** Returns the requests of one `helm upgrade`. Helm may die between any two of them. */
  helmUpgrade(values: Record<string, unknown>): (() => void)[] {
    const revision = this.revision + 1;
    const ours = revision > 1 && this.setup.delivery === "helm";
    const manifest = manifestOf(values);
    const record = (status: string) => () => {
      this.revision = revision;
      this.hasFailed = status === "failed";
      this.kube.put(revisionPath(revision), releaseSecret({ revision, values, status, ours, manifest }));
    };
    const recordingFailure = (request: () => void) => () => {
      try {
        request();
      } catch (error) {
        record("failed")();
        throw error;
      }
    };
    return [
      record("pending-upgrade"),
      ...this.chartRequests(values).map(recordingFailure),
      record("deployed"),
    ];
  }

  /** Like Helm, it removes only the objects of the last apply that has succeeded. */
  private chartRequests(values: Record<string, unknown>): (() => void)[] {
    const [budget, services] = this.addedObjects(values);
    return [
      budget,
      () => this.applyConfigMap(values),
      services,
      () => this.applyStatefulSet(values),
      () => {
        this.admit("Ingress", values);
        if (isHa(this.values) && !isHa(values)) this.prune();
        this.values = values;
      },
    ];
  }

  private addedObjects(values: object): [budget: () => void, services: () => void] {
    const spec = { maxUnavailable: 1, selector: { matchLabels: LABELS } };
    const metadata = (path: string) => ({
      ...OF_RELEASE,
      creationTimestamp:
        textAt(this.kube.peek(path), "metadata", "creationTimestamp") ?? new Date().toISOString(),
    });
    return [
      () => isHa(values) && this.kube.put(BUDGET, { metadata: metadata(BUDGET), spec }),
      () => {
        this.admit("Service", values);
        this.services.apply(values, metadata(RAFT_OBJECTS[1]!));
      },
    ];
  }

  private prune(): void {
    for (const path of RAFT_OBJECTS) this.kube.drop(path);
  }

  private admit(kind: string, values: object): void {
    const { refused } = this;
    if (refused?.kind === kind && (isHa(values) || !refused.onlyForRaft))
      throw new Error(`an admission rule has refused the ${kind}`);
    if (kind === "Ingress" && isHa(values)) this.onRaftValues();
  }

  private useDefaultProbe(): void {
    const [server] = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template.spec!.containers;
    const containers = [{ ...server, readinessProbe: DEFAULT_PROBE }];
    this.kube.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
    this.fixture.patch(RELEASE, { spec: { values: { server: { readinessProbe: null } } } });
  }

  private useRaft(mode: Setup["raftSource"]): void {
    const onFiles = textAt(this.kube.peek(RELEASE), "spec", "values", "server", "standalone", "config")!;
    const config = onFiles.replace('storage "file" {', `storage "raft" {\n  node_id = "${NODE_NAME}"`);
    const ha = { enabled: true, replicas: 1, raft: { enabled: true, config } };
    // The chart ignores setNodeId as long as the values do not select Raft.
    const standalone = { standalone: { config }, ha: { raft: { setNodeId: true } } };
    const server = mode === "ha" ? { standalone: null, ha } : standalone;
    this.fixture.patch(RELEASE, { spec: { values: { server } } });
    this.volume.raft = { writes: [], nodeId: NODE_NAME };
  }

  private usePebbleDb(): void {
    const onFiles = textAt(this.kube.peek(RELEASE), "spec", "values", "server", "standalone", "config")!;
    const config = onFiles.replace(/"file"( \{\s+path = "[^"]+)/, '"pebbledb"$1/pebbledb');
    this.fixture.patch(RELEASE, {
      spec: { values: { server: { image: { tag: PEBBLEDB_VERSION }, standalone: { config } } } },
    });
    const [server] = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template.spec!.containers;
    const containers = [{ ...server, image: openBaoImage(PEBBLEDB_VERSION) }];
    this.kube.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
  }

  private applyConfigMap(values: object): void {
    this.admit("ConfigMap", values);
    putServerConfig(this.kube, configIn(values));
  }

  private applyStatefulSet(values: Record<string, unknown>): void {
    this.admit("StatefulSet", values);
    const [server] = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template.spec!.containers;
    const setsNodeId = isHa(values) && at(values, "server", "ha", "raft", "setNodeId") === true;
    const containers = [
      { ...server, volumeMounts: MOUNTS, env: setsNodeId ? [{ name: "BAO_RAFT_NODE_ID" }] : [] },
    ];
    const template = { metadata: { labels: { "helm.sh/chart": "openbao-0.29.2" } }, spec: { containers } };
    const replicas = isHa(values) ? (at(values, "server", "ha", "replicas") ?? 3) : 1;
    this.kube.patch(STATEFUL_SET, { metadata: { labels: OF_RELEASE.labels }, spec: { replicas, template } });
    this.pods.reconcile();
  }

  private runFlux(): void {
    const object = this.kube.peek(RELEASE);
    const observedGeneration = at(object, "metadata", "generation");
    if (at(object, "spec", "suspend") === true)
      return void this.kube.patch(RELEASE, { status: { observedGeneration } });
    const values = at(object, "spec", "values") as Record<string, unknown>;
    try {
      if (this.hasFailed || !isDeepStrictEqual(values, this.values))
        for (const part of this.helmUpgrade(values)) part();
    } catch (error) {
      if (!this.hasFailed) throw error;
    }
    const [status, reason] = this.hasFailed ? ["False", "UpgradeFailed"] : ["True", "UpgradeSucceeded"];
    this.kube.patch(RELEASE, {
      status: {
        observedGeneration,
        lastHandledReconcileAt: textAt(object, "metadata", "annotations", "reconcile.fluxcd.io/requestedAt"),
        conditions: [{ type: "Ready", status, reason, observedGeneration }],
        history: [
          {
            name: "openbao",
            version: this.revision,
            status: this.hasFailed ? "failed" : "deployed",
            chartName: "openbao",
            chartVersion: "0.29.2",
          },
        ],
      },
    });
  }
}
