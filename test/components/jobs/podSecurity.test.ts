import assert from "node:assert/strict";
import type { V1EnvVar, V1Job, V1Pod, V1PodSpec, V1StatefulSet } from "@kubernetes/client-node";
import { plannedJobs, plannedProbes, plannedVolumeJobs } from "../../../components/steps/plannedPods.ts";
import { buildJob } from "../../../components/jobs/nodeJob.ts";
import { serverToken } from "../../../components/cluster/serverContainer.ts";
import { withImageUser } from "../../../components/jobs/podSecurity.ts";
import { probePods } from "../../../components/jobs/probePods.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { node, statefulSet } from "../../support/fixtures/workloadObjects.ts";

const VOLUMES = ["configMap", "downwardAPI", "emptyDir", "persistentVolumeClaim", "projected", "secret"];
const CONFIGS = [
  { tls: { caSecret: "bao-ca", caFile: "/ca" } },
  { carry: "restore", snapshot: { file: "/tmp/one.snap" } },
];

/**
 * Returns every planned Job and probe pod for a server with these security contexts. The steps build all
 * other Jobs with the same function.
 */
function pods(pod: object, container: object = {}, env: V1EnvVar[] = []): V1PodSpec[] {
  const set = { metadata: { name: "openbao" }, ...statefulSet(1) } as unknown as V1StatefulSet;
  const template = set.spec!.template.spec!;
  Object.assign(template, { securityContext: pod });
  Object.assign(template.containers[0]!, { securityContext: container, env });
  const planned = CONFIGS.map((values) => configOf(values)).flatMap((config) => [
    ...plannedProbes(set, [node(0), node(1), node(2)], config),
    ...plannedJobs(set, config, "node-0"),
    ...plannedVolumeJobs(set, config, () => "node-0"),
  ]);
  return planned.map(({ manifest }) =>
    manifest.kind === "Job" ? (manifest as V1Job).spec!.template.spec! : (manifest as V1Pod).spec!,
  );
}

/** Returns the rules of the standard that the pod violates. */
function faults(pod: V1PodSpec): string[] {
  const { securityContext: own = {}, volumes = [], initContainers = [] } = pod;
  const types = volumes.flatMap(({ name: _name, ...type }) => Object.keys(type));
  const broken = {
    "host namespaces": pod.hostNetwork === true || pod.hostPID === true || pod.hostIPC === true,
    "volume types": types.some((type) => !VOLUMES.includes(type)),
    runAsNonRoot: own.runAsNonRoot !== true || own.runAsUser === 0,
    seccompProfile: own.seccompProfile?.type !== "RuntimeDefault",
    containers: [...initContainers, ...pod.containers].some(({ ports = [], securityContext }) => {
      const { allowPrivilegeEscalation, capabilities, privileged, ...rest } = securityContext ?? {};
      return (
        allowPrivilegeEscalation !== false ||
        privileged === true ||
        JSON.stringify(capabilities) !== '{"drop":["ALL"]}' ||
        // The container must not override any of the pod's settings.
        Object.keys(rest).join() !== "readOnlyRootFilesystem" ||
        ports.some(({ hostPort }) => hostPort !== undefined)
      );
    }),
  };
  return Object.entries(broken).flatMap(([rule, isBroken]) => (isBroken ? [rule] : []));
}

describe('Jobs and probe pods meet the Pod Security Standard "restricted"', () => {
  const chart = { runAsNonRoot: true, runAsUser: 100, runAsGroup: 1000, fsGroup: 1000 };
  const SERVERS = [
    { title: "with the chart's defaults", pod: chart, user: 100 },
    { title: "that leaves its user to the image", pod: {}, user: undefined },
    {
      title: "that has more privileges",
      pod: { ...chart, runAsNonRoot: false, seccompProfile: { type: "Unconfined" } },
      user: 100,
    },
    {
      title: "whose container names the user",
      pod: { runAsUser: 1, fsGroup: 1000 },
      container: { runAsUser: 100, privileged: true },
      user: 100,
    },
    {
      title: "whose pod starts as root and whose entry point drops root",
      pod: { runAsUser: 0 },
      user: 100,
    },
  ];
  for (const { title, pod, container, user } of SERVERS) {
    it(`and run as the owner of the files, beside a server ${title}`, () => {
      const all = pods(pod, container);
      assert.ok(all.length > 20, `${all.length} pods`);
      assert.deepEqual(all.flatMap(faults), []);
      assert.deepEqual([...new Set(all.map((one) => one.securityContext?.runAsUser))], [user]);
    });
  }

  it("except for runAsNonRoot if the server keeps running as root, because only root can read its files", () => {
    const env = [{ name: "BAO_SKIP_DROP_ROOT", value: "1" }];
    for (const pod of pods({ runAsUser: 0 }, {}, env)) assert.deepEqual(faults(pod), ["runAsNonRoot"]);
  });
});

describe("a server, depending on where its user is set,", () => {
  const userIn = async (kube: FakeKube, named: object = {}) => {
    const set = statefulSet(1) as unknown as V1StatefulSet;
    set.spec!.template.spec!.securityContext = named;
    return (await withImageUser(kube, set)).spec!.template.spec!.securityContext?.runAsUser;
  };

  it("gets Jobs with the image's numeric user ID if its pod sets no user, because the kubelet cannot verify runAsNonRoot without one", async () =>
    assert.equal(await userIn(new FakeKube()), 100));

  it("gets Jobs without runAsUser on OpenShift, which assigns the namespace's user", async () => {
    const openShift = new FakeKube().answer("get", "/apis/security.openshift.io/v1", () => ({
      resources: [],
    }));
    assert.equal(await userIn(openShift), undefined);
  });

  it("gets Jobs with the pod's runAsUser if it sets one", async () => {
    assert.equal(await userIn(new FakeKube(), { runAsUser: 7 }), 7);
  });
});

describe("Jobs and probe pods", () => {
  it("use the server's ServiceAccount, by which OpenShift assigns the user, but do not mount its token (F59)", () => {
    const set = { metadata: { name: "openbao" }, ...statefulSet(1) } as unknown as V1StatefulSet;
    set.spec!.template.spec!.serviceAccountName = "openbao";
    const job = buildJob(set, { name: "j", script: "keyProof.sh", timeoutSeconds: 1 });
    const [probe] = probePods(set, [node(0)], 1);
    for (const spec of [job.spec!.template.spec!, probe!.pod.spec!])
      assert.deepEqual([spec.serviceAccountName, spec.automountServiceAccountToken], ["openbao", false]);
  });

  it("select the volume's node by its name, because its hostname label may differ (I41)", () => {
    const job = buildJob(statefulSet(1) as unknown as V1StatefulSet, {
      name: "j",
      script: "keyProof.sh",
      timeoutSeconds: 1,
      node: "ip-10-0-0-1.ec2.internal",
    });
    const affinity = job.spec!.template.spec!.affinity!.nodeAffinity!;
    assert.deepEqual(affinity.preferredDuringSchedulingIgnoredDuringExecution?.[0]?.preference, {
      matchFields: [{ key: "metadata.name", operator: "In", values: ["ip-10-0-0-1.ec2.internal"] }],
    });
  });
});

describe("the token of a server's ServiceAccount (F59)", () => {
  const mount = { volumeMounts: [{ mountPath: "/var/run/secrets/kubernetes.io/serviceaccount" }] };
  const CASES: [title: string, pod: object, server: object, token: string][] = [
    ["is readable with the chart's defaults", { runAsUser: 100, fsGroup: 1000 }, mount, "readable"],
    ["is unreadable if the pod starts as root and has no fsGroup", { runAsUser: 0 }, mount, "unreadable"],
    [
      "is readable if the pod starts as root and fsGroup is the group of the user openbao",
      { runAsUser: 0, fsGroup: 1000 },
      mount,
      "readable",
    ],
    [
      "is unreadable if the pod starts as root and fsGroup is another group",
      { runAsUser: 0, fsGroup: 2000 },
      mount,
      "unreadable",
    ],
    [
      "is readable if the server keeps running as root",
      { runAsUser: 0 },
      { ...mount, env: [{ name: "BAO_SKIP_DROP_ROOT", value: "true" }] },
      "readable",
    ],
    ["is absent if it is not mounted", { runAsUser: 0 }, {}, "none"],
  ];
  for (const [title, securityContext, server, token] of CASES)
    it(title, () => {
      assert.equal(serverToken({ securityContext, containers: [{ name: "openbao", ...server }] }), token);
    });

  it("is readable if the pod's containers run as different users", () => {
    const sidecar = { name: "exporter", securityContext: { runAsUser: 65534 } };
    const pod = { securityContext: { runAsUser: 0 }, containers: [{ name: "openbao", ...mount }, sidecar] };
    assert.equal(serverToken(pod), "readable");
  });
});
