# shellcheck shell=sh
# The part of rollbackAside.sh that keeps the writes made on Raft. It builds a new file storage from the
# vault.db of the only voter, and moves no file of either store. If no server has used the Raft store, it
# builds nothing, because the old file storage still has every write.
#
# 1. Extract Raft's entries into files in the work folder (fromRaft.sh).
# 2. Replace Raft's mount tables with those that the trial rollback made for file storage.
# 3. Copy the result to the volume, sync it, and compare it with the work folder by SHA-256.
# 4. Write the marker `returning`. After a crash before that, the next run deletes outgoing/ and starts again.
#
# Marker files in $KEEP, in the order in which they are written
#   outgoing/         The new file storage.
#   outgoing.folders  The names of its top-level folders.
#   returning         The new file storage is verified and on the disk. It lists the number of entries, and the folders to exchange.
# It reads carried, carried.sum and carried.raft (carry.sh), guard (guardFiles.sh), and file-tables/
# (trialBack.sh).

EXIT_SERVER_RUNNING=20
EXIT_NO_KEYRING=22
EXIT_COPY_FAILED=23
EXIT_NO_SPACE=24
EXIT_TABLES_CHANGED=26

# shellcheck source=fromRaft.sh
. /job/fromRaft.sh

carry_back() {
  rm -rf "$KEEP/outgoing"
  [ -f "$DATA/vault.db" ] && ! has_guard || return 0
  ! sha256sum -c "$KEEP/carried.sum" > /dev/null 2>&1 || return 0
  require_no_server "$EXIT_SERVER_RUNNING"
  mkdir -p "$WORK/source"
  cp "$DATA/vault.db" "$WORK/source/" 2> "$WORK/source.log" ||
    finish "$EXIT_COPY_FAILED" "{\"problem\":\"copy-failed\",\"why\":\"$(classify_failure "$WORK/source.log")\"}"
  extract_raft_store "$WORK/source"
  [ -f "$FILES/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
  # A server changes vault.db at every start, even if it stays sealed. It writes core/leader and core/raft
  # after it is unsealed and before it accepts requests. So without both, there is no write to keep.
  [ -d "$FILES/core/leader" ] || [ -d "$FILES/core/raft" ] || return 0
  # The folder core/raft does not prove that a server was unsealed, because carry.sh, which copied the data to
  # Raft, may have written it. If Raft's entries are still exactly those that carry.sh copied, clients have
  # written nothing that must be kept.
  if grep -q "\"copied\":$copied," "$KEEP/carried" 2> /dev/null; then
    write_manifest "$FILES" "$WORK/files.manifest"
    [ "$(sha256sum < "$WORK/files.manifest")" != "$(cat "$KEEP/carried.raft" 2> /dev/null)" ] || return 0
  fi
  hash_raft_mount_tables > "$WORK/tables"
  cmp -s "$WORK/tables" "$TABLES/replaced" || finish "$EXIT_TABLES_CHANGED" '{"problem":"tables-changed"}'
  convert_to_file_storage "$TABLES/files"
  require_space_for_files
  write_manifest "$FILES" "$WORK/files.manifest" &
  cp -R "$FILES" "$KEEP/outgoing" 2> /dev/null || { rm -rf "$KEEP/outgoing" && finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'; }
  wait "$!"
  flush_volume &
  write_manifest "$KEEP/outgoing" "$WORK/outgoing.manifest"
  wait "$!"
  entry_count=$(wc -l < "$WORK/outgoing.manifest")
  cmp -s "$WORK/files.manifest" "$WORK/outgoing.manifest" && [ "$entry_count" -eq "$(find "$FILES" -type f -name '_*' | wc -l)" ] ||
    { rm -rf "$KEEP/outgoing" && finish "$EXIT_COPY_FAILED" '{"problem":"copy-to-volume-differs"}'; }
  # The marker file `returning` lists the number of entries, and then the top-level folders of the old and the
  # new file storage, which rollbackAside.sh exchanges. Other folders on the volume, such as one for plugins,
  # stay where they are.
  { echo "$entry_count" && manifest_paths "$WORK/outgoing.manifest" "$WORK/source.manifest" | cut -d/ -f1 | sort -u; } > "$KEEP/returning.partial"
  list_top_folders "$KEEP/outgoing" > "$KEEP/outgoing.folders"
  flush "$KEEP/returning.partial" "$KEEP/outgoing.folders" "$KEEP"
  mv "$KEEP/returning.partial" "$KEEP/returning"
  flush "$KEEP"
}
[ -f "$WORK/source.manifest" ] || write_manifest "$DATA" "$WORK/source.manifest"
carry_back
