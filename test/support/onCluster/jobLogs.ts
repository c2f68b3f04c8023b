import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { KubeError, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { followPodLog, type FollowedPodLog } from "../../../rehearsal/load/followedPodLog.ts";

const EVERY_MS = 250;
const END_SECONDS = 5;

interface Pod extends KubeObject {
  status?: { phase?: string; containerStatuses?: { state?: { waiting?: object } }[] };
}

/** Copies the logs of all Jobs in a namespace, including Jobs that are removed right after their end. */
export interface JobLogs {
  /**
   * Returns the pods whose logs were copied, and those without any line. @throws the error that broke the
   * copying
   */
  stop(): Promise<Readonly<Record<"copied" | "missed", readonly string[]>>>;
}

/** Follows the log of each pod of a Job from its start, into `folder`, and saves the pod beside it. */
export function followJobLogs(kube: KubeClient, namespace: string, folder: string): JobLogs {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  const followed = new Map<string, FollowedPodLog>();
  const seen = new Set<string>();
  let over = false;
  const follow = async (): Promise<void> => {
    while (!over) {
      for (const pod of await jobPods(kube, pods)) {
        const name = pod.metadata?.name ?? "";
        if (!seen.has(name)) writeFileSync(join(folder, `${name}.json`), JSON.stringify(pod));
        seen.add(name);
        // Otherwise, the finished container's log would be requested four times a second until the run ends.
        if (hasEnded(pod)) followed.get(name)?.containerEnded();
        if (followed.has(name) || !hasStarted(pod)) continue;
        const path = `${pods}/${encodeURIComponent(name)}/log`;
        followed.set(
          name,
          followPodLog(kube, path, join(folder, `${name}.log`), () => false),
        );
      }
      await delay(EVERY_MS);
    }
  };
  const running = follow();
  running.catch(() => undefined);
  return {
    stop: async () => {
      over = true;
      await running;
      const copied: string[] = [];
      for (const [name, log] of followed)
        if ((await log.finish(END_SECONDS)).some(Boolean)) copied.push(name);
      return { copied, missed: [...seen].filter((name) => !copied.includes(name)) };
    },
  };
}

/** Ignores errors of the API server, because some tests make it unavailable on purpose. */
async function jobPods(kube: KubeClient, pods: string): Promise<Pod[]> {
  try {
    return await kube.list<Pod>(pods, { labelSelector: "job-name" });
  } catch (error) {
    if (error instanceof KubeError) return [];
    throw error;
  }
}

function hasEnded({ status }: Pod): boolean {
  return status?.phase === "Succeeded" || status?.phase === "Failed";
}

function hasStarted({ status }: Pod): boolean {
  const first = status?.containerStatuses?.[0];
  return status?.phase !== "Pending" || (first !== undefined && first.state?.waiting === undefined);
}
