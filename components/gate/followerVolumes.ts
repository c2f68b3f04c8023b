import { fittingNodes, isSelected } from "../cluster/nodeFit";
import type { ClaimTemplateView, NodeView, StatefulSetView } from "../cluster/readWorkload";
import { bytesOf, type FreeVolume } from "./read/readStorage";

/** A claim that a follower will make, and for which nothing makes a volume. */
export interface WantedClaim {
  readonly name: string;
  readonly ordinal: number;
  readonly template: ClaimTemplateView;
  readonly storageClass: string;
}

/**
 * The claims that would get no volume. All volumes of one follower must be within reach of one node, and where the servers
 * keep apart, each follower needs a node of its own.
 * @param taken nodes on which a server runs
 */
export function claimsWithoutVolume(
  wanted: readonly WantedClaim[],
  volumes: readonly FreeVolume[],
  set: StatefulSetView,
  nodes: readonly NodeView[],
  taken: readonly string[],
): WantedClaim[] {
  const apart = set.spreadKeys.length > 0;
  // A volume that is kept for one claim, or tied to a node, is used before one that anybody can use.
  const rank = (volume: FreeVolume) =>
    Number(volume.keptFor === undefined) * 2 + Number(volume.nodeTerms.length === 0);
  let free = [...volumes].sort((a, b) => rank(a) - rank(b) || a.bytes - b.bytes);
  let open = fittingNodes(set, nodes).filter(({ name }) => !apart || !taken.includes(name));
  return [...new Set(wanted.map(({ ordinal }) => ordinal))].flatMap((ordinal) => {
    const claims = wanted.filter((one) => one.ordinal === ordinal);
    // Where no node is left, check nodes-for-replicas says so.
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
