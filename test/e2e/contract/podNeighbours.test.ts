// Compares the program's reading of topology spread constraints and pod anti-affinity with the real scheduler's.
import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import * as fc from "fast-check";
import { kubeClient, removeIfExists, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { until } from "../../../components/run/until.ts";
import { nodesFor } from "../../../components/server/successor/followerPlaces.ts";
import { readSurroundings } from "../../../components/server/successor/placement.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";

const namespace = `neighbourtest-${process.pid}`;
const PODS = podsPath(namespace);
const HOST = "kubernetes.io/hostname";
/** Two nodes share a zone, and the third has no rack. */
const [ZONE, RACK] = [`${namespace}.example.test/zone`, `${namespace}.example.test/rack`];
const NODE_LABELS = [{ [ZONE]: "a", [RACK]: "1" }, { [ZONE]: "a", [RACK]: "2" }, { [ZONE]: "b" }];
const CASES = 40;

const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const topologyKey = fc.constantFrom(HOST, ZONE, RACK);
const labelSelector = fc.constantFrom(
  {},
  { matchLabels: { app: "bao" } },
  { matchLabels: { app: "bao" } },
  { matchLabels: { app: "other" } },
  { matchExpressions: [{ key: "app", operator: "Exists" }] },
);
const matchLabelKeys = optional(fc.constant(["revision"]));
const candidates = fc.record({
  labels: fc.record({ app: fc.constantFrom("bao", "bao", "shunned"), revision: fc.constantFrom("1", "2") }),
  nodeSelector: fc.constantFrom(undefined, undefined, { [ZONE]: "a" }),
  spread: fc.uniqueArray(
    fc.record({
      topologyKey,
      labelSelector,
      matchLabelKeys,
      maxSkew: fc.constantFrom(1, 1, 2),
      minDomains: optional(fc.constant(3)),
      nodeAffinityPolicy: optional(fc.constant("Ignore")),
      whenUnsatisfiable: fc.constant("DoNotSchedule"),
    }),
    { selector: (one) => one.topologyKey, minLength: 1, maxLength: 2 },
  ),
  apart: fc.option(
    fc.record({ topologyKey, labelSelector: fc.constant({ matchLabels: { app: "other" } }) }),
    {
      nil: undefined,
      freq: 2,
    },
  ),
});

/** The missing ConfigMap keeps the kubelet from starting anything. */
function idlePod(name: string, labels: object, spec: object): V1Pod & KubeObject {
  const containers = [{ name: "idle", image: "none", volumeMounts: [{ name: "v", mountPath: "/v" }] }];
  const volumes = [{ name: "v", configMap: { name: "missing" } }];
  return {
    metadata: { name, namespace, labels: { ...labels } },
    spec: { containers, volumes, terminationGracePeriodSeconds: 0, ...spec },
  };
}

const required = (term: object | undefined) =>
  term && { requiredDuringSchedulingIgnoredDuringExecution: [term] };

describe("the program's evaluation of topology spread constraints and pod anti-affinity", function () {
  this.timeout(300_000);
  let kube: KubeClient;
  let nodes: string[] = [];

  before(async () => {
    const config = new KubeConfig();
    config.loadFromFile(cacheDir("cluster", "admin.kubeconfig"));
    kube = kubeClient(config);
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata: { name: namespace } });
    await until("the default ServiceAccount", 60, async () =>
      (await kube.find(`/api/v1/namespaces/${namespace}/serviceaccounts/default`))
        ? { value: true }
        : { seen: "none" },
    );
    nodes = (await readSurroundings(kube, namespace)).nodes.map(({ name }) => name);
    assert.equal(nodes.length, NODE_LABELS.length);
    const shuns = {
      podAntiAffinity: required({ topologyKey: ZONE, labelSelector: { matchLabels: { app: "shunned" } } }),
    };
    const present = [
      [0, { app: "bao", revision: "1" }],
      [0, { app: "bao", revision: "2" }],
      [1, { app: "bao", revision: "1" }],
      [0, { app: "other" }],
      [2, { role: "fussy" }, shuns],
    ] as const;
    for (const [n, node] of nodes.entries()) {
      await kube.mergePatch(`/api/v1/nodes/${node}`, { metadata: { labels: NODE_LABELS[n] } });
      await kube.create(PODS, idlePod(`anchor-${n}`, { anchor: node }, { nodeName: node }));
    }
    for (const [n, [on, labels, affinity]] of present.entries())
      await kube.create(PODS, idlePod(`present-${n}`, labels, { nodeName: nodes[on], affinity }));
  });

  after(async () => {
    for (const node of nodes)
      await kube.mergePatch(`/api/v1/nodes/${node}`, {
        metadata: { labels: { [ZONE]: null, [RACK]: null } },
      });
    await removeIfExists(kube, `/api/v1/namespaces/${namespace}`);
  });

  /**
   * Selects the node with a pod affinity, because a node affinity would change which nodes the constraints
   * count.
   */
  async function isScheduled(pod: V1Pod, node: string): Promise<boolean> {
    const podAffinity = required({ topologyKey: HOST, labelSelector: { matchLabels: { anchor: node } } });
    const name = `${pod.metadata!.name}-${node}`;
    const spec = { ...pod.spec, affinity: { ...pod.spec!.affinity, podAffinity } };
    await kube.create(PODS, idlePod(name, pod.metadata!.labels!, spec));
    const answered = await kube.waitFor<V1Pod & KubeObject>(
      PODS,
      name,
      (now) => now?.status?.conditions?.some(({ type }) => type === "PodScheduled") === true,
      { what: `the scheduler's answer for ${name}`, timeoutSeconds: 60 },
    );
    await kube.remove(`${PODS}/${name}`, { gracePeriodSeconds: 0 });
    return answered?.spec?.nodeName !== undefined;
  }

  it("allows the same nodes as the real scheduler, for each of many generated pods", async () => {
    const around = await readSurroundings(kube, namespace);
    const counts = new Set<number>();
    const drawn = await fc.sample(fc.noBias(candidates), { seed: 1, numRuns: CASES });
    for (const [n, one] of drawn.entries()) {
      const pod = idlePod(`case-${n}`, one.labels, {
        nodeSelector: one.nodeSelector,
        topologySpreadConstraints: one.spread,
        affinity: { podAntiAffinity: required(one.apart) },
      });
      const allowed: string[] = [];
      for (const node of nodes) if (await isScheduled(pod, node)) allowed.push(node);
      assert.deepEqual(nodesFor(pod, around).nodes, allowed, JSON.stringify(one));
      counts.add(allowed.length);
    }
    assert.deepEqual([...counts].sort(), [0, 1, 2, 3]);
  });
});
