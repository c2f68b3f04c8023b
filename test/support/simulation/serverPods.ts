// A model of the StatefulSet controller and the kubelet. Each change takes time, so a run can die in the middle of it.
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { createHash } from "node:crypto";
import { COPY_CONTAINER, hasCopyContainer } from "../../../components/cluster/copyContainer.ts";
import { textAt } from "../../../components/cluster/fields.ts";
import { SCRIPTS_SECRET } from "../../../components/jobs/copyTemplate.ts";
import { FENCE_TEXT } from "../../../components/jobs/stepJobs.ts";
import { isPodReady } from "../../../components/server/endpoints.ts";
import { COPYING, ended } from "../fakes/copyingPods.ts";
import { addPod, NS, STATEFUL_SET, usage, type GateFixture } from "../fixtures/gateFixture.ts";
import type { Server, Servers } from "./servers.ts";
import type { Volume } from "./volume.ts";
import { CONFIG_KEY } from "../../../components/chart/objects.ts";
import { PEBBLEDB_FENCE } from "../../../components/sources/pebbleDb/pebbleDb.ts";

export const CONFIG_MAP = `${NS}/configmaps/openbao-config`;
const REVISION = "controller-revision-hash";
const pathOf = (n: number) => `${NS}/pods/openbao-${n}`;

export class ServerPods {
  private readonly kube;
  private readonly timers = new Map<number, NodeJS.Timeout>();
  private readonly logs = new Map<string, string>();
  private starts = 0;
  private readonly fixture: GateFixture;
  private readonly volume: Volume;
  private readonly servers: Servers;
  private readonly isReadyWhileSealed: boolean;

  constructor(fixture: GateFixture, volume: Volume, servers: Servers, isReadyWhileSealed: boolean) {
    this.fixture = fixture;
    this.volume = volume;
    this.servers = servers;
    this.isReadyWhileSealed = isReadyWhileSealed;
    servers.onUnsealed = (pod) => {
      this.kube.patch(`${NS}/pods/${pod}`, { status: { conditions: [{ type: "Ready", status: "True" }] } });
      this.reconcile();
    };
    servers.onChange = () => this.labelActivePod();
    this.kube = fixture.kube.drop(pathOf(0));
    this.kube.answer("text", /openbao-\d\/log$/, (path) => this.logs.get(path) ?? "");
    this.kube.answer("get", /node-\d\/proxy\/stats\/summary$/, (path) => ({
      pods: [
        {
          volume: ["data", "audit"].map((name) => usage(`${name}-openbao-${/node-(\d)/.exec(path)![1]}`, 8)),
        },
      ],
    }));
    for (const n of [0, 1, 2])
      this.kube.answer("remove", pathOf(n), (_path, _query, body) => {
        const uid = this.pod(n)?.metadata?.uid;
        const isMeant = uid !== undefined && uid === (textAt(body, "preconditions", "uid") ?? uid);
        return isMeant ? (this.delete(n), {}) : undefined;
      });
  }

  reconcile(): void {
    const { metadata, spec } = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!;
    const { containers, initContainers } = spec!.template.spec!;
    const template = JSON.stringify([containers[0]!.env, initContainers ?? []]);
    const updateRevision = createHash("sha256").update(template).digest("hex").slice(0, 8);
    const pods = [0, 1, 2].map((n) => this.pod(n));
    const readyReplicas = pods.filter(isPodReady).length;
    const status = { updateRevision, readyReplicas, observedGeneration: metadata!.generation };
    this.kube.patch(STATEFUL_SET, { status });
    // The policy OrderedReady works on one pod at a time, and only while the pods before it are ready.
    const waiting = pods.slice(0, spec!.replicas).findIndex((pod) => !isPodReady(pod));
    if (waiting >= 0) return pods[waiting] ? undefined : this.create(waiting);
    const rolls = spec!.updateStrategy!.type === "RollingUpdate";
    const isUnwanted = (pod: V1Pod, n: number) =>
      n >= spec!.replicas! || (rolls && pod.metadata!.labels![REVISION] !== updateRevision);
    this.delete(pods.findLastIndex((pod, n) => pod && isUnwanted(pod, n)));
  }

  delete(n: number): void {
    if (this.pod(n) === undefined || this.pod(n)!.metadata!.deletionTimestamp) return;
    const metadata = { deletionTimestamp: new Date().toISOString() };
    this.kube.patch(pathOf(n), { metadata, status: { conditions: [] } });
    // The chart's preStop hook lets the server answer for a moment longer.
    this.after(n, 1000, () => {
      this.servers.stop(`openbao-${n}`);
      this.kube.drop(pathOf(n));
      this.after(n, 100, () => this.reconcile());
    });
  }

  /** The new container reads the present ConfigMap, but no init container runs again. */
  restartContainer(n: number): void {
    if (this.pod(n)?.status?.phase !== "Running" || this.pod(n)!.metadata!.deletionTimestamp) return;
    this.servers.stop(`openbao-${n}`);
    this.after(n, 500, () => this.startServer(n));
  }

  private pod(n: number): V1Pod | undefined {
    return this.kube.peek<V1Pod>(pathOf(n));
  }

  /** Only a server on Raft labels its own pod, and the label outlasts its process. */
  private labelActivePod(): void {
    for (const n of [0, 1, 2]) {
      const server = this.servers.running.get(`openbao-${n}`);
      if (server?.labelsItself !== true) continue;
      const labels = { "openbao-active": String(server === this.servers.active()) };
      this.kube.patch(pathOf(n), { metadata: { labels } });
    }
  }

  private after(n: number, ms: number, change: () => void): void {
    clearTimeout(this.timers.get(n));
    this.timers.set(n, setTimeout(change, ms));
  }

  private config(): string {
    return textAt(this.kube.peek(CONFIG_MAP), "data", CONFIG_KEY)!;
  }

  private storage(): Server["storage"] {
    return this.config().includes('storage "raft"') ? "raft" : "file";
  }

  /** The environment takes precedence over the config, and the config over the file on the volume. */
  private nodeId(n: number): string | undefined {
    if (this.pod(n)!.spec!.containers[0]!.env?.length) return `openbao-${n}`;
    return /node_id = "(.*)"/.exec(this.config())?.[1] ?? (n === 0 ? this.volume.savedNodeId : undefined);
  }

  private create(n: number): void {
    const set = this.kube.peek<V1StatefulSet>(STATEFUL_SET)!;
    const { metadata, spec } = set.spec!.template;
    const copies = hasCopyContainer(set.spec!.template);
    const copyStatus = (status: object) => ({ initContainerStatuses: [{ name: COPY_CONTAINER, ...status }] });
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: `data-openbao-${n}` } }];
    addPod(this.fixture, n);
    this.kube.patch(pathOf(n), {
      metadata: {
        ...metadata,
        uid: `pod-${++this.starts}`,
        creationTimestamp: new Date().toISOString(),
        labels: { [REVISION]: set.status!.updateRevision },
      },
      spec: { ...spec, volumes },
      status: { phase: "Pending", conditions: [], ...(copies && copyStatus(COPYING)) },
    });
    const isPrepared = this.kube.peek(`${NS}/secrets/${SCRIPTS_SECRET}`) && this.storage() === "raft";
    this.after(n, 1000, () => {
      const [code, facts] = copies && isPrepared && n === 0 ? this.volume.copyAtStart() : [0];
      if (copies) this.kube.patch(pathOf(n), { status: copyStatus(ended(code, facts)) });
      if (code === 0) this.after(n, 500, () => this.startServer(n));
    });
  }

  private startServer(n: number, storage = this.storage()): void {
    const { hasGuard, hasFence, file, raft } = this.volume;
    const meetsFence = n === 0 && storage === "file" && hasFence;
    // A server exits at the fence of PebbleDB, and waits at that of file storage.
    const isFenced = meetsFence && !this.servers.onPebbleDb;
    const crashes = meetsFence ? !isFenced : n === 0 && storage === "raft" && hasGuard;
    const ready = !crashes && !isFenced && this.isReadyWhileSealed;
    const state = crashes
      ? { state: { waiting: { reason: "CrashLoopBackOff" } }, lastState: { terminated: { exitCode: 1 } } }
      : { state: { running: {} } };
    this.logs.set(
      `${pathOf(n)}/log`,
      isFenced ? FENCE_TEXT : meetsFence ? PEBBLEDB_FENCE : crashes ? "invalid database" : "",
    );
    this.kube.patch(pathOf(n), {
      status: {
        phase: "Running",
        conditions: [{ type: "Ready", status: ready ? "True" : "False" }],
        containerStatuses: [{ name: "openbao", ready, restartCount: crashes ? 3 : 0, ...state }],
      },
    });
    if (crashes || isFenced)
      return this.after(n, 10_000, () => this.startServer(n, isFenced ? storage : undefined));
    this.servers.start(`openbao-${n}`, {
      storage,
      labelsItself: storage === "raft" && this.config().includes("service_registration"),
      isStranger: raft?.nodeId !== undefined && (this.nodeId(n) === raft.nodeId) !== (n === 0),
      store: storage === "raft" ? raft : n === 0 ? file : undefined,
    });
    this.reconcile();
  }
}
