// Reads whether OpenEBS lets a second pod mount a volume. Its drivers for ZFS and LVM refuse that even on the same
// node, unless their own object for the volume has spec.shared: "yes". They read that field at every mount, whereas
// the StorageClass only gives it its first value.
import { textAt } from "../../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../../cluster/kubeClient.ts";

const DRIVERS = new Map([
  ["zfs.csi.openebs.io", { group: "zfs.openebs.io", version: "v1", plural: "zfsvolumes" }],
  ["local.csi.openebs.io", { group: "local.openebs.io", version: "v1alpha1", plural: "lvmvolumes" }],
]);

/** The ZFSVolume or LVMVolume behind a PersistentVolume. */
export interface OpenEbsVolume {
  /** The resource type, as kubectl takes it. */
  readonly resource: string;
  readonly name: string;
  /** Absent if the object could not be read. The published Roles do not allow that. */
  readonly object?: { readonly namespace: string; readonly isShared: boolean };
}

/** Returns undefined, without a request, for a PersistentVolume of any other driver. */
export async function readOpenEbsVolume(
  kube: KubeReader,
  volume: unknown,
): Promise<OpenEbsVolume | undefined> {
  const driver = DRIVERS.get(textAt(volume, "spec", "csi", "driver") ?? "");
  if (driver === undefined) return undefined;
  const { group, version, plural } = driver;
  const name = (textAt(volume, "spec", "csi", "volumeHandle") ?? "").toLowerCase();
  const [found] = await kube
    .list(`/apis/${group}/${version}/${plural}`, { fieldSelector: `metadata.name=${name}` })
    .catch((error: unknown) => {
      if (error instanceof KubeError && [403, 404].includes(error.status)) return [];
      throw error;
    });
  const object = found && {
    namespace: textAt(found, "metadata", "namespace") ?? "",
    isShared: textAt(found, "spec", "shared") === "yes",
  };
  return { resource: `${plural}.${group}`, name, ...(object && { object }) };
}
