// Detects mounts whose plugin is missing. The server still starts and lists such a mount, so only a request
// to the mount reveals the problem.
import { TaskStack } from "./inventory/taskStack.ts";
import { ReadWindow } from "./inventory/readWindow.ts";
import { askMount, type MountState } from "./mountHelp.ts";
import { encodePath, type OpenBao } from "./openBaoClient.ts";
import type { Mount } from "./passiveEngines.ts";
import type { Credential } from "./keys/concealed.ts";

/** Returns the given mounts for which the server says that their plugin does not run. */
export function deadMounts(bao: OpenBao, token: Credential, mounts: readonly Mount[]): Promise<Mount[]> {
  return mountsIn("dead", bao, token, mounts);
}

/** Returns the given mounts that answer a request. A mount can be neither dead nor working: see MountState. */
export function workingMounts(bao: OpenBao, token: Credential, mounts: readonly Mount[]): Promise<Mount[]> {
  return mountsIn("works", bao, token, mounts);
}

async function mountsIn(
  state: MountState,
  bao: OpenBao,
  token: Credential,
  mounts: readonly Mount[],
): Promise<Mount[]> {
  const found = new Set<Mount>();
  const tasks = new TaskStack();
  for (const mount of mounts)
    tasks.push(async () => {
      const send = (query: string) => bao.request("GET", `/v1/${encodePath(mount.path)}${query}`, { token });
      if ((await askMount(send)) === state) found.add(mount);
    });
  await tasks.drain(new ReadWindow());
  return mounts.filter((mount) => found.has(mount));
}
