# shellcheck shell=sh
# The parts of rollbackAside.sh that depend on PebbleDB. To keep the writes, it builds a new store from Raft, verifies it on the
# volume, and then exchanges the files of both stores under the fence, which rollbackAside.sh lifts last.
#
# Marker files in $KEEP, in the order in which they are written
#   outgoing/        The new store.
#   returning        The number of its entries, or "rebuilt" if they are the old store's. It shows that the new store is verified and on the disk.
#   replaced-store/  The files of the old store. The folder gets this name when it has all of them.
# It reads tables/ and tables.replaced (trial.sh), and the marker files of promote.sh.

# shellcheck source=components/sources/pebbleDb/entries.sh
. /job/entries.sh
# shellcheck source=components/sources/pebbleDb/carriedFiles.sh
. /job/carriedFiles.sh
# shellcheck source=components/sources/pebbleDb/fromRaft.sh
. /job/fromRaft.sh

EXIT_OLD_STORE_DAMAGED=47

comparison=unknown

# Builds a new store from Raft, unless the old store has every write.
carry_back() {
  [ -f "$DATA/vault.db" ] && ! has_guard && { is_raft_store_used || [ "$comparison" = damaged ]; } || return 0
  extract_installed_store
  has_raft_writes || [ "$comparison" = damaged ] || return 0
  remove_raft_entries
  build_outgoing_store "$copied"
}

# Builds a new store from the old one, if no server could be unsealed on that (staleTables.sh).
rebuild_old_store() {
  [ -f "$KEEP/tables.replaced" ] || return 0
  rm -rf "$FILES"
  mkdir "$WORK/old" && copy_store_files "$STORE" "$WORK/old" || refuse_new_store
  require_entries "$WORK/old" "$FILES"
  has_stale_tables "$FILES" || return 0
  cure_tables "$FILES" || refuse_new_store
  build_outgoing_store rebuilt
}

# Builds a store in outgoing/ from the entries in $FILES, verifies it, and writes $1 to the marker `returning`.
build_outgoing_store() {
  require_room_for_store
  write_manifest "$FILES" "$WORK/files.manifest" || refuse_new_store
  make_store_from "$FILES"
  rm -rf "$FILES" &
  mkdir "$KEEP/outgoing" && copy_store_files "$WORK/file" "$KEEP/outgoing" &&
    flush "$KEEP/outgoing"/* "$KEEP/outgoing" || { rm -rf "$KEEP/outgoing" && finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'; }
  wait "$!"
  has_entries_of "$KEEP/outgoing" "$WORK/files.manifest" || refuse_new_store
  set_fence
  for name in replaced-store replaced-store.partial; do move_aside "$KEEP/$name"; done
  echo "$1" > "$KEEP/returning.partial"
  flush "$KEEP/returning.partial" "$KEEP"
  mv "$KEEP/returning.partial" "$KEEP/returning"
  flush "$KEEP"
}

refuse_new_store() {
  rm -rf "$KEEP/outgoing"
  finish "$EXIT_COPY_FAILED" "{\"problem\":\"copy-to-volume-differs\",\"why\":\"$(classify_failure "$FILES.log")\"}"
}

# Does steps 1 and 2 of rollbackAside.sh, and sets $digest for it.
# shellcheck disable=SC2034
examine_stores() {
  complete_promotion
  if [ -f "$KEEP/carried" ] && [ -f "$KEEP/carried.manifest" ]; then
    compare_files
    [ "$comparison" != written ] || refuse_if_raft_is_used
    digest=$(sha256sum < "$KEEP/carried.manifest" | cut -d' ' -f1)
  fi
  rm -rf "$KEEP/outgoing"
  if [ -n "${KEEP_WRITES:-}" ]; then carry_back; fi
  [ ! -f "$KEEP/returning" ] || return 0
  [ "$comparison" != damaged ] || finish "$EXIT_OLD_STORE_DAMAGED" '{"problem":"old-store-damaged"}'
  has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
  # Only a user who has chosen to give up writes may start a server on such a store.
  [ -z "${KEEP_WRITES:-}" ] || require_whole_log
  rebuild_old_store
}

# Moves the store's files from folder $1 to folder $2.
move_files() {
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  list_files "$1" | on_names "$1" /bin/sh -c 'exec mv -f "$@" "$0/"' "$2"
  flush "$2" "$1"
}

# Replaces the old store with the new one. After a crash, it can simply run again.
exchange() {
  if [ ! -d "$KEEP/replaced-store" ]; then
    mkdir -p "$KEEP/replaced-store.partial"
    move_files "$STORE" "$KEEP/replaced-store.partial"
    # No server may start on the old store in its new place either.
    cp "$FENCE" "$KEEP/replaced-store.partial/"
    mv "$KEEP/replaced-store.partial" "$KEEP/replaced-store"
    flush "$KEEP"
  fi
  move_files "$KEEP/outgoing" "$STORE"
  # These tables were repaired for the old store.
  rm -f "$KEEP/tables.replaced"
}
