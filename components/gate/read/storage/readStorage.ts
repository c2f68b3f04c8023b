import { bytesOf, at, listAt, nameOf, numberAt, textAt, textsAt } from "../../../cluster/fields.ts";
import {
  nodeTermsOf,
  ordinalOf,
  type ClaimTemplateView,
  type NodeTerm,
} from "../../../cluster/readWorkload.ts";
import type { OpenEbsVolume } from "./readOpenEbs.ts";

export interface ClaimView {
  readonly name: string;
  readonly uid: string;
  /** Name of the claim template: "data" or "audit". */
  readonly template: string;
  readonly ordinal: number;
  readonly phase: string;
  readonly volume: string;
  readonly storageClass: string;
  readonly size: string;
  /** The size of the bound volume, which may exceed the requested `size`. */
  readonly capacity?: string;
  readonly accessModes: readonly string[];
  readonly terminating: boolean;
  /** Set if the claim asks for existing data: a snapshot, another claim, or a volume that it selects by labels. */
  readonly hasSource?: true;
  /** RFC 3339. */
  readonly createdAt?: string;
}

/**
 * Describes a PersistentVolumeClaim that comes from the StatefulSet's claim template "data" or "audit".
 * Returns undefined for any other claim.
 */
export function claimView(object: unknown, release: string): ClaimView | undefined {
  const name = nameOf(object);
  for (const template of ["data", "audit"]) {
    const ordinal = ordinalOf(name, `${template}-${release}`);
    if (ordinal === undefined) continue;
    const createdAt = textAt(object, "metadata", "creationTimestamp");
    const capacity = textAt(object, "status", "capacity", "storage");
    const hasSource = ["dataSource", "dataSourceRef", "selector"].some((key) => at(object, "spec", key));
    return {
      name,
      uid: textAt(object, "metadata", "uid") ?? "",
      template,
      ordinal,
      phase: textAt(object, "status", "phase") ?? "",
      volume: textAt(object, "spec", "volumeName") ?? "",
      storageClass: textAt(object, "spec", "storageClassName") ?? "",
      size: textAt(object, "spec", "resources", "requests", "storage") ?? "",
      accessModes: textsAt(object, "spec", "accessModes"),
      terminating: at(object, "metadata", "deletionTimestamp") !== undefined,
      ...(hasSource && { hasSource }),
      ...(capacity !== undefined && { capacity }),
      ...(createdAt !== undefined && { createdAt }),
    };
  }
  return undefined;
}

export interface VolumeView {
  readonly name: string;
  readonly reclaimPolicy: string;
  readonly isCsi?: true;
  readonly openEbs?: OpenEbsVolume;
}

export function volumeView(object: unknown, openEbs?: OpenEbsVolume): VolumeView {
  return {
    ...(openEbs && { openEbs }),
    ...(textAt(object, "spec", "csi", "driver") !== undefined && { isCsi: true }),
    name: nameOf(object),
    reclaimPolicy: textAt(object, "spec", "persistentVolumeReclaimPolicy") ?? "",
  };
}

/** A PersistentVolume that a PersistentVolumeClaim in the namespace can bind. */
export interface FreeVolume {
  readonly storageClass: string;
  readonly bytes: number;
  readonly accessModes: readonly string[];
  readonly nodeTerms: readonly (readonly NodeTerm[])[];
  /** The name of the PersistentVolumeClaim for which the volume is reserved, if it is reserved. */
  readonly keptFor?: string;
}

export function freeVolumeView(object: unknown, namespace: string): FreeVolume | undefined {
  const spec = at(object, "spec");
  const keptFor = textAt(spec, "claimRef", "name");
  const isOthers = keptFor !== undefined && textAt(spec, "claimRef", "namespace") !== namespace;
  if (textAt(object, "status", "phase") !== "Available" || isOthers || textAt(spec, "volumeMode") === "Block")
    return undefined;
  return {
    storageClass: textAt(spec, "storageClassName") ?? "",
    bytes: bytesOf(textAt(spec, "capacity", "storage") ?? "") ?? 0,
    accessModes: textsAt(spec, "accessModes"),
    nodeTerms: nodeTermsOf(at(spec, "nodeAffinity", "required")),
    ...(keptFor !== undefined && { keptFor }),
  };
}

/**
 * Returns the StorageClass that a new PersistentVolumeClaim from the template gets, or "" if it gets none.
 */
export function classOf({ storageClass }: ClaimTemplateView, classes: readonly StorageClassView[]): string {
  return storageClass ?? classes.find((one) => one.isDefault)?.name ?? "";
}

/**
 * Returns true if volumes for the template's claims must be created by hand, because its StorageClass has no
 * provisioner or does not exist.
 */
export function isMadeByHand(template: ClaimTemplateView, classes: readonly StorageClassView[]): boolean {
  return classes.find(({ name }) => name === classOf(template, classes))?.makesVolumes !== true;
}

export interface StorageClassView {
  readonly makesVolumes: boolean;
  /** True if OpenEBS creates volumes of this class so that several pods can mount them. */
  readonly isShared: boolean;
  readonly name: string;
  readonly isDefault: boolean;
}

export function storageClassView(object: unknown): StorageClassView {
  return {
    name: nameOf(object),
    isDefault:
      textAt(object, "metadata", "annotations", "storageclass.kubernetes.io/is-default-class") === "true",
    isShared: textAt(object, "parameters", "shared") === "yes",
    makesVolumes: !/no-provisioner$/.test(textAt(object, "provisioner") ?? ""),
  };
}

/** The space usage of a PersistentVolumeClaim's volume, as the kubelet measured it. */
export interface VolumeUse {
  readonly claim: string;
  readonly node: string;
  readonly capacityBytes: number;
  readonly availableBytes: number;
  readonly usedBytes: number;
}

/**
 * Extracts the usage of the PersistentVolumeClaims in `namespace` from a kubelet's stats/summary response.
 */
export function volumeUses(summary: unknown, node: string, namespace: string): VolumeUse[] {
  return listAt(summary, "pods")
    .flatMap((pod) => listAt(pod, "volume"))
    .filter((volume) => textAt(volume, "pvcRef", "namespace") === namespace)
    .flatMap((volume) => {
      const claim = textAt(volume, "pvcRef", "name");
      const capacityBytes = numberAt(volume, "capacityBytes");
      const availableBytes = numberAt(volume, "availableBytes");
      if (claim === undefined || capacityBytes === undefined || availableBytes === undefined) return [];
      return [
        {
          claim,
          node,
          capacityBytes,
          availableBytes,
          usedBytes: numberAt(volume, "usedBytes") ?? capacityBytes - availableBytes,
        },
      ];
    });
}
