# The part of rollbackAside.sh that keeps the writes. It moves no file of either store.
# Before: no server runs; vault.db is that of the only voter, or absent.
# After:  where a server has opened that store, .openbao-raft-migration/outgoing is a file storage with each of its entries,
#         and the mark `returning` says that this one counts from now on.
require_tools 29 awk cp df du grep tail wc
. /job/migrate.sh
. /job/fromRaft.sh

carry_back() {
  rm -rf "$KEEP/outgoing"
  [ -f "$DATA/vault.db" ] && ! cmp -s "$KEEP/guard" "$DATA/vault.db" || return 0
  ! sha256sum -c "$KEEP/carried.sum" > /dev/null 2>&1 || return 0
  require_no_server 20
  mkdir -p "$WORK/source"
  cp "$DATA/vault.db" "$WORK/source/" 2> "$WORK/source.log" ||
    finish 23 "{\"problem\":\"copy-failed\",\"why\":\"$(why "$WORK/source.log")\"}"
  from_raft "$WORK/source"
  [ -f "$FILES/core/_keyring" ] || finish 22 '{"problem":"no-keyring"}'
  # A server changes vault.db at each start. It writes these when it has opened the store, before it takes any request.
  [ -d "$FILES/core/leader" ] || [ -d "$FILES/core/raft" ] || return 0
  # The second may have come with the carry. A store that is still as it was carried has no write to keep.
  if grep -q "\"copied\":$copied," "$KEEP/carried" 2> /dev/null; then
    manifest "$FILES" "$WORK/files.manifest"
    [ "$(sha256sum < "$WORK/files.manifest")" != "$(cat "$KEEP/carried.raft" 2> /dev/null)" ] || return 0
  fi
  raft_tables > "$WORK/tables"
  cmp -s "$WORK/tables" "$TABLES/replaced" || finish 26 '{"problem":"tables-changed"}'
  as_file_storage "$TABLES/files"
  room_for_files
  manifest "$FILES" "$WORK/files.manifest" &
  cp -R "$FILES" "$KEEP/outgoing" 2> /dev/null || { rm -rf "$KEEP/outgoing" && finish 24 '{"problem":"no-space"}'; }
  wait "$!"
  sync -f "$KEEP/outgoing" 2> /dev/null || sync &
  manifest "$KEEP/outgoing" "$WORK/outgoing.manifest"
  wait "$!"
  kept=$(wc -l < "$WORK/outgoing.manifest")
  cmp -s "$WORK/files.manifest" "$WORK/outgoing.manifest" && [ "$kept" -eq "$(find "$FILES" -type f -name '_*' | wc -l)" ] ||
    { rm -rf "$KEEP/outgoing" && finish 23 '{"problem":"copy-to-volume-differs"}'; }
  # The number of entries, then the folders of both file storages. Others on the volume, as for plugins, stay where they are.
  { echo "$kept" && cut -c67- "$WORK/outgoing.manifest" "$WORK/source.manifest" | cut -d/ -f1 | sort -u; } > "$KEEP/returning.partial"
  entries "$KEEP/outgoing" > "$KEEP/outgoing.folders"
  sync "$KEEP/returning.partial" "$KEEP/outgoing.folders" 2> /dev/null || sync
  mv "$KEEP/returning.partial" "$KEEP/returning"
  sync "$KEEP" 2> /dev/null || sync
}
[ -f "$WORK/source.manifest" ] || manifest "$DATA" "$WORK/source.manifest"
carry_back
