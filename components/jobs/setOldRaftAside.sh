#!/bin/sh
# Moves an existing Raft store aside on the volume of openbao-0, so that the next server starts on an empty
# one. No server may be running. It deletes no data. MIGRATION is the id of this migration. With LOOK_ONLY it
# only checks the image's tools, and a server may be running.
#
# 1. Return at once if this migration has already moved the store. Refuse if the markers or old-raft/ come
#    from another migration.
# 2. Set the fence file if the volume also has a file storage.
# 3. Rename vault.db, raft/ and node-id into $KEEP/old-raft.
#
# Marker files in $KEEP that it reads, and writes in this order
#   setting-aside  The renames have begun, so old-raft/ belongs to this migration. After a crash, the next run continues them.
#   lock           A copy of the fence file (guardFiles.sh).
#   fresh          The renames are complete, and setting-aside is removed. It contains the migration's id and the number of files in old-raft/.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_OLD_RAFT_OF_OTHER_MIGRATION=20
EXIT_MARKER_OF_OTHER_MIGRATION=21
EXIT_SERVER_RUNNING=22
EXIT_FILES_IN_BOTH_PLACES=23
EXIT_MISSING_TOOL=29

: "${MIGRATION:?}"
OLD=$KEEP/old-raft

# Also require the tools of finalSnapshot.sh and wipeFresh.sh.
require_tools "$EXIT_MISSING_TOOL" awk cmp cp find mkdir mv rm sleep stat sync wc
[ -z "${LOOK_ONLY:-}" ] || finish "$EXIT_OK" '{"tools":"all"}'
# shellcheck source=guardFiles.sh
. /job/guardFiles.sh

# Treat an empty marker file `fresh` as an unfinished run. Earlier releases did not sync that file, so a power
# failure at the end of their run can have left it empty.
if [ -f "$KEEP/fresh" ] && [ ! -s "$KEEP/fresh" ] && [ -d "$OLD" ]; then mv -f "$KEEP/fresh" "$KEEP/setting-aside"; fi
if [ -f "$KEEP/fresh" ]; then
  marker_id=
  read -r marker_id _ < "$KEEP/fresh" || :
  # Refuse if the marker file `fresh` has the id of another migration, as it does after a rollback by hand.
  # The Raft store at the root of the volume may then be the only one.
  [ "$marker_id" = "$MIGRATION" ] || finish "$EXIT_MARKER_OF_OTHER_MIGRATION" '{"problem":"mark-of-another-migration"}'
  # A run that was killed after its last rename leaves the marker file `setting-aside` behind.
  rm -f "$KEEP/setting-aside"
  # This migration has already moved the old store. Any Raft files at the root of the volume were created by a
  # server since, and step restore or step init examines them.
  finish "$EXIT_OK" '{"note":"set aside already"}'
fi

# An old store from an earlier migration must not be mixed with this one.
if [ -d "$OLD" ] && [ ! -f "$KEEP/setting-aside" ]; then finish "$EXIT_OLD_RAFT_OF_OTHER_MIGRATION" '{"problem":"old-raft-of-an-earlier-time"}'; fi
require_no_server "$EXIT_SERVER_RUNNING"
# Write the marker file `setting-aside` before creating old-raft/. Otherwise, after a crash between the two,
# the next run would attribute that folder to another migration.
mkdir -p "$KEEP"
: > "$KEEP/setting-aside"
mkdir -p "$OLD"
sync
# A server that started after an interrupted run has created new Raft files. Refuse, because this script
# cannot know whether they contain data that is needed.
duplicates=
for name in vault.db raft node-id; do
  [ ! -e "$DATA/$name" ] || [ ! -e "$OLD/$name" ] || duplicates="$duplicates $name"
done
[ -z "$duplicates" ] || finish "$EXIT_FILES_IN_BOTH_PLACES" "{\"problem\":\"there-twice\",\"names\":\"${duplicates# }\"}"
[ ! -f "$DATA/core/_keyring" ] || set_fence
moved=0
for name in vault.db raft node-id; do
  [ -e "$DATA/$name" ] || continue
  mv "$DATA/$name" "$OLD/$name"
  moved=$((moved + 1))
done
sync
old_files=$(find "$OLD" -type f | wc -l)
# The format is %.0f, because BusyBox's awk limits %d to 2 GiB.
bytes=$(find "$OLD" -type f -exec stat -c '%s' '{}' + | awk '{ n += $1 } END { printf "%.0f", n }')
printf '%s %d\n' "$MIGRATION" "$old_files" > "$KEEP/fresh.new"
flush "$KEEP/fresh.new"
mv "$KEEP/fresh.new" "$KEEP/fresh"
flush "$KEEP"
rm -f "$KEEP/setting-aside"
sync
finish "$EXIT_OK" "{\"moved\":$moved,\"files\":$old_files,\"bytes\":$bytes}"
