// A server that lacks the plugin of a mount starts all the same, and lists the mount. Only a request to the mount shows it.
import type { OpenBao } from "./openBaoClient";
import type { Mount } from "./passiveEngines";

/** The mounts among these that the server cannot route a request to. */
export async function deadMounts(bao: OpenBao, token: string, mounts: readonly Mount[]): Promise<Mount[]> {
  const dead: Mount[] = [];
  for (const mount of mounts) {
    // Every token may ask for help, and every plugin answers that without reading its data or calling anything.
    const path = `/v1/${mount.path.split("/").map(encodeURIComponent).join("/")}?help=1`;
    if ((await bao.request("GET", path, { token })).status !== 200) dead.push(mount);
  }
  return dead;
}
