import type { KubeClient } from "../../components/cluster/kubeClient";
import { podsPath } from "../../components/cluster/paths";
import type { SourceContent } from "../../rehearsal/source/content";
import { PODS } from "../../rehearsal/objects/names";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces";
import { readSourceRootToken } from "../../rehearsal/source/tokens";
import { verifySource } from "../../rehearsal/source/verifySource";
import { untilReady } from "./podReady";
import { healthOfServers, wholeCluster, type LookAtHealth } from "./fixtures/wholeCluster";
import { openBaoInPod } from "../../rehearsal/cluster/servers";

/** What the servers are restarted with; a test brings its own. */
export interface RestartDeeds {
  readonly look: LookAtHealth;
  /** Deletes the pod, and waits until the new one is Ready. */
  restart(pod: string): Promise<void>;
}

/**
 * Restarts every server `times` times, one after the other, each only while all of them serve. The leader has its turn
 * like the others, and hands over to nobody before it.
 * @returns the pod that leads at the end
 * @throws Error if a server does not serve again in time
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

/** On the throw-away cluster. */
export function restartDeeds(kube: KubeClient): RestartDeeds {
  return {
    look: healthOfServers(kube),
    restart: async (pod) => {
      await kube.remove(`${podsPath(SOURCE_NAMESPACE)}/${pod}`);
      await untilReady(kube, pod, `pod ${pod} to be Ready after its restart`);
    },
  };
}

/** What the server in `pod` lacks of the source's content, in words. The program's own inventory has no part in it. */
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
