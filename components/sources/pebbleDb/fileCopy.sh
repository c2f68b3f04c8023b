#!/bin/sh
# Makes the backup copy of the PebbleDB store, on the same volume, while the server may be running. It does not change the store.
#
# 1. Refuse now what would make carry.sh fail during the outage: a missing tool, or somebody else's Raft store.
# 2. Refuse if the volume has too little room for the copy and for Raft.
# 3. Copy the store to backup.partial/ (liveCopy.sh), and read every entry of that copy, which shows that it opens.
#    If no server could be unsealed on it, cure it (staleTables.sh).
# 4. Rename the copy to backup/. The user's files are not copied, and the result names them (usersFiles.sh).
#
# backupCopy.sh lists the marker files. It never prints the name of an entry, because the names of KV v1 secrets are not encrypted.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut date df du find grep head id ln mkdir mv readlink rm sed sha256sum sleep sort stat sync tail tr wc xargs
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=backupCopy.sh
. /job/backupCopy.sh
# shellcheck source=components/sources/pebbleDb/entries.sh
. /job/entries.sh
# shellcheck source=components/sources/pebbleDb/liveCopy.sh
. /job/liveCopy.sh
# shellcheck source=components/sources/pebbleDb/usersFiles.sh
. /job/usersFiles.sh

# Replaces the copy with a new store on which a server can be unsealed. It lacks the issuers of identity tokens.
cure_backup() {
  cure_tables "$WORK/entries" && write_manifest "$WORK/entries" "$WORK/cured.manifest" && copy_store file "$WORK/entries" pebbledb "$WORK/cured" ||
    finish "$EXIT_STORE_NOT_READ" "{\"problem\":\"store-not-read\",\"why\":\"$(classify_failure "$WORK/cured.log")\"}"
  rm -rf "$PARTIAL" && mkdir "$PARTIAL" && copy_store_files "$WORK/cured" "$PARTIAL" || finish "$EXIT_CANNOT_WRITE" "$not_copied"
  has_entries_of "$PARTIAL" "$WORK/cured.manifest" || finish "$EXIT_STORE_NOT_READ" '{"problem":"store-not-read","why":"the copy differs"}'
}

begin_backup
refuse_foreign_raft_store

# An earlier backup copy is gone before the Raft store needs its room (hazard F33).
used=$(measure_store)
old=0
[ ! -d "$KEEP/backup" ] || old=$(du -sk "$KEEP/backup" | cut -f1)
[ "$old" -le "$used" ] || old=$used
require_room "$EXIT_CANNOT_WRITE" "$((used * (1 + RAFT_ROOM_FACTOR) + 65536 - old))" "$(list_files "$STORE" | wc -l)"

copy_live_store "$PARTIAL"
require_entries "$PARTIAL" "$WORK/entries"
! has_stale_tables "$WORK/entries" || cure_backup
write_file_manifest "$PARTIAL" "$WORK/copy"
interruptible flush_volume
complete_backup "$WORK/copy"

digest=$(sha256sum < "$WORK/copy" | cut -d' ' -f1)
# The format is %.0f, because BusyBox's awk limits %d to 2 GiB.
bytes=$(print_entry_sizes "$WORK/entries" | awk '{ n += $1; if ($1 > m) m = $1 } END { printf "%.0f %.0f", n, m }')
finish "$EXIT_OK" "{\"entries\":$copied,\"manifest\":\"$digest\",\"bytes\":${bytes% *},\"largest\":${bytes#* },\"freeKiB\":$free$(other_files_fact)}"
