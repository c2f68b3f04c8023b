#!/bin/sh
# Makes the backup copy of the file storage, on the same volume, while the server may be running. It does not
# change the entries.
#
# 1. Refuse now what would make carry.sh fail during the outage: a missing tool, a migration lock, somebody
#    else's Raft store, or an entry that is unreadable or has a line break in its name. Count the damaged entries.
# 2. Refuse if the volume has too few free bytes or inodes.
# 3. Copy all entries to backup.partial/. Copy again those that have changed meanwhile, up to three times, and
#    sync. The folder is removed if the script fails or is terminated.
# 4. Rename the copy to backup/. An earlier copy is replaced only if the new one has no damaged entry.
# storageFiles.sh says which files are entries. The user's files are not copied, and the result names them (otherFiles.sh).
#
# backupCopy.sh lists the marker files.
#
# It never prints the name of an entry, because the names of KV v1 secrets are not encrypted.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_MIGRATION_LOCK=21
EXIT_MANIFEST_WITHOUT_KEYRING=23
EXIT_LINE_BREAK_IN_NAME=26
EXIT_MISSING_TOOL=29

# Also require the tools that carry.sh needs for the copy to Raft during the outage, so that a missing tool is
# found while OpenBao is still available.
require_tools "$EXIT_MISSING_TOOL" basename cat cmp cp cut date find grep head id ln mkdir mv rm sha256sum sleep sort stat sync tail tr wc xargs \
  awk df du readlink sed
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=liveStorage.sh
. /job/liveStorage.sh
# shellcheck source=liveCopy.sh
. /job/liveCopy.sh
# shellcheck source=backupCopy.sh
. /job/backupCopy.sh
# shellcheck source=usersFiles.sh
. /job/usersFiles.sh

# Writes the manifest of the file storage in folder $1 to file $2: one line for each entry, with the SHA-256
# of its encrypted file and its path.
# shellcheck disable=SC2317 # It is called through interruptible.
write_manifest() {
  # A running server may remove a file between find and sha256sum.
  (cd "$1" && find_entries -print0 | hash_entries) 2> /dev/null | sort > "$2"
}

begin_backup
# Refuse a leftover lock of `bao operator migrate` now. carry.sh checks that, too, but only when the server is already
# stopped (hazard F17).
[ ! -e "$DATA/core/_migration" ] || finish "$EXIT_MIGRATION_LOCK" '{"problem":"migration-lock"}'
refuse_foreign_raft_store
require_readable_entries "$EXIT_CANNOT_READ" "$EXIT_LINE_BREAK_IN_NAME"

# The volume needs room for the backup copy and a margin. Later it also needs bytes for the Raft store, and
# inodes for the copy of the trial migration (hazard F33). An earlier backup copy is gone by then.
measure_storage
old=0 old_inodes=0
if [ -d "$KEEP/backup" ]; then
  old=$(du -sk "$KEEP/backup" | cut -f1)
  old_inodes=$(find "$KEEP/backup" | wc -l)
fi
need=$((used * 5 / 2 + 65536 - old))
[ "$need" -ge "$((used + 65536))" ] || need=$((used + 65536))
[ "$old_inodes" -le "$used_inodes" ] || old_inodes=$used_inodes
require_room "$EXIT_CANNOT_WRITE" "$need" "$((used_inodes * 2 - old_inodes))"

mkdir -p "$PARTIAL" 2> /dev/null || finish "$EXIT_CANNOT_WRITE" "$not_copied"
# The time of this empty file records the start of the copy. An entry that is not newer than this file is
# unchanged in the copy, so carry.sh can take its SHA-256 from the backup's manifest.
: > "$PARTIAL.begun"
copy_storage "$PARTIAL" files || finish "$EXIT_CANNOT_WRITE" "$not_copied"

# Copies the entries in which the source's manifest $1 differs from the copy's manifest $2, and sets $changed to their number.
copy_differences() {
  awk 'FILENAME == ARGV[1] { copied[$0]; next } !($0 in copied)' "$2" "$1" > "$WORK/differ"
  changed=$(wc -l < "$WORK/differ")
  manifest_paths "$WORK/differ" > "$WORK/again"
  copy_listed_entries "$PARTIAL" < "$WORK/again" || finish "$EXIT_CANNOT_WRITE" "$not_copied"
}

# Writes the manifest of those entries in folder $1 that $WORK/again lists to file $2.
# shellcheck disable=SC2317 # It is called through interruptible.
write_recent_manifest() {
  (cd "$1" && sort -u "$WORK/again" | tr '\n' '\0' | xargs -0 -r sha256sum --) > "$2" 2> /dev/null || true
}

# The first round compares every entry. Up to two more compare only those that differed, or have been written meanwhile.
interruptible write_manifest "$DATA" "$WORK/source"
interruptible write_manifest "$PARTIAL" "$WORK/copy"
copy_differences "$WORK/source" "$WORK/copy"
for _ in 2 3; do
  [ "$changed" -gt 0 ] || break
  on_volume find_entries -newer "$PARTIAL.begun" 2> /dev/null | cut -c3- >> "$WORK/again"
  interruptible write_recent_manifest "$DATA" "$WORK/recent.source"
  interruptible write_recent_manifest "$PARTIAL" "$WORK/recent.copy"
  copy_differences "$WORK/recent.source" "$WORK/recent.copy"
done
remove_unfinished_writes "$PARTIAL"
interruptible sync

interruptible write_manifest "$PARTIAL" "$WORK/copy"
for manifest in source copy; do
  grep -q '  core/_keyring$' "$WORK/$manifest" || finish "$EXIT_MANIFEST_WITHOUT_KEYRING" '{"problem":"manifest-without-keyring"}'
done
count=$(wc -l < "$WORK/copy")
digest=$(sha256sum < "$WORK/copy" | cut -d' ' -f1)
# A .temp file is damage only if it has stayed since the copy began. BusyBox compares whole seconds, so a file
# that the server is just writing can look that old during the first second.
temp=$(count_crash_leftovers ! -newer "$PARTIAL.begun")
[ "$temp" -eq 0 ] || { sleep 1 && temp=$(count_crash_leftovers ! -newer "$PARTIAL.begun"); }
# The format is %.0f, because BusyBox's awk limits %d to 2 GiB.
bytes=$(cd "$PARTIAL" && find . -type f -name '_*' -exec stat -c '%s' '{}' + | awk '{ n += $1; if ($1 > m) m = $1 } END { printf "%.0f %.0f", n, m }')
# A copy with damaged entries does not replace the earlier backup copy, which may have good versions of them. Step
# file-copy then refuses to continue, because the result reports the damage.
if [ "$((zero + malformed + temp))" -eq 0 ] || [ ! -f "$KEEP/backup.manifest" ]; then
  complete_backup "$WORK/copy"
fi
finish "$EXIT_OK" "{\"entries\":$count,\"manifest\":\"$digest\",\"moving\":$changed,\"zeroByte\":$zero,\"malformed\":$malformed,\"temp\":$temp,\"bytes\":${bytes% *},\"largest\":${bytes#* },\"freeKiB\":$free$(other_files_fact)}"
