// Builds every kind of pod and Job that this program creates, from the StatefulSet of the sample platform.
import type { V1Job, V1Node, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { join } from "node:path";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { templateWithCopy } from "../../../components/jobs/copyTemplate.ts";
import { buildJob } from "../../../components/jobs/nodeJob.ts";
import * as jobs from "../../../components/jobs/stepJobs.ts";
import { podOfSet } from "../../../components/server/nextPod.ts";
import { buildTestPod, placeOfNewPod } from "../../../components/server/successor/testPod.ts";
import { plannedJobs, plannedProbes, plannedVolumeJobs } from "../../../components/steps/plannedPods.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { helmValuesText } from "../../../rehearsal/source/platformFiles.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { render } from "../valueRemedies/rendering.ts";

const CHART = process.env["OPENBAO_CHART"] ?? join(PROJECT_ROOT, "rehearsal/standins/chart/openbao");
const NODES: V1Node[] = ["a", "b", "c"].map((name) => ({
  metadata: { name, labels: { "kubernetes.io/hostname": name } },
  status: { conditions: [{ type: "Ready", status: "True" }] },
}));

export function serverSet(): V1StatefulSet & KubeObject {
  return render(CHART, helmValuesText())["StatefulSet/openbao"] as V1StatefulSet & KubeObject;
}

/** The probe pods and the Jobs. This program chooses their security contexts. */
export function ownWorkloads(set: V1StatefulSet): KubeObject[] {
  const config = configOf({ tls: { caSecret: "ca" } });
  const restore = configOf({ carry: "restore", snapshot: { file: "raft.snap" } });
  const trial = { unsealMethod: "itself", node: "a" } as const;
  const planned = [
    ...plannedProbes(set, NODES, config),
    ...[config, restore].flatMap((one) => plannedJobs(set, one, "a")),
    ...plannedVolumeJobs(set, { ...config, replicas: 1 }, () => "a"),
  ];
  const others = [
    jobs.backupFileJob(config, 8200),
    jobs.guardJob(config, "raft", "a"),
    jobs.trialBackJob(config, trial),
    jobs.drillJob(config, { ...trial, ordinal: 1 }),
    jobs.configTrialJob(config, { trial: { autoUnseal: true } }),
  ];
  return numbered([
    ...planned.map(({ manifest }) => manifest),
    ...others.map((job) => buildJob(set, job, config)),
  ]);
}

/** The server's pod with the init container that copies the data, and its test pod. Both keep the server's containers. */
export function serverPods(set: V1StatefulSet): KubeObject[] {
  const template = templateWithCopy(
    { set, withUser: set, expectedFiles: {} },
    jobs.carryJob(configOf(), {}),
    {},
  );
  const pod = podOfSet({ ...set, spec: { ...set.spec!, template } }, 0);
  return numbered([pod, buildTestPod({ pod, running: undefined }, placeOfNewPod(pod, ["b"]), undefined)]);
}

/** Kyverno's report tells objects apart by their names, and some of ours share a name or have a generated one. */
function numbered(objects: readonly (V1Pod | V1Job)[]): KubeObject[] {
  return objects.map(
    ({ metadata: { name, generateName, ...metadata } = {}, ...object }, n) =>
      ({
        ...object,
        metadata: { ...metadata, namespace: "openbao", name: `${name ?? `${generateName}x`}-${n}` },
      }) as KubeObject,
  );
}
