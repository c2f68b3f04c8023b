/** By this annotation, whatever its value, a pod asks the descheduler to evict it. */
export const ASKS_FOR_EVICTION = "descheduler.alpha.kubernetes.io/evict";

/** On the pod of every Job: one that is evicted starts over, and the server may be down meanwhile (hazard I41). */
export const NO_EVICTION: Readonly<Record<string, string>> = {
  "karpenter.sh/do-not-disrupt": "true",
  "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
};
