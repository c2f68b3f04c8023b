import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { replacePod, stopAllServers } from "../../../../components/server/podControl.ts";
import { proveSuccessors } from "../../../../components/server/successor/prove.ts";
import { NO_COMMAND } from "../../../../components/server/successor/testPod.ts";
import { answerStartTests, created, isStartTest } from "../../../support/fakes/startTests.ts";
import { POD, PODS, SCALE, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { node } from "../../../support/fixtures/workloadObjects.ts";
import { refuses } from "../../../support/refuses.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

const NS = "/api/v1/namespaces/openbao";
const [CLAIM, VOLUME, NODE] = [
  `${NS}/persistentvolumeclaims/data-openbao-0`,
  "/api/v1/persistentvolumes/pv",
  "/api/v1/nodes/node-1",
];
const CORDON = { spec: { unschedulable: true } };

/** A working server on the first of two nodes, to which its volume is tied. */
function server(spec: object = {}): StepFixture {
  const fixture = new StepFixture("restart-nodes");
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: ["node-1"] }];
  fixture.kube
    .patch(STATEFUL_SET, {
      spec: { volumeClaimTemplates: [{ metadata: { name: "data" } }], template: { spec } },
    })
    .put(CLAIM, { spec: { volumeName: "pv" } })
    .put(VOLUME, { spec: { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } } })
    .put(NODE, node(1))
    .put("/api/v1/nodes/node-2", node(2))
    .put(`${NS}/secrets/there`, { data: { a: "" } });
  return fixture;
}

const init = (fields: object) => ({ initContainers: [{ name: "prepare", ...fields }] });
const mounted = (volume: object) => ({
  ...init({ volumeMounts: [{ name: "v" }] }),
  volumes: [{ name: "v", ...volume }],
});
const asking = (memory: string) => ({
  containers: [{ name: "openbao", resources: { requests: { memory } } }],
});
const unschedulable = (message: string) => ({ conditions: [{ reason: "Unschedulable", message }] });
const waiting =
  (reason: string, message = "") =>
  () => ({
    containerStatuses: [{ name: "openbao", image: "bao:1", state: { waiting: { reason, message } } }],
  });
const testPods = ({ kube }: StepFixture) =>
  kube.writes
    .filter((one) => one.verb === "create" && isStartTest(one) && !one.query?.["dryRun"])
    .map(({ body }) => body as V1Pod);

async function isReplaced(fixture: StepFixture, context = fixture.context): Promise<void> {
  await replacePod(context, "openbao-0", "uid-0");
  assert.deepEqual(await fixture.kube.list(PODS), []);
}

async function isKept(fixture: StepFixture, words: RegExp): Promise<void> {
  await refuses(
    replacePod(fixture.context, "openbao-0", "uid-0", () => assert.fail("the stop was announced")),
    "F117",
    words,
  );
  assert.deepEqual(
    (await fixture.kube.list(PODS)).map(({ metadata }) => metadata?.name),
    ["openbao-0"],
  );
}

describe("the proof that a new pod can start, before a working server's pod is deleted (hazard F117),", () => {
  simulateTime();

  for (const [fault, spec, words] of [
    [
      "whose init container needs a missing Secret",
      init({ envFrom: [{ secretRef: { name: "gone" } }] }),
      /init container prepare needs Secret gone/,
    ],
    [
      "whose init container needs a missing ConfigMap",
      init({ envFrom: [{ configMapRef: { name: "gone" } }] }),
      /prepare needs ConfigMap gone/,
    ],
    [
      "with a variable from a key that its Secret lacks",
      init({ env: [{ valueFrom: { secretKeyRef: { name: "there", key: "b" } } }] }),
      /key b, which Secret there lacks/,
    ],
    [
      "with a variable from a missing ConfigMap",
      init({ env: [{ valueFrom: { configMapKeyRef: { name: "map", key: "b" } } }] }),
      /needs ConfigMap map/,
    ],
    [
      "that mounts a key that its Secret lacks",
      mounted({ secret: { secretName: "there", items: [{ key: "c" }] } }),
      /volume v needs the key c/,
    ],
    [
      "whose projected volume needs a missing ConfigMap",
      mounted({ projected: { sources: [{ configMap: { name: "gone" } }] } }),
      /volume v needs ConfigMap gone/,
    ],
    [
      "whose CSI volume needs a missing Secret",
      mounted({ csi: { nodePublishSecretRef: { name: "gone" } } }),
      /volume v needs Secret gone/,
    ],
    [
      "that needs a missing PersistentVolumeClaim",
      { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "gone" } }] },
      /PersistentVolumeClaim gone/,
    ],
    [
      "whose nodeSelector does not match the volume's node",
      { nodeSelector: { disk: "ssd" } },
      /does not match the pod's nodeSelector/,
    ],
  ] as const)
    it(`refuses a pod template ${fault}`, () => isKept(server(spec), words));

  for (const [title, spec] of Object.entries({
    "a missing Secret that is optional": init({ envFrom: [{ secretRef: { name: "gone", optional: true } }] }),
    "a Secret's key with an empty value": init({
      env: [{ valueFrom: { secretKeyRef: { name: "there", key: "a" } } }],
    }),
    "a missing Secret in a volume that no container mounts": {
      volumes: [{ name: "v", secret: { secretName: "gone" } }],
    },
    "a missing image pull Secret that the node does not need": { imagePullSecrets: [{ name: "gone" }] },
  }))
    it(`accepts ${title}`, () => isReplaced(server(spec)));

  for (const [change, path, patch, words] of [
    ["the node is cordoned", NODE, CORDON, /node-1 is cordoned[^]*uncordon node-1/],
    [
      "the node gets a NoSchedule taint",
      NODE,
      { spec: { taints: [{ key: "repair", effect: "NoSchedule" }] } },
      /taint repair:NoSchedule/,
    ],
    [
      "the node loses the label that the volume requires",
      NODE,
      { metadata: { labels: { "kubernetes.io/hostname": "renamed" } } },
      /PersistentVolume requires/,
    ],
    [
      "the claim is marked for deletion",
      CLAIM,
      { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } },
      /is being deleted/,
    ],
  ] as const)
    it(`refuses if ${change} after an earlier proof has passed`, async () => {
      const fixture = server();
      await proveSuccessors(fixture.context, ["openbao-0"]);
      fixture.kube.patch(path, patch);
      await isKept(fixture, words);
    });

  it("refuses while an admission webhook does not answer", async () => {
    const fixture = server();
    fixture.kube.fail("create", PODS, 500, 'failed calling webhook "inject.example.test"');
    await refuses(replacePod(fixture.context, "openbao-0", "uid-0"), "F59", /Repair that webhook/);
    assert.deepEqual(fixture.kube.writesTo(POD), []);
  });

  it("accepts a cordon that the pod tolerates", async () => {
    const fixture = server({ tolerations: [{ operator: "Exists" }] });
    fixture.kube.patch(NODE, CORDON);
    await isReplaced(fixture);
  });

  it("refuses a cordoned node if the volume is a hostPath, which would be empty on another node", async () => {
    const fixture = server();
    fixture.kube.patch(NODE, CORDON).put(VOLUME, { spec: { hostPath: { path: "/data" } } });
    await isKept(fixture, /cordoned/);
  });

  it("has the test pod request only the increase in memory on the same node, and the full amount on another node", async () => {
    const fixture = server(asking("3k"));
    fixture.kube.patch(POD, { spec: asking("1k") }).put(VOLUME, { spec: { csi: {} } });
    answerStartTests(fixture.kube, (pod) =>
      JSON.stringify(pod).includes("node-2") ? created(pod) : unschedulable("1 Insufficient memory."),
    );
    await isReplaced(fixture);
    assert.deepEqual(
      testPods(fixture).map(({ spec }) => Number(spec!.containers[0]!.resources!.requests!["memory"])),
      [2000, 3000],
    );
  });

  it("counts the requests that the old pod frees when it checks a ResourceQuota", async () => {
    const [same, grown] = ["1k", "2k"].map((memory) => {
      const fixture = server(asking(memory));
      const full = { "requests.memory": "1k" };
      fixture.kube
        .patch(POD, { spec: asking("1k") })
        .put(`${NS}/resourcequotas/team`, { status: { hard: full, used: full } });
      return fixture;
    });
    await isReplaced(same!);
    await isKept(grown!, /quota team: requests.memory, 1000 left, 2000 needed/);
  });

  it("gives the test pod no command, hook, variable, claim or priority of the user", async () => {
    const own = { command: ["own"], args: ["own"], env: [{ name: "own" }], lifecycle: { postStart: "own" } };
    const fixture = server({ ...init({ ...own, image: "tool:1" }), priorityClassName: "own" });
    await isReplaced(fixture);
    const { spec } = testPods(fixture)[0]!;
    assert.doesNotMatch(JSON.stringify(spec), /"own"|claimName|initContainers/);
    assert.deepEqual(
      spec!.containers.map(({ image, command }) => [image, command]),
      [
        [undefined, [NO_COMMAND]],
        ["tool:1", [NO_COMMAND]],
      ],
    );
  });

  for (const [problem, status, words] of [
    [
      "the test pod's image is not found",
      waiting("ErrImagePull", "not found"),
      /image bao:1 \(ErrImagePull: not found/,
    ],
    ["the test pod is in ImagePullBackOff", waiting("ImagePullBackOff"), /ImagePullBackOff/],
    [
      "anti-affinity rules keep the test pod from being scheduled",
      () => unschedulable("1 didn't match pod anti-affinity rules. preemption: none"),
      /anti-affinity rules \(tried on node-1\) \[F117/,
    ],
    [
      "the test pod fails because of a forbidden sysctl",
      () => ({ phase: "Failed", reason: "SysctlForbidden", message: "no" }),
      /SysctlForbidden/,
    ],
  ] as const)
    it(`refuses if ${problem}`, async () => {
      const fixture = server();
      answerStartTests(fixture.kube, status);
      await isKept(fixture, words);
    });

  it("accepts a container runtime that reports the test pod's deliberately missing command as CreateContainerError", async () => {
    const fixture = server();
    answerStartTests(
      fixture.kube,
      waiting("CreateContainerError", `executable file ${NO_COMMAND} not found`),
    );
    await isReplaced(fixture);
  });

  it("only warns if the node has no room for the test pod, or a policy refuses it", async () => {
    const [full, strict] = [server(), server()];
    answerStartTests(full.kube, () => unschedulable("1 Too many pods."));
    strict.kube.answer("create", PODS, (path, _query, body) => {
      if (isStartTest({ verb: "create", path, body })) throw new KubeError("no probes", 403, "Forbidden");
    });
    for (const fixture of [full, strict]) {
      await isReplaced(fixture);
      assert.match(fixture.said.join(), /it is not proven that the scheduler/);
    }
  });

  for (const [title, status] of Object.entries({
    "is slow for no known reason": waiting("ContainerCreating"),
    "is evicted": () => ({ phase: "Failed", reason: "Evicted", message: "The node was low on memory" }),
    "fails in an injected init container": () => ({ phase: "Failed", ...waiting("PodInitializing")() }),
    "lacks memory that the real pod gets from the old one": () => unschedulable("1 Insufficient memory."),
  }))
    it(`only warns if the test pod ${title}`, async () => {
      const fixture = server();
      answerStartTests(fixture.kube, status);
      await isReplaced(fixture);
      assert.match(fixture.said.join(), /it is not proven that the scheduler places openbao-0/);
    });

  for (const [reason, message, isShared] of [
    ["FailedMount", "hostPath type check failed", true],
    ["FailedCreatePodSandBox", "unable to connect to the network's agent", true],
    ["FailedCreatePodSandBox", "no IP addresses available in range set", false],
    ["FailedCreatePodSandBox", "container init was OOM-killed (memory limit too low?)", false],
  ] as const)
    it(`${isShared ? "refuses" : "only warns"} if the test pod waits with "${message}"`, async () => {
      const fixture = server();
      answerStartTests(fixture.kube, ({ metadata }) => {
        const { uid } = fixture.kube.peek<V1Pod>(`${PODS}/${metadata!.name}`)!.metadata!;
        const involvedObject = { kind: "Pod", name: metadata!.name, uid };
        fixture.kube.put(`${NS}/events/late`, { type: "Warning", reason, message, involvedObject });
        return waiting("ContainerCreating")();
      });
      await (isShared ? isKept(fixture, /did not start within 1 s. Kubernetes warns/) : isReplaced(fixture));
    });

  it("passes if an image pull fails once and the kubelet's retry succeeds", async () => {
    const fixture = server();
    answerStartTests(fixture.kube, (pod) => {
      const path = `${PODS}/${pod.metadata!.name}`;
      setTimeout(() => fixture.kube.put(path, { ...fixture.kube.peek(path), status: created(pod) }), 300);
      return waiting("ErrImagePull", "503 Service Unavailable")();
    });
    await isReplaced(fixture);
    assert.doesNotMatch(fixture.said.join(), /not proven/);
  });

  it("keeps the test pod's memory limit at the full request if it requests only a small increase", async () => {
    const fixture = server(asking("128Mi"));
    fixture.kube.patch(POD, { spec: asking("127Mi") });
    await isReplaced(fixture);
    assert.deepEqual(testPods(fixture)[0]!.spec!.containers[0]!.resources, {
      requests: { memory: "1048576.000" },
      limits: { memory: "128Mi" },
    });
  });

  it("refuses if no node has enough memory, unless the real pod's priority lets it preempt other pods", async () => {
    const [plain, favoured] = [0, 1000].map((priority) => {
      const fixture = server({ ...asking("3Gi"), ...init({}), priority });
      answerStartTests(fixture.kube, () => unschedulable("1 Insufficient memory."));
      return fixture;
    });
    await isKept(plain!, /no node for openbao-0: 1 Insufficient memory/);
    await isReplaced(favoured!);
  });

  describe("with a topology spread constraint that counts other pods,", () => {
    const labels = { instance: "openbao" };
    const constraint = {
      maxSkew: 1,
      topologyKey: "kubernetes.io/hostname",
      whenUnsatisfiable: "DoNotSchedule",
      labelSelector: { matchLabels: labels },
    };
    const beside = (nodeName: string, spec: object = {}, metadata: object = {}) => {
      const fixture = server({ topologySpreadConstraints: [constraint], ...spec });
      fixture.kube
        .patch(STATEFUL_SET, { spec: { template: { metadata: { labels } } } })
        .patch(POD, { metadata: { labels } })
        .put(`${PODS}/injector`, { metadata: { labels, ...metadata }, spec: { nodeName } });
      return fixture;
    };
    const prove = ({ context }: StepFixture) => proveSuccessors(context, ["openbao-0"]);

    it("refuses if such a pod is on the server's node", () =>
      refuses(prove(beside("node-1")), "F117", /topology spread constraint .* also counts pod injector/));

    it("accepts such a pod if it is on another node, is terminating, or has a lower priority", async () => {
      const ending = { deletionTimestamp: "2026-01-01T00:00:00Z" };
      for (const fixture of [
        beside("node-2"),
        beside("node-1", {}, ending),
        beside("node-1", { priority: 9 }),
      ]) {
        await prove(fixture);
        assert.equal(testPods(fixture).length, 1);
      }
    });
  });

  it("replaces a killed run's test pod, and repeats the test only if the pod template has changed", async () => {
    const fixture = server();
    fixture.kube.put(`${PODS}/openbao-raft-start-test-0`, {});
    await proveSuccessors(fixture.context, ["openbao-0"]);
    await proveSuccessors(fixture.context, ["openbao-0"]);
    assert.equal(testPods(fixture).length, 1);
    fixture.kube.patch(STATEFUL_SET, { spec: { template: { spec: init({ image: "new:1" }) } } });
    await isReplaced(fixture);
    assert.equal(testPods(fixture).length, 2);
  });

  it("is skipped if the server is sealed or down, or if the user has waived it", async () => {
    const [sealed, down, waived] = [server().onRaft({ sealed: true }), server(), server()];
    delete down.servers["openbao-0"];
    for (const { kube } of [sealed, down, waived]) kube.patch(NODE, CORDON);
    await isReplaced(sealed);
    await isReplaced(down);
    await isReplaced(waived, waived.with({ nextStartWaived: true }));
  });

  it("can refuse a rollback while a leader serves, but not once the quorum is lost", async () => {
    const fixture = server().onRaft();
    fixture.kube.patch(NODE, CORDON);
    await refuses(
      stopAllServers(fixture.context, "rollback", () => {}),
      "F117",
    );
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
    Object.assign(fixture.servers["openbao-0"]!, { isLeader: false });
    await stopAllServers(fixture.context, "rollback", () => {});
    assert.equal(fixture.kube.writesTo(SCALE).length, 1);
  });
});
