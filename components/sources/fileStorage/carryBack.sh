# shellcheck shell=sh
# The part of rollbackAside.sh that keeps the writes made on Raft. It builds a new file storage from the
# vault.db of the only voter, and moves no file of either store. If no server has used the Raft store, it
# builds nothing, because the old file storage still has every write.
#
# 1. Extract Raft's entries into files in the work folder (extract.sh).
# 2. Replace Raft's mount tables with those that the trial rollback made for file storage.
# 3. Copy the result to the volume, sync it, and compare it with the work folder by SHA-256.
# 4. Write the marker `returning`. After a crash before that, the next run deletes outgoing/ and starts again.
#
# Marker files in $KEEP, in the order in which they are written
#   outgoing/         The new file storage.
#   outgoing.folders  The names of OpenBao's own folders in it.
#   outgoing.deleted  The entries outside OpenBao's own places that were deleted on Raft, if there are any.
#   returning         The new file storage is verified and on the disk. It lists the number of entries, and the folders to exchange.
# It reads carried, carried.sum and carried.raft (carry.sh), guard (guardFiles.sh), and file-tables/
# (trialBack.sh).

EXIT_TABLES_CHANGED=26
EXIT_COPY_FAILED=30

# shellcheck source=fromRaft.sh
. /job/fromRaft.sh

# Removes from $FILES the entries outside OpenBao's own places that nobody has written on Raft. Their files are still on
# the volume, and may be the user's.
drop_unchanged_outside_entries() (
  cd "$FILES" && [ -f "$KEEP/carried.manifest" ] || exit 0
  LC_ALL=C grep -avE "^[.]/($OWN_PATH)" "$WORK/files.list" | tr '\n' '\0' | hash_entries > "$WORK/outside.manifest"
  [ -s "$WORK/outside.manifest" ] || exit 0
  awk 'FILENAME == ARGV[1] { carried[$0]; next } $0 in carried' "$KEEP/carried.manifest" "$WORK/outside.manifest" | manifest_paths |
    while IFS= read -r path; do [ ! -e "$DATA/$path" ] || printf './%s\0' "$path"; done | xargs -0 -r rm -f
) 2> /dev/null

# Writes the marker outgoing.deleted. Without it, the files of these entries would stay, and the entries would come back.
record_deleted_outside_entries() {
  [ -f "$KEEP/carried.manifest" ] || return 0
  outside_lines "$KEEP/carried.manifest" | manifest_paths |
    awk 'FILENAME == ARGV[1] { on_raft[$0]; next } !(("./" $0) in on_raft)' "$WORK/files.list" - > "$WORK/deleted"
  [ -s "$WORK/deleted" ] || return 0
  cp "$WORK/deleted" "$KEEP/outgoing.deleted"
  flush "$KEEP/outgoing.deleted"
}

carry_back() {
  rm -rf "$KEEP/outgoing" "$KEEP/outgoing.deleted"
  [ -f "$WORK/source.manifest" ] || write_manifest "$DATA" "$WORK/source.manifest"
  [ -f "$DATA/vault.db" ] && ! has_guard && is_raft_store_used || return 0
  extract_installed_store
  has_raft_writes || return 0
  hash_raft_mount_tables "$FILES" > "$WORK/tables"
  cmp -s "$WORK/tables" "$FILE_TABLES/replaced" || finish "$EXIT_TABLES_CHANGED" '{"problem":"tables-changed"}'
  convert_to_file_storage "$FILE_TABLES/files"
  drop_unchanged_outside_entries
  require_room_for_store
  write_manifest "$FILES" "$WORK/files.manifest" &
  cp -R "$FILES" "$KEEP/outgoing" 2> /dev/null || { rm -rf "$KEEP/outgoing" && finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'; }
  wait "$!"
  # exchange.sh needs this list. The search runs while the sync waits for the disk.
  (cd "$DATA" && list_between_entries) > "$WORK/users.files" &
  search_pid=$!
  flush_volume &
  write_manifest "$KEEP/outgoing" "$WORK/outgoing.manifest"
  wait "$!"
  wait "$search_pid" || rm -f "$WORK/users.files"
  entry_count=$(wc -l < "$WORK/outgoing.manifest")
  cmp -s "$WORK/files.manifest" "$WORK/outgoing.manifest" && [ "$entry_count" -eq "$(find "$FILES" -type f -name '_*' | wc -l)" ] ||
    { rm -rf "$KEEP/outgoing" && finish "$EXIT_COPY_FAILED" '{"problem":"copy-to-volume-differs"}'; }
  record_deleted_outside_entries
  # The marker file `returning` lists the number of entries, and then the top-level folders of the old and the
  # new file storage, which exchange.sh exchanges.
  { echo "$entry_count" && manifest_paths "$WORK/outgoing.manifest" "$WORK/source.manifest" | cut -d/ -f1 | sort -u; } > "$KEEP/returning.partial"
  for name in $OWN_FOLDERS; do [ ! -d "$KEEP/outgoing/$name" ] || echo "$name"; done > "$KEEP/outgoing.folders"
  flush "$KEEP/returning.partial" "$KEEP/outgoing.folders" "$KEEP"
  mv "$KEEP/returning.partial" "$KEEP/returning"
  flush "$KEEP"
}
