import { fittingNodes, isSelected } from "../../../cluster/nodeFit.ts";
import type { ClaimTemplateView, NodeView, StatefulSetView } from "../../../cluster/readWorkload.ts";
import type { FreeVolume } from "../../read/storage/readStorage.ts";
import { bytesOf } from "../../../cluster/fields.ts";

/** A PersistentVolumeClaim that a follower will need, and for which no provisioner creates a volume. */
export interface WantedClaim {
  readonly name: string;
  readonly ordinal: number;
  readonly template: ClaimTemplateView;
  readonly storageClass: string;
}

/**
 * Returns the followers' PersistentVolumeClaims for which none of the free PersistentVolumes fits. All
 * volumes of one follower must be reachable from the same node. If the servers must run on different nodes,
 * each follower also needs a node of its own.
 * @param taken the nodes on which a server already runs
 */
export function claimsWithoutVolume(
  wanted: readonly WantedClaim[],
  volumes: readonly FreeVolume[],
  set: StatefulSetView,
  nodes: readonly NodeView[],
  taken: readonly string[],
): WantedClaim[] {
  const apart = set.spreadKeys.length > 0;
  // Volumes that are reserved for a PersistentVolumeClaim or tied to a node are assigned first, before
  // volumes that any claim can use.
  const rank = (volume: FreeVolume) =>
    Number(volume.keptFor === undefined) * 2 + Number(volume.nodeTerms.length === 0);
  let free = [...volumes].sort((a, b) => rank(a) - rank(b) || a.bytes - b.bytes);
  let open = fittingNodes(set, nodes).filter(({ name }) => !apart || !taken.includes(name));
  return [...new Set(wanted.map(({ ordinal }) => ordinal))].flatMap((ordinal) => {
    const claims = wanted.filter((one) => one.ordinal === ordinal);
    // If no node is left, match the volumes without a node. Check nodes-for-replicas reports the lack of
    // nodes.
    const tries = (open.length > 0 ? open : [undefined]).map((node) => ({
      node,
      bound: bind(claims, free, node),
    }));
    const { node, bound } = tries.reduce((best, one) => (one.bound.size > best.bound.size ? one : best));
    free = free.filter((volume) => ![...bound.values()].includes(volume));
    if (apart && bound.size > 0) open = open.filter((one) => one !== node);
    return claims.filter((claim) => !bound.has(claim));
  });
}

function bind(
  claims: readonly WantedClaim[],
  free: readonly FreeVolume[],
  node: NodeView | undefined,
): Map<WantedClaim, FreeVolume> {
  const bound = new Map<WantedClaim, FreeVolume>();
  const near = free.filter((volume) => node === undefined || isSelected(volume.nodeTerms, node));
  for (const claim of claims) {
    const volume = near.find((one) => fits(one, claim) && ![...bound.values()].includes(one));
    if (volume !== undefined) bound.set(claim, volume);
  }
  return bound;
}

function fits(volume: FreeVolume, { name, template, storageClass }: WantedClaim): boolean {
  return (
    (volume.keptFor ?? name) === name &&
    volume.storageClass === storageClass &&
    volume.bytes >= (bytesOf(template.size) ?? 0) &&
    template.accessModes.every((mode) => volume.accessModes.includes(mode))
  );
}
