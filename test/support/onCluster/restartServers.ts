import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import type { SourceContent } from "../../../rehearsal/source/content.ts";
import { PODS } from "../../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { readSourceRootToken } from "../../../rehearsal/source/tokens.ts";
import { verifySource } from "../../../rehearsal/source/verifySource.ts";
import { untilReady } from "./podReady.ts";
import { healthOfServers, wholeCluster, type LookAtHealth } from "../fixtures/wholeCluster.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";

/** The operations on the servers. A test can replace them. */
export interface RestartDeeds {
  readonly look: LookAtHealth;
  /** Deletes the pod, and waits until the new one is Ready. */
  restart(pod: string): Promise<void>;
}

/**
 * Restarts every server `times` times, one at a time, and only while all of them are available. The leader is
 * restarted like the others, without a step-down.
 * @returns the pod that leads at the end
 * @throws Error if a server does not come back in time
 */
export async function restartServers(
  deeds: RestartDeeds,
  times: number,
  log: (line: string) => void,
): Promise<string> {
  let leader = await wholeCluster(deeds.look, "the move");
  for (let round = 1; round <= times; round++) {
    for (const [ordinal, pod] of PODS.entries()) {
      const role = ordinal === leader ? "leader" : "standby";
      const started = performance.now();
      await deeds.restart(pod);
      leader = await wholeCluster(deeds.look, `restart ${round} of ${pod}`);
      const seconds = ((performance.now() - started) / 1000).toFixed(0);
      log(`restart ${round} of ${pod} (${role}): all servers serve again after ${seconds} s`);
    }
  }
  return PODS[leader]!;
}

/** Returns the real operations, for the throw-away cluster. */
export function restartDeeds(kube: KubeClient): RestartDeeds {
  return {
    look: healthOfServers(kube),
    restart: async (pod) => {
      await kube.remove(`${podsPath(SOURCE_NAMESPACE)}/${pod}`);
      await untilReady(kube, pod, `pod ${pod} to be Ready after its restart`);
    },
  };
}

/**
 * Describes what the server in `pod` lacks of the source's content, without using the program's own
 * inventory.
 */
export async function missingContent(
  kube: KubeClient,
  pod: string,
  content: SourceContent,
): Promise<readonly string[]> {
  const bao = openBaoInPod(kube, { namespace: SOURCE_NAMESPACE, release: "openbao" }, pod);
  try {
    return await verifySource(bao, await readSourceRootToken(kube), content);
  } finally {
    bao.close();
  }
}
