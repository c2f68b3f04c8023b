# shellcheck shell=sh disable=SC2034,SC2154 # It shares its variables with the carry.sh of each kind of old store.
# How carry.sh puts a verified Raft store from the work folder in the place of the old store, and how a later run finds out how
# far an earlier one got. It needs guardFiles.sh. No server can use the new store before the last rename.
#
# Marker files in $KEEP, in the order in which they are written
#   incoming/         The new Raft store and the manifest, until they are renamed into place.
#   promoting         An empty file. It means that the store in incoming/ is verified, and that the renames have begun.
#   carried.manifest  The SHA-256 and path of each of the old store's files at the time of the copy.
#   carried.sum       The SHA-256 of the new vault.db. It no longer matches once a server has started on the store.
#   carried.raft      The SHA-256 of the manifest of the entries on Raft. A rollback uses it to detect new writes.
#   carried           The JSON result of this script. It means that both stores were equal, and are on the disk.
#                     It is written as carried.partial, and renamed after a sync.
#   lock              A copy of the fence, which shows that this program wrote the fence (guardFiles.sh).
# At the end, the script removes promoting, incoming/ and guard (the copy of the guard, see guardFiles.sh).
# superseded/ receives each verified Raft store that no longer equals the old store.

EXIT_FOREIGN_RAFT_STORE=20
EXIT_BOTH_STORES_USED=25
EXIT_RAFT_STORE_USED=26
EXIT_VOLUME_COPY_DIFFERS=33
EXIT_RAFT_STORE_MISSING=38

superseded=no

# Completes a run of carry.sh that crashed after it had set the fence file, which blocks the old store.
# Only the last rename is missing then, so this function moves the verified vault.db from incoming/ to the
# root of the volume. In any other state it does nothing.
complete_promotion() {
  [ -f "$KEEP/promoting" ] && [ -f "$KEEP/carried" ] && [ -f "$KEEP/incoming/vault.db" ] && [ -f "$DATA/raft/raft.db" ] || return 0
  has_fence && { has_guard || [ ! -e "$DATA/vault.db" ]; } || return 0
  [ "$(sha256sum < "$KEEP/incoming/vault.db" | cut -c1-64)" = "$(cut -c1-64 "$KEEP/carried.sum" 2> /dev/null)" ] || return 0
  mv -f "$KEEP/incoming/vault.db" "$DATA/vault.db"
  flush "$DATA"
}

# Keeps the verified Raft database $1 in $KEEP/superseded, or ends the script. The folder is named after the
# content, so that a repeated run keeps it only once.
keep_superseded_store() {
  kept_in=$KEEP/superseded/$(sha256sum < "$1" | cut -c1-12)
  {
    mkdir -p "$kept_in" && rm -f "$kept_in/vault.db" && { ln "$1" "$kept_in/" || cp "$1" "$kept_in/"; } &&
      flush "$kept_in/vault.db" "$kept_in" "$KEEP/superseded" "$KEEP"
  } 2> /dev/null || {
    rm -rf "$kept_in"
    [ -f "$KEEP/promoting" ] || rm -rf "$KEEP/incoming"
    finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
  }
  superseded=yes
}

# Removes the Raft store at the root of the volume, and the marker `carried`. A placeholder that is not a
# database (the guard) replaces vault.db in one rename, because a server that started while there was no
# vault.db would create an empty store.
remove_raft_store() {
  if [ -e "$DATA/vault.db" ] && ! has_guard; then install_blocker guard "$DATA/vault.db"; fi
  rm -rf "$DATA/raft" "$DATA/node-id" "$KEEP/carried"
}

# Ends the script if somebody has removed vault.db, because a new copy would lack the writes on Raft.
refuse_missing_raft_store() {
  if [ -f "$KEEP/carried" ] && has_fence && [ ! -e "$DATA/vault.db" ] && [ ! -f "$KEEP/promoting" ]; then
    finish "$EXIT_RAFT_STORE_MISSING" '{"problem":"raft-store-missing"}'
  fi
}

# Succeeds if an earlier run has put its Raft store in place.
has_installed_store() {
  [ -f "$KEEP/carried" ] && [ -f "$DATA/vault.db" ] && [ -f "$DATA/raft/raft.db" ] && ! has_guard
}

# Succeeds if a server has started on that store. Every start changes vault.db.
is_raft_store_used() {
  ! sha256sum -c "$KEEP/carried.sum" > /dev/null 2>&1
}

# Ends the script, because a new copy would destroy the writes on Raft. $comparison is "written" if the old store has new
# writes, too.
refuse_used_raft_store() {
  [ "$comparison" != written ] || finish "$EXIT_BOTH_STORES_USED" '{"problem":"both-have-been-live"}'
  result=$(cat "$KEEP/carried")
  finish "$EXIT_RAFT_STORE_USED" "{\"problem\":\"raft-has-been-live\",\"carried\":${result:-null}}"
}

# Removes what an unfinished run has left, and ends the script if the volume has somebody else's Raft store.
clear_unused_raft_files() {
  # An earlier run crashed between its renames, so no server has used Raft's files at the root.
  [ ! -f "$KEEP/promoting" ] || remove_raft_store
  move_empty_raft_store
  if { [ -e "$DATA/vault.db" ] && ! has_guard; } || [ -e "$DATA/raft" ]; then finish "$EXIT_FOREIGN_RAFT_STORE" '{"problem":"foreign-raft-state"}'; fi
  rm -rf "$KEEP/carried" "$KEEP/promoting" "$KEEP/incoming"
}

COPY_STATUS_NO_SPACE=1
COPY_STATUS_DIFFERS=2

# Copies the Raft store to incoming/ on the volume, syncs it, and compares it byte for byte with the original.
# It runs in the background, because it waits for the disk while the comparison of the manifests uses the CPU.
copy_store_to_volume() {
  mkdir -p "$KEEP/incoming" && cp "$WORK/raft/vault.db" "$KEEP/incoming/vault.db" &&
    cp -R "$WORK/raft/raft" "$KEEP/incoming/raft" || return "$COPY_STATUS_NO_SPACE"
  flush "$KEEP/incoming/vault.db" "$KEEP/incoming/raft/raft.db" "$KEEP/incoming/raft" "$KEEP/incoming" &&
    cmp -s "$WORK/raft/vault.db" "$KEEP/incoming/vault.db" &&
    cmp -s "$WORK/raft/raft/raft.db" "$KEEP/incoming/raft/raft.db" &&
    sha256sum < "$KEEP/incoming/vault.db" > "$WORK/vault.sum" || return "$COPY_STATUS_DIFFERS"
}

start_volume_copy() {
  copy_store_to_volume &
  volume_copy_pid=$!
}

# A rejected Raft store must not stay on the volume, because a rollback needs free space, too (hazard F33).
discard_incoming() {
  wait "$volume_copy_pid" || true
  rm -rf "$KEEP/incoming"
}

# Removes incoming/, and ends the script with exit code $1 and JSON result $2.
discard_and_finish() {
  discard_incoming
  finish "$1" "$2"
}

# Waits for the copy to incoming/, and adds $WORK/source.manifest to it. It ends the script if either has failed.
finish_volume_copy() {
  volume_copy_status=0
  wait "$volume_copy_pid" || volume_copy_status=$?
  # 1 MiB must stay free for the marker files that are written below.
  if [ "$volume_copy_status" -eq "$COPY_STATUS_NO_SPACE" ] || ! { cp "$WORK/source.manifest" "$KEEP/incoming/manifest" && [ "$(free_kib "$DATA")" -ge 1024 ]; }; then
    rm -rf "$KEEP/incoming"
    need=$(du -sk "$WORK/raft" "$WORK/source.manifest" | awk '{ n += $1 } END { print n + 1024 }')
    finish "$EXIT_NO_SPACE" "{\"problem\":\"no-space\",\"freeKiB\":$(free_kib "$DATA"),\"neededKiB\":$need}"
  fi
  [ "$volume_copy_status" -eq 0 ] || discard_and_finish "$EXIT_VOLUME_COPY_DIFFERS" '{"problem":"copy-to-volume-differs"}'
}

# Writes the markers, renames the store in incoming/ into place, and sets $result. The caller has set $count, $digest,
# $keyrings, $copied, $started and $copySeconds, and has written the manifest of the entries on Raft to $WORK/expected.
install_store() {
  # If an earlier run's outdated Raft store is still in place, there is no placeholder (guard) in place of
  # vault.db, so a server may have started on that store during this copy.
  if [ -f "$KEEP/carried" ] && [ -f "$DATA/vault.db" ] && ! has_guard; then
    require_no_server "$EXIT_BOTH_STORES_USED"
    ! is_raft_store_used || discard_and_finish "$EXIT_BOTH_STORES_USED" '{"problem":"both-have-been-live"}'
    keep_superseded_store "$DATA/vault.db"
  fi

  : > "$KEEP/promoting"
  flush "$KEEP/promoting" "$KEEP"
  remove_raft_store
  mv "$KEEP/incoming/raft" "$DATA/raft"
  mv "$KEEP/incoming/manifest" "$KEEP/carried.manifest"
  printf '%s  %s\n' "$(cut -d' ' -f1 "$WORK/vault.sum")" "$DATA/vault.db" > "$KEEP/carried.sum"
  # Count the entries that the repaired mount tables from the trial migration have added. They have one entry
  # for each mount, while file storage keeps each table in a single entry.
  tables=$(($(wc -l < "$WORK/expected") - count - keyrings))
  sha256sum < "$WORK/expected" > "$KEEP/carried.raft"
  result="{\"entries\":$count,\"manifest\":\"$digest\",\"tables\":$tables,\"keyrings\":$keyrings,\"copied\":$copied,\"copySeconds\":$copySeconds,\"seconds\":$(($(date +%s) - started))}"
  printf '%s' "$result" > "$KEEP/carried.partial"
  # Sync before the rename. Otherwise the name `carried` could reach the disk before the content, and a power
  # failure would leave the carried* markers empty.
  flush "$KEEP/carried.manifest" "$KEEP/carried.sum" "$KEEP/carried.raft" "$KEEP/carried.partial" "$KEEP" "$DATA"
  mv "$KEEP/carried.partial" "$KEEP/carried"
  flush "$KEEP"
  set_fence
  # vault.db is renamed last, because a server can start on Raft from this moment. The markers must already be
  # on the disk, so that a later run does not delete that server's writes.
  mv -f "$KEEP/incoming/vault.db" "$DATA/vault.db"
  flush "$DATA"
  rm -rf "$KEEP/promoting" "$KEEP/incoming" "$KEEP/guard"
  flush "$KEEP"
}
