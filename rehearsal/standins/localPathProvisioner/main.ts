/**
 * A stand-in for a CSI driver or the local-path provisioner, which cannot be downloaded on a machine without
 * internet access. For each PersistentVolumeClaim of a StorageClass with the provisioner
 * `rehearsal/local-path`, it creates a folder and a PersistentVolume. It removes both when the volume is
 * released.
 *
 * It must run as root, with KUBECONFIG, REHEARSAL_VOLUMES_DIR and REHEARSAL_READY_FILE set. It creates the
 * ready file once it serves claims, and runs until SIGTERM. The folders of existing volumes are kept when it
 * exits.
 */
import { mkdir } from "node:fs/promises";
import { resolve } from "node:path";
import type { V1PersistentVolume, V1PersistentVolumeClaim, V1StorageClass } from "@kubernetes/client-node";
import { ApiError, ApiServer } from "../networkPolicy/apiServer.ts";
import { FollowedList } from "../networkPolicy/followedList.ts";
import { requiredEnv } from "../networkPolicy/requiredEnv.ts";
import { runFollower } from "../networkPolicy/runFollower.ts";
import { isDiscarded, volumeFor, wantsVolume } from "./volumeFor.ts";
import { makeVolumeFolder, removeVolumeFolder } from "./volumeFolder.ts";

const volumesPath = "/api/v1/persistentvolumes";

async function main(): Promise<void> {
  const volumesDir = resolve(requiredEnv("REHEARSAL_VOLUMES_DIR"));
  const api = new ApiServer(requiredEnv("KUBECONFIG"));
  // Pods running as any user must be able to traverse this folder to reach their own volume.
  await mkdir(volumesDir, { recursive: true, mode: 0o755 });

  const claims = new FollowedList<V1PersistentVolumeClaim>(api, "/api/v1/persistentvolumeclaims");
  const volumes = new FollowedList<V1PersistentVolume>(api, volumesPath);
  const classes = new FollowedList<V1StorageClass>(api, "/apis/storage.k8s.io/v1/storageclasses");

  const provision = async (claim: V1PersistentVolumeClaim): Promise<void> => {
    const className = claim.spec?.storageClassName;
    const storageClass = classes.items().find(({ metadata }) => metadata?.name === className);
    if (!storageClass)
      throw new Error(`StorageClass "${className}" does not exist; create it, or delete the claim`);
    const volume = volumeFor(claim, storageClass, volumesDir);
    if (volumes.items().some(({ metadata }) => metadata?.name === volume.metadata?.name)) return;
    await makeVolumeFolder(volumesDir, volume.spec?.local?.path ?? "", storageClass.parameters?.["memory"]);
    // Status 409 means that an earlier pass created the volume, and its watch event has not arrived yet.
    const created = await api
      .send({ method: "POST", path: volumesPath, body: volume })
      .catch(ignoreStatus(409));
    if (created)
      log(`created ${volume.metadata?.name} for ${claim.metadata?.namespace}/${claim.metadata?.name}`);
  };
  const discard = async ({ metadata, spec }: V1PersistentVolume): Promise<void> => {
    await removeVolumeFolder(volumesDir, spec?.local?.path ?? "");
    const body = { preconditions: { uid: metadata?.uid } };
    await api
      .send({ method: "DELETE", path: `${volumesPath}/${metadata?.name}`, body })
      .catch(ignoreStatus(404));
    log(`removed ${metadata?.name}`);
  };

  await runFollower({
    sources: [claims, volumes, classes],
    readyFile: requiredEnv("REHEARSAL_READY_FILE"),
    reconcile: async () => {
      for (const claim of claims.items().filter(wantsVolume)) await attempt(claim, provision);
      for (const volume of volumes.items().filter(isDiscarded)) await attempt(volume, discard);
      // A PersistentVolumeClaim that cannot be provisioned is logged on every pass, but does not stop the
      // provisioner from becoming ready.
      return true;
    },
  });
}

async function attempt<T extends V1PersistentVolumeClaim | V1PersistentVolume>(
  object: T,
  act: (object: T) => Promise<void>,
): Promise<void> {
  const { namespace, name } = object.metadata ?? {};
  await act(object).catch((error: unknown) => {
    log(
      `${namespace ? `${namespace}/` : ""}${name}: ${error instanceof Error ? error.message : String(error)}`,
    );
  });
}

/** Returns an error handler that ignores API errors with the given HTTP status and rethrows all others. */
function ignoreStatus(status: number): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ApiError) || error.status !== status) throw error;
    return undefined;
  };
}

function log(message: string): void {
  console.error(`${new Date().toISOString()} ${message}`);
}

main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : String(error));
  process.exit(1);
});
