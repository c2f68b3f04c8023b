#!/bin/sh
# Removes the old file storage and its copies from the volume of openbao-0, while the server runs on Raft.
#
# 1. Refuse unless the volume has a Raft store and the manifest that carry.sh wrote.
# 2. Remove each entry in OpenBao's own places (storageFiles.sh) whose path and SHA-256 are in that manifest,
#    because those entries are known to have been copied to Raft.
# 3. Remove the old server's locks, the folders that are now empty, and the copies made by the backup and the
#    trial migration.
# Every other file stays, including Raft's files, the fence file and $KEEP/damaged. After a crash, the script
# can simply run again.
#
# Marker files in $KEEP: it reads carried.manifest (carry.sh), and removes those of fileCopy.sh and trial.sh.
# It never prints the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_READ_ONLY=24
EXIT_MISSING_TOOL=27
EXIT_NO_RAFT_STORE=28
EXIT_NO_MANIFEST=29

require_tools "$EXIT_MISSING_TOOL" cut find grep rm rmdir sed sha256sum sort sync tr wc xargs
# shellcheck source=storageFiles.sh
. /job/storageFiles.sh

[ -f "$DATA/vault.db" ] && [ -f "$DATA/raft/raft.db" ] || finish "$EXIT_NO_RAFT_STORE" '{"problem":"no-raft-store"}'
[ -f "$KEEP/carried.manifest" ] || finish "$EXIT_NO_MANIFEST" '{"problem":"no-manifest"}'

# Ends the script after rm has failed. rm's own message is not used, because it contains the names of entries.
refuse_read_only() {
  finish "$EXIT_READ_ONLY" '{"problem":"read-only"}'
}

# Remove only the files whose path and content were verified to be on Raft. Any other file is not this
# program's to remove.
cd "$DATA"
own_lines "$KEEP/carried.manifest" > "$WORK/manifest"
sha256sum -c "$WORK/manifest" 2> /dev/null | unescape | sed -n 's/: OK$//p' | grep -avF /../ > "$WORK/remove" || true
removed=$(wc -l < "$WORK/remove")
tr '\n' '\0' < "$WORK/remove" | xargs -0 -r rm -f -- 2> /dev/null || refuse_read_only
kept=$(manifest_paths "$WORK/manifest" | while IFS= read -r path; do [ ! -f "$path" ] || echo kept; done | wc -l)

# Remove the old server's lock and leader entries separately. No manifest lists them, because they describe a
# running server and are not data.
rm -rf -- core/_lock core/leader 2> /dev/null || refuse_read_only
# Remove the folders of these entries that are now empty. rmdir refuses the others. Not every BusyBox has find's -empty and
# -delete.
{
  manifest_paths "$WORK/manifest" | cut -d/ -f1,2 | sort -u | find_in_paths -depth -type d -print0 | xargs -0 -r rmdir || true
  manifest_paths "$WORK/manifest" | cut -d/ -f1 | sort -u | tr '\n' '\0' | xargs -0 -r rmdir || true
} 2> /dev/null
# Remove the copies made by the backup and the trial migration. Each marker file that declares a copy complete
# is removed before that copy, so that a half-deleted copy never looks complete.
rm -rf "$KEEP/backup.manifest" "$KEEP/backup.begun" "$KEEP/backup" "$KEEP/backup.partial.manifest" "$KEEP"/backup.partial* \
  "$KEEP/tables.replaced" "$KEEP/tables" "$KEEP/trial" "$KEEP/raft-tls.sum" "$KEEP/raft-tls" 2> /dev/null || refuse_read_only
sync
finish "$EXIT_OK" "{\"removed\":$removed,\"kept\":$kept}"
