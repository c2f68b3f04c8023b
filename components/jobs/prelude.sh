# shellcheck shell=sh
# Every Job's script sources this file first. It defines the pod's folders, how a script reports its result,
# how it syncs files, and checks that several scripts share.
#   $DATA  The root of the data volume.
#   $KEEP  The folder on that volume for marker files, which record how far a script got. Each script's header lists its markers.
#   $WORK  The pod's work folder, which is lost when the pod ends.
#
# What depends on the kind of the old store is in the scripts below sources/. Each kind has scripts of the same names, and a Job
# gets those of the user's store. store.sh is the first of them.
#
# The scripts follow one rule, so that a power failure is no worse than a kill: data is synced before the
# marker that declares it complete gets its name, and the folder is synced after the rename.
#
# Each script names its own exit codes, and the step that runs the script maps the numbers to messages. Codes
# 20 to 29 mean that the script refused to continue, and higher codes mean that it failed.
umask 077
DATA=${MIGRATION_DATA_FOLDER:-/openbao/data}
KEEP=$DATA/.openbao-raft-migration
# shellcheck disable=SC2034 # The scripts that source this file use it.
WORK=${WORK_FOLDER:-/scratch}
# shellcheck disable=SC2034 # The scripts that source this file use them.
EXIT_OK=0 EXIT_TERMINATED=143 UUID_GLOB='????????-????-????-????-????????????'

# shellcheck source=/dev/null # bashTools.sh is checked separately, as bash.
[ -z "${BASH_VERSION:-}" ] || . /job/bashTools.sh
# shellcheck source=store.sh
. /job/store.sh

# Ends the script with exit code $1 and JSON result $2. The result goes to the pod's termination message, and
# also to the log, where the program sees it sooner.
finish() {
  before_finish
  printf '%s' "$2" > /dev/termination-log
  echo "@result $1 $2"
  exit "$1"
}

# Prints $1 as plain text for a JSON string. Control characters, double quotes and backslashes become "?".
as_json_text() {
  printf '%s' "$1" | tr '\000-\037\177"\134' '?'
}

# A script that has to clean up before it ends redefines this function.
before_finish() { :; }

# Ends the script with exit code $1 unless all tools in the remaining arguments exist. In a pipeline, a
# missing tool would look like an empty folder.
require_tools() {
  refusal=$1
  shift
  for tool in "$@"; do
    command -v "$tool" > /dev/null || finish "$refusal" "{\"problem\":\"missing-tool\",\"tool\":\"$tool\"}"
  done
}

# Ends the script with exit code $1 if it cannot enter the volume or the folder of the old store, which would
# otherwise look empty. The test really enters each folder, because the shell's own tests assume that root may do
# everything, which is false for root without capabilities.
require_access() {
  for folder in "$DATA" "${FENCE%/*}"; do
    [ ! -e "$folder" ] || (cd "$folder") 2> /dev/null ||
      finish "$1" "{\"problem\":\"closed-folder\",\"folder\":\"$(as_json_text "$folder")\",\"owner\":$(stat -c %u "$folder"),\"readBy\":$(id -u)}"
  done
}

# Ends the script with exit code $1 if a server has vault.db open, and so has it locked. The check is skipped
# in an image without flock (Alpine's image has it). The file is opened for writing, because NFS does not lock
# a file that is only open for reading.
require_no_server() {
  if command -v flock > /dev/null && [ -w "$DATA/vault.db" ]; then
    (flock -n 9) 9<> "$DATA/vault.db" || finish "$1" '{"problem":"server-runs"}'
  fi
}

# Moves an uninitialised Raft store from the root of the volume to a new folder $KEEP/empty-raft-*, unless a
# server has it open. A server that was started with the Helm values for Raft by mistake leaves such a store.
# vault.db is moved last, because the next run recognises the store by that file.
move_empty_raft_store() {
  # An uninitialised database has 16 MiB, contains the bucket name "config", and has no key below core/.
  [ -f "$DATA/vault.db" ] && [ "$(stat -c %s "$DATA/vault.db")" -lt 20000000 ] || return 0
  case $(cat "$DATA/vault.db" "$DATA/raft/raft.db" 2> /dev/null | tr -cd 'a-z/') in
    *core/*) return 0 ;;
    *config*) ;;
    *) return 0 ;;
  esac
  if command -v flock > /dev/null; then (flock -n 9) 9<> "$DATA/vault.db" || return 0; fi
  aside=$KEEP/empty-raft-$(date +%s)
  mkdir -p "$aside"
  for name in raft node-id; do [ ! -e "$DATA/$name" ] || mv "$DATA/$name" "$aside/"; done
  flush "$aside" "$DATA"
  mv "$DATA/vault.db" "$aside/"
  flush "$aside" "$DATA"
}

# Succeeds if the top-level name $1 belongs to Raft, to this program or to the file system.
is_reserved_name() {
  case $1 in vault.db | raft | node-id | "${KEEP##*/}" | lost+found | .snapshot | .snapshots | .zfs) return 0 ;; esac
  return 1
}

# Calls the function $2 with the path of each file, folder and link in folder $1, including the hidden ones.
for_each_child() {
  for each_child in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    { [ ! -e "$each_child" ] && [ ! -L "$each_child" ]; } || "$2" "$each_child" || return
  done
}

# Prints the output of sha256sum, from the given files or standard input, with unescaped paths. GNU sha256sum
# escapes backslashes and carriage returns in a path, and begins that line with a backslash. BusyBox does
# neither.
unescape() {
  sed '/^\\/ { s/^\\//; s/\\\\/\n/g; s/\\r/\r/g; s/\n/\\/g; }' "$@"
}

# Prints the paths that the given manifests list, without their SHA-256.
manifest_paths() {
  unescape "$@" | cut -c67-
}

# Syncs only the given files and folders. A full sync could prolong the outage, because the volume may share
# its disk with pods that have gigabytes to write.
flush() {
  sync_error=$(sync "$@" 2>&1) && return 0
  # Fail after a disk error, because a sync without arguments reports no errors and would hide it. Fall back
  # to that full sync after any other error: a file may have gone meanwhile, or this sync may not take
  # arguments.
  case $sync_error in *'Input/output error'* | *'I/O error'* | *'No space left'* | *'uota exceeded'*) return 1 ;; esac
  sync
}

# Syncs the whole file system of the data volume. For many files this is faster than one sync for each.
flush_volume() {
  flush -f "$DATA"
}

# Prints the free KiB of the file system that contains folder $1.
free_kib() {
  df -Pk "$1" | awk 'NR == 2 { print $4 }'
}

# Prints the free inodes of the data volume, or nothing if its file system does not count them, as btrfs,
# CephFS and some NFS servers do not.
free_inodes() {
  df -Pi "$DATA" 2> /dev/null | awk 'NR == 2 && $2 + 0 > 0 && $4 ~ /^[0-9]+$/ && length($4) < 16 { print $4 }'
}

# The inodes that stay free in any case, for the server's writes, the Raft store and the marker files.
SPARE_INODES=256

# Ends the script with exit code $1 unless the data volume has $2 KiB free, and inodes for $3 files and folders
# with a margin.
require_room() {
  lacking=
  free=$(free_kib "$DATA")
  [ "$free" -ge "$2" ] || lacking=",\"freeKiB\":$free,\"neededKiB\":$2"
  inodes=$(free_inodes)
  needed_inodes=$(($3 + $3 / 10 + SPARE_INODES))
  [ -z "$inodes" ] || [ "$inodes" -ge "$needed_inodes" ] || lacking="$lacking,\"freeInodes\":$inodes,\"neededInodes\":$needed_inodes"
  [ -z "$lacking" ] || finish "$1" "{\"problem\":\"no-space\"$lacking}"
}

# Removes an unfinished backup copy. A copy that has its manifest is complete, and may be the only one.
remove_partial_backup() {
  [ -s "$KEEP/backup.partial.manifest" ] || rm -rf "$KEEP"/backup.partial* 2> /dev/null
}

remove_trial_copy() {
  rm -rf "$KEEP/trial" "$KEEP/tables.partial" 2> /dev/null
}

# Removes what fileCopy.sh and trial.sh leave on the volume if they are killed.
remove_partial_copies() {
  remove_partial_backup && remove_trial_copy
}
