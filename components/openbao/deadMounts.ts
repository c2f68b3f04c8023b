// Detects mounts whose plugin is missing. The server still starts and lists such a mount, so only a request
// to the mount reveals the problem.
import { encodePath, type OpenBao } from "./openBaoClient";
import type { Mount } from "./passiveEngines";
import type { Credential } from "./keys/concealed";

/** Returns the given mounts that the server cannot route a request to. */
export async function deadMounts(
  bao: OpenBao,
  token: Credential,
  mounts: readonly Mount[],
): Promise<Mount[]> {
  const dead: Mount[] = [];
  for (const mount of mounts) {
    // Probe with a help request: every token may send one, and every plugin answers it without reading its
    // data or calling other systems.
    const path = `/v1/${encodePath(mount.path)}?help=1`;
    if ((await bao.request("GET", path, { token })).status !== 200) dead.push(mount);
  }
  return dead;
}
