#!/bin/sh
# Rolls one server's volume back to file storage by moving Raft's files aside. No server may be running on the
# volume.
#   /job/aside   The NAME of the folder $KEEP/rolled-back/NAME, which receives the files.
#   /job/role    "first" for openbao-0, or "follower". On a follower's volume, only step 4 has anything to do.
#   /job/source  The storage type that step set-aside found: "file", "raft" or "unknown".
#
# 1. Compare the file storage with the manifest that carry.sh wrote, and repair damage (carriedFiles.sh).
#    Refuse if both stores have new writes.
# 2. With KEEP_WRITES, build a new file storage from Raft if a server has used the Raft store (carryBack.sh).
#    Otherwise the old file storage will be used, so refuse if it is still damaged.
# 3. If there is a new file storage, exchange it with the old one (exchange.sh). Once the marker
#    `returning` exists, every run skips steps 1 and 2 and completes this exchange, with or without
#    KEEP_WRITES.
# 4. Remove the guard, the fence file and any unfinished copy. Rename Raft's files and the markers of the
#    migration into the folder NAME.
#
# Marker files in $KEEP: it reads and then moves aside promoting and carried* (carry.sh), returning
# (carryBack.sh), and fresh and setting-aside (setOldRaftAside.sh). It removes guard, lock, incoming/,
# outgoing/, outgoing.folders, outgoing.deleted and file-tables/. It never prints the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_NO_KEYRING=22
EXIT_NO_SPACE=24
EXIT_FOLDER_NOT_ACCESSIBLE=25
EXIT_BOTH_STORES_USED=27
EXIT_SOURCE_ON_RAFT=28
EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut df find grep head id ln mkdir mv rm rmdir sed sha256sum sort stat sync tail tr wc xargs

ASIDE=$KEEP/rolled-back/$(cat /job/aside)
ROLE=$(cat /job/role)
# shellcheck source=migrate.sh
[ "$ROLE" != first ] || . /job/migrate.sh

# Writes the manifest of the file storage in folder $1 to file $2, with the same entries and format as in
# carry.sh.
write_manifest() {
  (cd "$1" && find_data_entries -print0 | hash_entries) 2> /dev/null | sort > "$2"
}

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

# Writes the manifest of the file storage, repairs damage, and sets $comparison as compare_files does.
# $comparison stays "unknown" if the volume has no Raft store that carry.sh made from these files.
check_files() {
  write_manifest "$DATA" "$WORK/source.manifest"
  store=$DATA/vault.db
  [ ! -f "$ASIDE/vault.db" ] || store=$ASIDE/vault.db
  # Compare only if carry.sh made the Raft store. The marker files `fresh` and `setting-aside` show that step
  # set-aside has run, so the Raft store and the fence file come from a migration method that does not use carry.sh.
  if [ -f "$KEEP/carried" ] && [ -f "$store" ] && ! has_guard && [ ! -f "$KEEP/fresh" ] && [ ! -f "$KEEP/setting-aside" ]; then
    repair_files "$store"
  fi
}

digest=none
comparison=unknown
facts=
stray=
if [ "$ROLE" = first ] && [ ! -f "$KEEP/returning" ] && [ ! -f "$ASIDE/returning" ]; then
  # shellcheck source=guardFiles.sh
  . /job/guardFiles.sh
  # shellcheck source=carriedFiles.sh
  . /job/carriedFiles.sh
  [ -f "$DATA/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
  # These marker files show that step set-aside has run. If that step moved a Raft store to old-raft/, that
  # store was the source of the migration, and the file storage is older, so refuse. The exception is a source
  # that is known to have used file storage: old-raft/ is then only a leftover of carry.sh or of somebody
  # else.
  if [ -f "$KEEP/fresh" ] || [ -f "$KEEP/setting-aside" ]; then
    if [ -d "$KEEP/old-raft" ] && ! rmdir "$KEEP/old-raft" 2> /dev/null; then
      [ "$(cat /job/source)" = file ] || finish "$EXIT_SOURCE_ON_RAFT" '{"problem":"source-on-raft"}'
      stray='old-raft'
    fi
  fi
  complete_promotion
  repair_from_incoming
  if [ -f "$KEEP/carried.manifest" ]; then
    check_files
    # Refuse only if both stores have new writes. Raft has none if vault.db is still the guard (a placeholder,
    # see guardFiles.sh), or is exactly as carry.sh left it. If vault.db is gone or already moved aside, an
    # earlier run has passed this check.
    [ "$comparison" = damaged ] || have_same_own_entries "$WORK/source.manifest" "$KEEP/carried.manifest" ||
      [ ! -e "$DATA/vault.db" ] || [ -e "$ASIDE/vault.db" ] || has_guard || sha256sum -c "$KEEP/carried.sum" > /dev/null 2>&1 ||
      finish "$EXIT_BOTH_STORES_USED" '{"problem":"both-have-been-live"}'
    digest=$(sha256sum < "$WORK/source.manifest" | cut -d' ' -f1)
  fi
  # shellcheck source=carryBack.sh
  [ -z "${KEEP_WRITES:-}" ] || . /job/carryBack.sh
  if [ ! -f "$KEEP/returning" ]; then
    [ "$comparison" != damaged ] || refuse_damaged
    facts=$(repair_facts)
    # Count the empty entries that have no copy to be restored from, because the power failed before carry.sh
    # read them. The server can start despite them.
    [ "$comparison" = intact ] || empty=$(($(cd "$DATA" && find_entries ! -name '*.temp' -size 0 2> /dev/null | wc -l)))
    [ "${empty:-0}" -eq 0 ] || facts="$facts,\"emptyEntries\":$empty"
  fi
fi

if [ -f "$KEEP/returning" ]; then
  # shellcheck source=exchange.sh
  . /job/exchange.sh
  for name in vault.db raft node-id; do move_aside "$DATA/$name"; done
  exchange
  move_aside "$KEEP/returning"
fi

# Remove the two files with which this program blocks a start on the wrong store (the guard and the fence
# file), and its unfinished copies, which may have filled the volume (hazard F33).
if cmp -s "$KEEP/guard" "$DATA/vault.db"; then rm -f "$DATA/vault.db"; fi
if cmp -s "$KEEP/lock" "$DATA/core/_migration"; then rm -f "$DATA/core/_migration"; fi
rm -rf "$KEEP/incoming" "$KEEP/guard" "$KEEP/lock" "$KEEP/outgoing" "$KEEP/outgoing.folders" "$KEEP/outgoing.deleted" "$KEEP/file-tables"
mkdir -p "$ASIDE" || finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
move_aside "$DATA/vault.db"
move_aside "$DATA/raft"
move_aside "$DATA/node-id"
if [ "$ROLE" = first ]; then
  # A server does not start on a file storage that has the lock of a killed `bao operator migrate`.
  move_aside "$DATA/core/_migration"
  # The marker files of step set-aside, which prepares the volume for an empty Raft store, are moved, too.
  # Otherwise a later run of that step would assume that its work is already done.
  for name in promoting carried.partial carried carried.sum carried.manifest carried.raft fresh setting-aside $stray; do move_aside "$KEEP/$name"; done
fi
flush "$DATA" "$ASIDE" "$KEEP/rolled-back" "$KEEP"
[ "$ROLE" != first ] || flush "$DATA/core"
kept=
[ ! -f "$ASIDE/returning" ] || read -r kept < "$ASIDE/returning"
finish "$EXIT_OK" "{\"aside\":\"$(basename "$ASIDE")\",\"moved\":$moved,\"manifest\":\"$digest\"${kept:+,\"kept\":$kept}$facts}"
