import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { V1Job, V1Secret, V1StatefulSet } from "@kubernetes/client-node";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { buildJob, startJob } from "../../../../components/jobs/nodeJob.ts";
import { carryJob, fileCopyJob, finalSnapshotJob, trialJob } from "../../../../components/jobs/stepJobs.ts";
import { storedInput } from "../../../support/fixtures/stepInputs.ts";
import { readStepInput, STEP_INPUT } from "../../../../components/run/stepInput.ts";
import { configOf } from "../../../support/fixtures/gateFixture.ts";
import { StepFixture, POD, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { statefulSet } from "../../../support/fixtures/workloadObjects.ts";
import { readJobScripts } from "../../../../components/jobs/jobFiles.ts";

describe("the pod of a Job", () => {
  const set = statefulSet(1) as unknown as V1StatefulSet;
  const job = buildJob(set, {
    name: "openbao-raft-carry",
    script: "carry.sh",
    timeoutSeconds: 1,
    files: { "forth.hcl": 'path = "/scratch/raft"\n' },
  });
  const { metadata, spec } = job.spec!.template;

  it("mounts no ConfigMap or Secret for its script and files, because the kubelet may delay those during the outage (F23)", () => {
    const volumes = spec!.volumes!.flatMap(({ name: _name, ...source }) => Object.keys(source));
    assert.deepEqual([...new Set(volumes)].sort(), ["downwardAPI", "emptyDir", "persistentVolumeClaim"]);
  });

  it("has a second, read-only mount of the data volume, from which the copy to Raft reads (F20)", () => {
    const { volumeMounts } = buildJob(set, carryJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, {}))
      .spec!.template.spec!.containers[0]!;
    const ofData = volumeMounts!.filter(({ name }) => name === "data");
    assert.deepEqual(ofData, [
      { name: "data", mountPath: "/openbao/data" },
      { name: "data", mountPath: "/openbao/source", readOnly: true },
    ]);
  });

  it("opts out of service mesh sidecars, which would keep the volume attached after the script has ended (F37)", () => {
    const { "sidecar.istio.io/inject": istio, "kuma.io/sidecar-injection": kuma } = metadata!.labels!;
    const { "linkerd.io/inject": linkerd, "consul.hashicorp.com/connect-inject": consul } =
      metadata!.annotations!;
    assert.deepEqual([istio, kuma, linkerd, consul], ["false", "disabled", "disabled", "false"]);
  });

  it("has the server's service mesh settings for the final snapshot, whose server may send audit records over the network", () => {
    const inMesh = structuredClone(set);
    const said = { "sidecar.istio.io/inject": "true" };
    inMesh.spec!.template.metadata = { labels: { ...said, component: "server" }, annotations: { ...said } };
    const { labels, annotations } = buildJob(
      inMesh,
      finalSnapshotJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, {}),
    ).spec!.template.metadata!;
    for (const words of [labels!, annotations!]) assert.equal(words["sidecar.istio.io/inject"], "true");
    assert.deepEqual([labels!["component"], labels!["kuma.io/sidecar-injection"]], [undefined, undefined]);
  });

  it("asks Karpenter and the cluster autoscaler not to evict it (I41)", () => {
    const { "karpenter.sh/do-not-disrupt": stays, "cluster-autoscaler.kubernetes.io/safe-to-evict": goes } =
      metadata!.annotations!;
    assert.deepEqual([stays, goes], ["true", "false"]);
  });

  it("requires the node of the server's pod, and only prefers the last known node if that pod is gone (F37)", async () => {
    const { kube, context } = new StepFixture("file-copy").noPod();
    const placed = async () => {
      const made = (await startJob(context, fileCopyJob(context.input, "earlier"))) as V1Job;
      return made.spec!.template.spec!;
    };
    const on = (node: string) => ({
      matchFields: [{ key: "metadata.name", operator: "In", values: [node] }],
    });
    assert.deepEqual((await placed()).affinity!.nodeAffinity, {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: on("earlier") }],
    });
    kube.put(POD, { spec: { nodeName: "now" } });
    const { affinity, tolerations } = await placed();
    assert.deepEqual(affinity!.nodeAffinity, {
      requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [on("now")] },
    });
    assert.equal(tolerations!.at(-1)!.key, "node.kubernetes.io/unschedulable");
  });

  it("has the configured jobResources in every container, because a quota requires them of all containers (F59)", async () => {
    const jobResources = { requests: { cpu: "100m" }, limits: { memory: "2Gi" } };
    const written = storedInput("carry", configOf({ jobResources, jobImage: "tools" }));
    const input = readStepInput({ [STEP_INPUT]: JSON.stringify(written) });
    const { context } = new StepFixture("carry").statefulSet(1);
    const made = (await startJob({ ...context, input }, carryJob(input, {}))) as V1Job;
    const { initContainers = [], containers } = made.spec!.template.spec!;
    assert.deepEqual(
      [...initContainers, ...containers].map(({ resources }) => resources),
      [jobResources, jobResources],
    );
  });

  it("has four times the unseal timeout added to its time limit if key holders unseal the trial's server", () => {
    const bounds = { podTimeoutSeconds: 1, copyTimeoutSeconds: 10, unsealTimeoutSeconds: 60 };
    assert.equal(trialJob(bounds, { unsealMethod: "people" }).timeoutSeconds, 250);
  });

  it("gets files that may contain credentials only from a Secret, which the Job owns", async () => {
    const { kube, context } = new StepFixture("final-snapshot");
    const secretFiles = { "server.hcl": 'audit "http" { token = "canary" }' };
    await startJob(context, { name: "j", script: "finalSnapshot.sh", timeoutSeconds: 1, secretFiles });
    const made = kube.peek<V1Job & KubeObject>("/apis/batch/v1/namespaces/openbao/jobs/j")!;
    assert.doesNotMatch(JSON.stringify(made), /canary/);
    const secret = kube.peek<V1Secret>("/api/v1/namespaces/openbao/secrets/j")!;
    assert.match(Buffer.from(secret.data!["server.hcl"]!, "base64").toString(), /canary/);
    assert.equal(secret.metadata!.ownerReferences![0]!.uid, made.metadata!.uid);
  });

  it("runs in the configured jobImage, and gets bao from the server's image through an init container", async () => {
    const { kube, context } = new StepFixture("carry");
    kube.put(STATEFUL_SET, set as unknown as Record<string, unknown>);
    const input = { ...context.input, jobImage: "mirror/alpine:3" };
    await startJob({ ...context, input }, { name: "j", script: "carry.sh", timeoutSeconds: 1 });
    const made = kube.peek<V1Job & KubeObject>("/apis/batch/v1/namespaces/openbao/jobs/j")!;
    const { initContainers = [], containers } = made.spec!.template.spec!;
    const server = set.spec!.template.spec!.containers.find(({ name }) => name === "openbao")!;
    assert.deepEqual([initContainers[0]!.image, containers[0]!.image], [server.image, "mirror/alpine:3"]);
    assert.match(containers[0]!.env!.find(({ name }) => name === "PATH")!.value!, /^\/bao:/);
    assert.deepEqual(spec!.initContainers, undefined);
  });

  it("mounts each script and file from an annotation, unchanged and under its own name", () => {
    const items = spec!.volumes!.find(({ name }) => name === "job")!.downwardAPI!.items!;
    const texts = items.map(({ path, fieldRef }) => {
      const key = /^metadata\.annotations\['(.*)'\]$/.exec(fieldRef!.fieldPath)![1]!;
      return [path, metadata!.annotations![key]];
    });
    const scripts = readJobScripts({ script: "carry.sh" });
    assert.equal(scripts["carry.sh"], readFileSync("components/sources/fileStorage/carry.sh", "utf8"));
    assert.equal(scripts["bashTools.sh"], readFileSync("components/jobs/bashTools.sh", "utf8"));
    assert.deepEqual(texts, [...Object.entries(scripts), ["forth.hcl", 'path = "/scratch/raft"\n']]);
  });
});
