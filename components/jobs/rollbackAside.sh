#!/bin/sh
# Rolls one server's volume back to the old storage by moving Raft's files aside. No server may be running on the volume.
#   /job/aside   The NAME of the folder $KEEP/rolled-back/NAME, which receives the files.
#   /job/role    "first" for openbao-0, or "follower". On a follower's volume, only step 4 has anything to do.
#
# putBack.sh has steps 1 to 3 for each kind of old store.
# 1. Compare the old store with the manifest that carry.sh wrote. Refuse if both stores have new writes.
# 2. With KEEP_WRITES, build a new store from Raft if a server has used the Raft store. Otherwise the old store will be used,
#    so refuse if it is damaged.
# 3. If there is a new store, exchange it with the old one. Once the marker `returning` exists, every run skips steps 1
#    and 2 and completes this exchange, with or without KEEP_WRITES.
# 4. Remove the guard, the fence file and any unfinished copy. Rename Raft's files and the markers of the
#    migration into the folder NAME.
#
# Marker files in $KEEP: it reads and then moves aside promoting and carried* (promote.sh), returning and replaced-store
# (putBack.sh), newest-log (store.sh of PebbleDB), and fresh and setting-aside (setOldRaftAside.sh). It removes guard, lock,
# incoming/, outgoing/, outgoing.folders, outgoing.deleted and file-tables/. It never prints the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut df find grep head id ln mkdir mv rm rmdir sed sha256sum sort stat sync tail tr wc xargs

ASIDE=$KEEP/rolled-back/$(cat /job/aside)
ROLE=$(cat /job/role)
# shellcheck source=guardFiles.sh
. /job/guardFiles.sh
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=extract.sh
. /job/extract.sh
# shellcheck source=promote.sh
. /job/promote.sh
# shellcheck source=putBack.sh
. /job/putBack.sh

EXIT_SERVER_RUNNING=20
EXIT_COPY_FAILED=23
EXIT_FOLDER_NOT_ACCESSIBLE=25
EXIT_BOTH_STORES_USED=27

require_access "$EXIT_FOLDER_NOT_ACCESSIBLE"
remove_partial_copies || true

moved=0
# Moves the path $1 into $ASIDE, if it exists. This is a rename within the volume, so after a crash the file
# is in one place or the other.
move_aside() {
  [ -e "$1" ] || return 0
  # Never overwrite: a server that started after an interrupted run has created files of the same names, and
  # the files that were moved first contain the data.
  to=$ASIDE
  while [ -e "$to/$(basename "$1")" ]; do to=$to/later; done
  mkdir -p "$to"
  mv "$1" "$to/"
  moved=$((moved + 1))
}

# Ends the script if Raft has new writes. The caller has found that the old store has some. Raft has none if vault.db is still
# the guard, or is exactly as carry.sh left it. If vault.db is gone or already moved aside, an earlier run has passed this check.
refuse_if_raft_is_used() {
  [ ! -e "$DATA/vault.db" ] || [ -e "$ASIDE/vault.db" ] || has_guard || ! is_raft_store_used ||
    finish "$EXIT_BOTH_STORES_USED" '{"problem":"both-have-been-live"}'
}

# Extracts the Raft store of the only voter into $FILES.
extract_installed_store() {
  require_no_server "$EXIT_SERVER_RUNNING"
  copy_stopped_raft_store "$EXIT_COPY_FAILED"
  extract_raft_store
}

# Succeeds if clients may have written any of the entries in $FILES on Raft.
has_raft_writes() {
  # A server changes vault.db at every start, even if it stays sealed. It writes core/leader and core/raft
  # after it is unsealed and before it accepts requests. So without both, there is no write to keep.
  [ -d "$FILES/core/leader" ] || [ -d "$FILES/core/raft" ] || return 1
  # The folder core/raft does not prove that a server was unsealed, because carry.sh may have written it. If Raft's entries are
  # still exactly those that carry.sh copied, clients have written nothing that must be kept.
  grep -q "\"copied\":$copied," "$KEEP/carried" 2> /dev/null || return 0
  write_manifest "$FILES" "$WORK/files.manifest" || return 0
  [ "$(sha256sum < "$WORK/files.manifest")" != "$(cat "$KEEP/carried.raft" 2> /dev/null)" ]
}

digest=none
facts=
stray=
if [ "$ROLE" = first ] && [ ! -f "$KEEP/returning" ] && [ ! -f "$ASIDE/returning" ]; then
  examine_stores
fi

if [ -f "$KEEP/returning" ]; then
  for name in vault.db raft node-id; do move_aside "$DATA/$name"; done
  exchange
  move_aside "$KEEP/returning"
fi

# Remove the two files with which this program blocks a start on the wrong store (the guard and the fence
# file), and its unfinished copies, which may have filled the volume (hazard F33).
if cmp -s "$KEEP/guard" "$DATA/vault.db"; then rm -f "$DATA/vault.db"; fi
if cmp -s "$KEEP/lock" "$FENCE"; then rm -f "$FENCE"; fi
rm -rf "$KEEP/incoming" "$KEEP/guard" "$KEEP/lock" "$KEEP/outgoing" "$KEEP/outgoing.folders" "$KEEP/outgoing.deleted" "$KEEP/file-tables"
mkdir -p "$ASIDE" || finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
move_aside "$DATA/vault.db"
move_aside "$DATA/raft"
move_aside "$DATA/node-id"
if [ "$ROLE" = first ]; then
  # A server does not start on a file storage that has the lock of a killed `bao operator migrate`.
  move_aside "$FENCE"
  # The marker files of step set-aside, which prepares the volume for an empty Raft store, are moved, too.
  # Otherwise a later run of that step would assume that its work is already done.
  for name in promoting carried.partial carried carried.sum carried.manifest carried.raft newest-log replaced-store fresh setting-aside $stray; do move_aside "$KEEP/$name"; done
fi
flush "$DATA" "$ASIDE" "$KEEP/rolled-back" "$KEEP"
[ "$ROLE" != first ] || flush "${FENCE%/*}"
kept=
[ ! -f "$ASIDE/returning" ] || read -r kept < "$ASIDE/returning"
[ "$kept" != rebuilt ] || kept='' facts=$facts',"rebuilt":true'
finish "$EXIT_OK" "{\"aside\":\"$(basename "$ASIDE")\",\"moved\":$moved,\"manifest\":\"$digest\"${kept:+,\"kept\":$kept}$facts}"
