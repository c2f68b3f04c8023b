#!/bin/sh
# Copies the PebbleDB store of openbao-0 into a new Raft store at the root of the same volume, and verifies the copy. It runs after
# OpenBao has stopped: in an init container of openbao-0 (copyAtStart.sh), or else in the Job of step carry. It needs no key, never
# prints the name of an entry, and never changes the content of the store's files.
#
# 1. Examine what an earlier run has left (see "After a crash").
# 2. Refuse if the newest write-ahead log has lost a part that was there before (require_whole_log in store.sh).
# 3. Copy the entries to a Raft store in $WORK, and verify each against a second read of the source (copyToRaft.sh).
# 4. Refuse unless the store's files are the same as before step 3, and the Raft store has arrived on the volume byte for byte.
# 5. Write the markers, set the fence, and rename the new store into place (promote.sh, which lists the marker files).
#
# After a crash
# Until the fence is set, the next run deletes the unused Raft files and copies again. After that it completes the last rename.
# If vault.db is in place, the run compares it with carried.sum, and the old store with carried.manifest:
#   No server has opened either.  It makes sure that the fence is set, and returns the stored result. That also holds if the old
#                                 store is damaged by now, because the Raft store is complete.
#   Only the old store was.       It copies again, and moves the outdated Raft store to superseded/ once the new one is verified.
#   Only the Raft store was.      It refuses with EXIT_RAFT_STORE_USED, because a new copy would destroy those writes.
#   Both were.                    It refuses with EXIT_BOTH_STORES_USED.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_FOLDER_NOT_ACCESSIBLE=28
EXIT_MISSING_TOOL=29
EXIT_SOURCE_CHANGED=36

# The store on a second, read-only mount of the data volume.
SOURCE=/openbao/source${FOLDER:+/$FOLDER}

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut date df du find grep head id ln mkdir mv readlink rm sed sha256sum sleep sort stat sync tail tr wc xargs
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=guardFiles.sh
. /job/guardFiles.sh
# shellcheck source=promote.sh
. /job/promote.sh
# shellcheck source=components/sources/pebbleDb/entries.sh
. /job/entries.sh
# shellcheck source=components/sources/pebbleDb/carriedFiles.sh
. /job/carriedFiles.sh
# shellcheck source=components/sources/pebbleDb/copyToRaft.sh
. /job/copyToRaft.sh

# --- 1. Examine what an earlier run has left ---
require_access "$EXIT_FOLDER_NOT_ACCESSIBLE"
mkdir -p "$KEEP"
complete_promotion
refuse_missing_raft_store
if has_installed_store; then
  compare_files
  if is_raft_store_used; then refuse_used_raft_store; fi
  rm -rf "$KEEP/promoting" "$KEEP/incoming" "$KEEP/guard"
  if [ "$comparison" != written ]; then
    set_fence
    finish "$EXIT_OK" "$(cat "$KEEP/carried")"
  fi
  echo "a server has opened the PebbleDB store since it was copied to Raft, so it is copied again"
fi

# --- 2. Check the source ---
has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
prepare_for_stop
has_installed_store || clear_unused_raft_files

# --- 3. Copy the entries to Raft, and verify them ---
started=$(date +%s)
write_file_manifest "$SOURCE" "$WORK/source.manifest" 2> /dev/null ||
  finish "$EXIT_STORE_NOT_READ" '{"problem":"store-not-read","why":"a file could not be read"}'
copy_entries_to_raft "$SOURCE" "$STORE/LOCK"
copySeconds=$(($(date +%s) - started))
read_both_stores "$SOURCE"
start_volume_copy
# shellcheck disable=SC2317 # finish calls this function.
before_finish() { discard_incoming; }
compare_manifests
# The server's pod must get this memory back, and removing many files takes long enough to begin it here.
rm -rf "$WORK/back" 2> /dev/null &

# --- 4. Check that nothing has changed ---
write_file_manifest "$SOURCE" "$WORK/source.now" 2> /dev/null && cmp -s "$WORK/source.manifest" "$WORK/source.now" ||
  finish "$EXIT_SOURCE_CHANGED" '{"problem":"source-changed"}'
before_finish() { :; }
finish_volume_copy

# --- 5. Write the markers, and rename the new store into place ---
digest=$(sha256sum < "$WORK/expected" | cut -d' ' -f1)
install_store
[ "$superseded" = no ] || result="${result%?},\"superseded\":true}"
finish "$EXIT_OK" "$result"
