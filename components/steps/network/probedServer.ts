// Decides whether the probe pods may connect to the running server. A listener that denies one of them would close.
import type { V1Pod } from "@kubernetes/client-node";
import { creationTime } from "../../cluster/readWorkload.ts";
import {
  admitPeers,
  admittedPeers,
  deniesPeer,
  describeDenial,
  POD_RANGE,
} from "../../openbao/config/proxyProtocol.ts";
import { apiListener, tcpListeners } from "../../openbao/config/serverConfig.ts";
import type { PodConfig } from "../../openbao/podListeners.ts";
import { Refused } from "../../run/step.ts";
import { configChangedAt } from "../../server/outdatedPods.ts";

/**
 * Returns true if the running server is known to admit every peer. A list of peers is never relied on, because the
 * network may rewrite a probe's source address. If the ConfigMap is newer than the pod, the pod's listeners are not known.
 */
export function admitsEveryPeer({ pod, configMap, isComplete, view }: PodConfig): boolean {
  const hasNoList = view((config) => tcpListeners(config).every((one) => admittedPeers(one) === undefined));
  return isComplete && hasNoList === true && creationTime(pod) >= configChangedAt(configMap);
}

/**
 * Compares the listener's peers with the addresses of the probe pods, which stand for the followers on their nodes.
 * @throws Refused if a follower's request to join would close the leader's listener
 */
export function requireFollowersAdmitted(
  { pod, view }: PodConfig,
  probes: readonly (V1Pod | undefined)[],
): void {
  const admitted = view((config) => admittedPeers(apiListener(config)));
  const isOnHost = pod?.spec?.hostNetwork === true;
  const denied = probes
    .flatMap((probe) => (isOnHost ? probe?.status?.hostIP : probe?.status?.podIP) ?? [])
    .filter((address) => deniesPeer(admitted, address, pod?.status));
  if (denied.length === 0) return;
  throw new Refused(
    `${describeDenial(`addresses that a follower can get, such as ${denied.join(", ")}`)}. No probe has connected to the server`,
    "I31",
    [
      admitPeers(isOnHost ? "the address range of the nodes" : POD_RANGE),
      "Apply the Helm values. If the server is on Raft already, restart and unseal it, too.",
    ],
  );
}
