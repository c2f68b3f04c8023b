// The files that an administrator has left on the source server's data volume, beside the store. The scripts
// run in the server's pod, and use only programs that the UBI image has too, so neither find nor tar.
import { gzipSync } from "node:zlib";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { tarBytes } from "../cluster/tar.ts";
import type { SourceNames } from "../objects/names.ts";
import { mountedFolders, runScript, type Shell, shellInPod } from "./podShell.ts";

const LOGS = "old-logs";
const ARCHIVE = "logs-2023.tar.gz";
const STORE_COPY = "before-upgrade";
/** The names of the user's files and folders at the root of the data volume. */
export const USER_NAMES: readonly string[] = [LOGS, ARCHIVE, STORE_COPY];

/** File storage names its own files "_NAME", so the last of these looks like a storage entry. */
const LOG_FILES = ["server.log", "2024/server.log.1", "audit (copy).log", ".position", "_rotated.log"];

/** The SHA-256 of each of the user's files, by its path on the data volume. */
export type UserFiles = ReadonlyMap<string, string>;

/** A data volume, as a shell sees it. */
export interface DataVolume {
  readonly shell: Shell;
  readonly folder: string;
}

/** Copies every folder of the store. The archive comes from standard input. */
const WRITE = `cd "$1"
shift
mkdir .copy
for name in */; do [ "$name" = lost+found/ ] || cp -pR "\${name%/}" .copy; done
mv .copy ${STORE_COPY}
cat > ${ARCHIVE}
for name; do
  mkdir -p "$(dirname "${LOGS}/$name")"
  echo "[INFO]  core: this line was written to $name" > "${LOGS}/$name"
done`;

const HASH = `cd "$1"
shift
visit() {
  for path; do
    if [ -L "$path" ]; then continue
    elif [ -d "$path" ]; then visit "$path"/* "$path"/.[!.]*
    elif [ -f "$path" ]; then sha256sum "$path"
    fi
  done
}
visit "$@"`;

/**
 * Returns the data volume of the first server.
 * @throws Error if its pod has none
 */
export async function firstDataVolume(kube: KubeClient, names: SourceNames): Promise<DataVolume> {
  const { data } = await mountedFolders(kube, names);
  if (data === undefined)
    throw new Error('the source server has no volume named "data"; leave server.dataStorage enabled');
  return { shell: shellInPod(kube, names), folder: data };
}

/** Adds a folder of old logs, an archive, and a copy of the store as it is now. The server must be idle. */
export async function writeUserFiles({ shell, folder }: DataVolume): Promise<void> {
  const log = {
    kind: "text",
    path: "server.log",
    mode: 0o644,
    text: "[INFO]  core: vault is unsealed\n",
  } as const;
  await runScript(shell, WRITE, [folder, ...LOG_FILES], gzipSync(await tarBytes([log])));
}

/** Hashes every regular file that is now at or below one of `USER_NAMES`. */
export async function readUserFiles({ shell, folder }: DataVolume): Promise<UserFiles> {
  const printed = await runScript(shell, HASH, [folder, ...USER_NAMES]);
  return new Map([...printed.matchAll(/^(\S+) {2}(.+)$/gm)].map(([, hash = "", path = ""]) => [path, hash]));
}
