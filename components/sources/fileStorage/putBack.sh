# shellcheck shell=sh
# The parts of rollbackAside.sh that depend on file storage. Damaged entries are repaired first (carriedFiles.sh).
#   /job/source  The storage type that step set-aside found: "file", "raft" or "unknown".
# It reads the marker files fresh and setting-aside (setOldRaftAside.sh), and those of promote.sh.

# shellcheck source=storageFiles.sh
. /job/storageFiles.sh
# shellcheck source=carriedFiles.sh
. /job/carriedFiles.sh
# shellcheck source=carryBack.sh
. /job/carryBack.sh
# shellcheck source=exchange.sh
. /job/exchange.sh

EXIT_SOURCE_ON_RAFT=28

comparison=unknown

# Writes the manifest of the file storage in folder $1 to file $2, with the same entries and format as in
# carry.sh.
write_manifest() {
  (cd "$1" && find_data_entries -print0 | hash_entries) 2> /dev/null | sort > "$2"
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

# Does steps 1 and 2 of rollbackAside.sh, and sets $digest, $facts and $stray for it.
# shellcheck disable=SC2034
examine_stores() {
  has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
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
    [ "$comparison" = damaged ] || have_same_own_entries "$WORK/source.manifest" "$KEEP/carried.manifest" || refuse_if_raft_is_used
    digest=$(sha256sum < "$WORK/source.manifest" | cut -d' ' -f1)
  fi
  if [ -n "${KEEP_WRITES:-}" ]; then carry_back; fi
  if [ ! -f "$KEEP/returning" ]; then
    [ "$comparison" != damaged ] || refuse_damaged
    facts=$(repair_facts)
    # Count the empty entries that have no copy to be restored from, because the power failed before carry.sh
    # read them. The server can start despite them.
    [ "$comparison" = intact ] || empty=$(($(cd "$DATA" && find_entries ! -name '*.temp' -size 0 2> /dev/null | wc -l)))
    [ "${empty:-0}" -eq 0 ] || facts="$facts,\"emptyEntries\":$empty"
  fi
}
