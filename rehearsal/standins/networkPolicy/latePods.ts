import type { V1Namespace, V1Pod } from "@kubernetes/client-node";
import type { Followed } from "./runFollower.ts";

/** The annotation of a namespace that says how many seconds late the policies apply to its new pods. */
export const DELAY_ANNOTATION = "openbao-raft-migration/policy-delay-seconds";

/**
 * Imitates kube-router, which k3s embeds. It writes a pod's rules only after the pod's status has an address
 * (pkg/controllers/netpol, isNetPolActionable). Until then, the pod is neither isolated nor anybody's allowed peer.
 */
export class LatePods implements Followed {
  readonly synced = true;
  private readonly isDue = new Map<string, boolean>();
  private onChange: (() => void) | undefined;

  run(onChange: () => void): Promise<void> {
    this.onChange = onChange;
    return Promise.resolve();
  }

  stop(): void {
    this.onChange = undefined;
  }

  /** Returns the pods whose delay has passed, and starts the delay of those that have just got an address. */
  filterDue(pods: readonly V1Pod[], namespaces: readonly V1Namespace[]): V1Pod[] {
    const delays = new Map(
      namespaces.map(({ metadata }) => [metadata?.name, Number(metadata?.annotations?.[DELAY_ANNOTATION])]),
    );
    return pods.filter(({ metadata, status }) => {
      const seconds = delays.get(metadata?.namespace);
      if (!seconds) return true;
      const uid = metadata?.uid ?? "";
      if (status?.podIP !== undefined && !this.isDue.has(uid)) {
        this.isDue.set(uid, false);
        setTimeout(() => {
          this.isDue.set(uid, true);
          this.onChange?.();
        }, seconds * 1000);
      }
      return this.isDue.get(uid) === true;
    });
  }
}
