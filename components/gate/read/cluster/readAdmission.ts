import type { V1Node, V1StatefulSet } from "@kubernetes/client-node";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { dryRun } from "../../../cluster/dryRun.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { COPY_CONTAINER } from "../../../cluster/copyContainer.ts";
import { migrationMethod } from "../../../config/migrationMethod.ts";
import { carryJob } from "../../../jobs/stepJobs.ts";
import { copyInPodObstacle } from "../../../server/copyInPod.ts";
import { probeResources, withJobResources } from "../../../jobs/start/podResources.ts";
import { withImageUser } from "../../../jobs/podSecurity.ts";
import { podOfSet } from "../../../server/nextPod.ts";
import {
  plannedVolumeJobs,
  plannedJobs,
  plannedProbes,
  type PlannedObject,
} from "../../../steps/plannedPods.ts";
import { notKnown, valueOr, type Observed } from "../observed.ts";
import { podNeeds, type Needs } from "../../../cluster/quota.ts";
import type { PodView } from "../../../cluster/readWorkload.ts";
import type { Reader } from "../reader.ts";

/**
 * The API server's answer to a dry run of one object that a stage will create, of the patch that suspends
 * the HelmRelease, or of the init container that copies the data. That container is listed only if it is refused.
 */
export interface AdmissionView {
  readonly use: PlannedObject["use"] | "pause" | "copy";
  /** The object's kind and name. A generated name ends with "-". */
  readonly what: string;
  readonly answer: "admitted" | "refused" | "unknown";
  /** The API server's error message. Empty if the object is admitted. */
  readonly words: string;
  /** How much quota the object uses. Present only for a pod. */
  readonly needs?: Needs;
}

interface Raw {
  readonly set: Promise<Observed<KubeObject | undefined>>;
  readonly nodes: Promise<Observed<readonly KubeObject[]>>;
  readonly pods: Promise<Observed<readonly PodView[]>>;
}

/**
 * The timeout for the dry runs, as a multiple of the normal read timeout. Webhooks may be slow, and the
 * permission checks are sent first.
 */
export const ADMISSION_TIMEOUT_FACTOR = 4;

/**
 * Sends the manifests that the steps will create as dry runs. They go through all admission controllers, but
 * nothing is stored.
 */
export async function readAdmission(reader: Reader, raw: Raw): Promise<Observed<readonly AdmissionView[]>> {
  const [set, nodes, pods] = await Promise.all([raw.set, raw.nodes, raw.pods]);
  if (!set.known) return notKnown(`the StatefulSet is not known (${set.why})`);
  if (!nodes.known) return notKnown(`the nodes are not known (${nodes.why})`);
  if (set.value === undefined) return notKnown("the StatefulSet was not found");
  const statefulSet = set.value as V1StatefulSet;
  const nodeOf = (ordinal: number) => {
    const node = valueOr(pods, []).find((pod) => pod.ordinal === ordinal)?.node;
    return node === "" ? undefined : node;
  };
  return reader.read(
    "the dry runs of pods and Jobs",
    async (kube) => {
      const [own, config, resources] = await Promise.all([
        withImageUser(kube, statefulSet),
        withJobResources(kube, reader.config, statefulSet),
        probeResources(kube, reader.config, statefulSet),
      ]);
      const planned = [
        ...plannedProbes(own, nodes.value as readonly V1Node[], config, resources),
        ...plannedJobs(own, config, nodeOf(0)),
        ...plannedVolumeJobs(own, config, nodeOf),
        { use: "follower" as const, manifest: podOfSet(statefulSet, 1) },
      ];
      const [pause, copy, ...made] = await Promise.all([
        pauseDryRun(kube, reader.config),
        copyDryRun(kube, config, statefulSet),
        ...planned.map((one) => admission(kube, reader.config.namespace, one)),
      ]);
      return [...made, pause, copy].filter((one) => one !== undefined);
    },
    ADMISSION_TIMEOUT_FACTOR * reader.timeoutMs,
  );
}

async function admission(
  kube: KubeReader,
  namespace: string,
  planned: PlannedObject,
): Promise<AdmissionView> {
  const { use, manifest } = planned;
  const { what, answer, words, stored } = await dryRun(kube, namespace, { object: manifest as KubeObject });
  const needs = manifest.kind === "Pod" ? { needs: podNeeds(stored ?? manifest) } : {};
  // "exists" counts as admitted: it only means that a killed run has left an object with that name.
  return { use, what, answer: answer === "exists" ? "admitted" : answer, words, ...needs };
}

async function copyDryRun(
  kube: KubeReader,
  config: MigrationConfig,
  set: V1StatefulSet,
): Promise<AdmissionView | undefined> {
  if (!migrationMethod(config).copiesEntries) return undefined;
  const words = await copyInPodObstacle(kube, config, set, carryJob(config, {}));
  return words === undefined ? undefined : { use: "copy", what: COPY_CONTAINER, answer: "refused", words };
}

/**
 * Sends the patch of step pause to the release as a dry run. A webhook may reject the patch, or replace
 * its values (F54).
 */
async function pauseDryRun(kube: KubeReader, config: MigrationConfig): Promise<AdmissionView | undefined> {
  const write = deliveryOf(config).pauseWrite?.(config);
  if (write === undefined) return undefined;
  const tried = await dryRun(kube, config.namespace, write);
  if (tried.status === 404) return undefined;
  const leftOn = tried.stored && write.faultOf(tried.stored);
  const answer = leftOn !== undefined ? "refused" : tried.answer === "exists" ? "admitted" : tried.answer;
  return { use: "pause", what: tried.what, answer, words: leftOn ?? tried.words };
}
