// Finds the initialised stores on a server's volume, with one fixed script in the server's container. The script writes
// nothing, and prints only the names of folders. The Roles do not allow it, so the diagnosis also works without it.
import { posix } from "node:path";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import { runInContainer, type ContainerName } from "../cluster/podCommand.ts";

/** The user creates this file in the folder of a file storage that a PebbleDB store has replaced. The search then ignores that storage. */
const OUTDATED_MARK = ".outdated";

/**
 * Prints records of three fields that end in NUL: a fact, a folder, and for a comparison a second folder. It searches three
 * levels of folders below $1, without the hidden ones, in which this program and file systems keep their copies.
 *
 * A mount gets a random UUID, which is part of the names of its entries, and those names are not encrypted. So a
 * database is a copy of a file storage exactly if it contains one of that storage's UUIDs. Only the end of a UUID is
 * searched for, because PebbleDB leaves out the beginning that a name shares with the previous one. BusyBox's grep
 * ends a line at a NUL byte, so binary data is removed first.
 *
 * Two things keep the time at which a copy was made: Raft's folder, and PebbleDB's first manifest. PebbleDB deletes that when it
 * is opened again, and its oldest file then only shows a time at which the copy already existed. The copy itself changes the
 * folder core, in which it holds its lock. If every entry in that folder is newer, too, the files are a later backup, and
 * their times say nothing.
 */
export const FIND_STORES = String.raw`
export LC_ALL=C
for tool in cat grep ls tail tr; do command -v "$tool" > /dev/null || exit; done
cd "$1" || exit
say() { printf '%s\0%s\0%s\0' "$1" "$2" "$3"; }
has_files() { [ -f "$1/core/_keyring" ] && [ ! -e "$1/${OUTDATED_MARK}" ]; }
walk() {
  "$1" "$2"
  [ "$3" -gt 0 ] || return 0
  for child in "$2"/*; do
    case $child in */auth | */core | */logical | */namespaces | */sys | */workflows | */lost+found) continue ;; esac
    [ ! -d "$child" ] || [ -L "$child" ] || walk "$1" "$child" $(($3 - 1))
  done
}
contains() {
  if [ "$type" = raft ]; then cat "$db/vault.db"; else cat "$db"/[0-9]*.log "$db"/[0-9]*.sst; fi 2> /dev/null |
    tr -cd 'a-z0-9/\n' | grep -qF "$@"
}
date_files() {
  if [ "$type" = raft ]; then first=$db/raft; else first=$db/MANIFEST-000001; fi
  oldest=$first
  [ -e "$first" ] || for one in "$file" "$db"/MANIFEST-* "$db"/[0-9]*.sst; do
    [ ! -e "$one" ] || { [ -e "$oldest" ] && [ ! "$one" -ot "$oldest" ]; } || oldest=$one
  done
  set --
  for part in auth core logical namespaces sys workflows; do [ ! -d "$old/$part" ] || set -- "$@" "$old/$part"; done
  later=$(find "$@" -newer "$oldest" ! -name core ! -name _migration 2> /dev/null) || first=
  if [ -z "$later" ]; then
    [ ! -e "$first" ] || say unchanged "$db" "$old"
  elif [ -n "$(find "$old/core" -type f ! -newer "$oldest" 2> /dev/null)" ]; then say newer "$db" "$old"; fi
}
compare() {
  has_files "$1" || return 0
  old=$1
  set --
  for mount in "$old"/logical/????????-????-????-????-????????????; do
    [ ! -d "$mount" ] || [ $# -ge 80 ] || set -- "$@" -e "$(printf %s "$mount" | tail -c 12)"
  done
  [ $# -gt 0 ] || return 0
  if contains "$@"; then say copy "$db" "$old"; date_files; else say unrelated "$db" "$old"; fi
}
examine() {
  [ -r "$1" ] && [ -x "$1" ] && { [ ! -d "$1/core" ] || [ -x "$1/core" ]; } || say closed "$1"
  ! has_files "$1" || say file "$1"
  [ ! -s "$1/core/_migration" ] || [ -e "$1/.openbao-raft-migration/lock" ] || say locked "$1"
  db=$1
  for type in raft pebbledb; do
    if [ "$type" = raft ]; then file=$db/vault.db; else file=$db/CURRENT; fi
    [ -f "$file" ] || continue
    [ -r "$file" ] || say closed "$db"
    if [ "$type" = pebbledb ] && ls "$db"/[0-9]*.sst > /dev/null 2>&1 || contains -e core/keyring; then
      say "$type" "$db"
      [ "$type" = raft ] || [ ! -f "$db/MANIFEST-000001" ] || [ ! -f "$db/OPTIONS-000003" ] || say unopened "$db"
      walk compare . 3
    fi
  done
}
walk examine . 3
say end
`;

/** An initialised store that was seen on the volume. */
export interface SeenStore {
  readonly type: "file" | "pebbledb" | "raft";
  /** The folder, as the server's container sees it. */
  readonly path: string;
  /** True for a file storage with the lock that `bao operator migrate` holds until its copy is complete. This program's fence file does not count. */
  readonly isLocked: boolean;
  /** True for a PebbleDB store that only the process which created it has opened. */
  readonly isUnopened: boolean;
  /** The folders of the file storages of which this database is a copy. */
  readonly copyOf: readonly string[];
  /** Those of them that were written to after the copy. */
  readonly newerFiles: readonly string[];
  /** Those of them that are known not to have been written to since. */
  readonly unchangedFiles: readonly string[];
  /** The folders of the file storages with which this database shares no mount. */
  readonly unrelatedTo: readonly string[];
}

/** Returns the output of FIND_STORES for the volume that the container mounts at `root`. */
export type VolumeSearch = (container: ContainerName, root: string, timeoutMs: number) => Promise<string>;

export function volumeSearch({ config }: KubeReader): VolumeSearch {
  return (container, root, timeoutMs) =>
    runInContainer(config, container, ["sh", "-c", FIND_STORES, "sh", root], timeoutMs);
}

/** @throws KubeError if the search was not complete, because a store that it has missed must not count as absent */
export function parseStores(output: string, root: string): SeenStore[] {
  const records = [...output.matchAll(/([^\0]*)\0([^\0]*)\0([^\0]*)\0/g)].map(
    ([, fact = "", folder = "", other = ""]) => ({
      fact,
      path: posix.resolve(root, folder),
      other: posix.resolve(root, other),
    }),
  );
  if (records.at(-1)?.fact !== "end")
    throw new KubeError(`the server's container could not search ${root}`, 0, "NoAnswer");
  const stores = records.flatMap(({ fact: type, path }): SeenStore[] => {
    if (type !== "file" && type !== "pebbledb" && type !== "raft") return [];
    const about = (fact: string) => records.filter((one) => one.fact === fact && one.path === path);
    // A file storage and a database can share a folder.
    const compared = (fact: string): string[] =>
      type === "file" ? [] : about(fact).map(({ other }) => other);
    return [
      {
        type,
        path,
        isLocked: type === "file" && about("locked").length > 0,
        isUnopened: type === "pebbledb" && about("unopened").length > 0,
        copyOf: compared("copy"),
        newerFiles: compared("newer"),
        unchangedFiles: compared("unchanged"),
        unrelatedTo: compared("unrelated"),
      },
    ];
  });
  const closed = records.find(({ fact }) => fact === "closed");
  if (closed !== undefined && stores.length === 0)
    throw new KubeError(`the server's user may not read ${closed.path}`, 0, "NoAnswer");
  return stores;
}
