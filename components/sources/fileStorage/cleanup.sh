#!/bin/sh
# Removes the old file storages and their copies from the volume of openbao-0, while the server runs on Raft.
#
# 1. Refuse unless the volume has a Raft store and the manifest that carry.sh wrote.
# 2. Remove each entry in OpenBao's own places (storageFiles.sh) or in workflows/ whose path and SHA-256 are in
#    that manifest, because those entries are known to have been copied to Raft.
# 3. Remove the old server's locks, and the folders that are now empty.
# 4. Remove the copies made by the backup, the trials, a repair and an unfinished rollback.
# 5. Remove the entries in OpenBao's own places from each file storage that a rollback has replaced. The
#    rollback verified its successor, and the user's files that lie between them stay.
# 6. Report each kind of copy that is left.
# Every other file stays, including the fence file and each Raft store, whether in use or set aside. After a
# crash, the script can simply run again.
#
# Marker files in $KEEP: it reads carried.manifest (carry.sh) and returning (carryBack.sh), and removes those of
# fileCopy.sh and trial.sh. It never prints the name of an entry.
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

# Removes the files that the list $1 names, one on each line.
remove_listed() {
  tr '\n' '\0' < "$1" | xargs -0 -r rm -f -- 2> /dev/null || refuse_read_only
}

# Runs find with the given arguments, and prints one line for each path. A line break in a path becomes the byte 1, so
# that no part of a name is taken for another file.
list_paths() {
  find "$@" -print0 2> /dev/null | tr '\n\0' '\001\n'
}

# Prints the entries in OpenBao's own places below the current folder.
list_own_entries() {
  for name in $OWN_FOLDERS; do
    [ ! -d "$name" ] || [ -L "$name" ] || list_paths "$name" -type f -name '_*' ! -path '*..*'
  done | LC_ALL=C grep -aE "^($OWN_PATH)" || true
}

# Prints the lines of the manifest about the entries that the cleanup may remove. OpenBao 2.6 keeps its workflows outside
# its own places. The manifests of release 1.4.0 and earlier would also list a copy of the store in a folder of that name.
removable_lines() {
  own_lines "$KEEP/carried.manifest"
  LC_ALL=C grep -aqE '^[^ ]+  workflows/(.*/)?_keyring$' "$KEEP/carried.manifest" ||
    LC_ALL=C grep -aE '^[^ ]+  workflows/' "$KEEP/carried.manifest" || true
}

# Prints the number of paths in the manifest $1 that still exist.
count_existing() {
  manifest_paths "$1" | while IFS= read -r path; do [ ! -f "$path" ] || echo exists; done | wc -l
}

remove_migrated_entries() {
  removable_lines > "$WORK/manifest"
  sha256sum -c "$WORK/manifest" 2> /dev/null | unescape | sed -n 's/: OK$//p' | grep -avF /../ > "$WORK/remove" || true
  removed=$(wc -l < "$WORK/remove")
  remove_listed "$WORK/remove"
  kept=$(count_existing "$WORK/manifest")

  # Remove the old server's lock and leader entries separately. No manifest lists them, because they describe a
  # running server and are not data.
  rm -rf -- core/_lock core/leader 2> /dev/null || refuse_read_only
  # Remove the folders of these entries that are now empty. rmdir refuses the others. Not every BusyBox has find's -empty and
  # -delete.
  {
    manifest_paths "$WORK/manifest" | cut -d/ -f1,2 | sort -u | find_in_paths -depth -type d -print0 | xargs -0 -r rmdir || true
    manifest_paths "$WORK/manifest" | cut -d/ -f1 | sort -u | tr '\n' '\0' | xargs -0 -r rmdir || true
  } 2> /dev/null
}

# The marker files that declare a copy complete are removed first, so that a half-deleted copy never looks complete.
remove_copies() {
  cd "$KEEP"
  rm -f backup.manifest backup.begun backup.partial.manifest tables.replaced raft-tls.sum file-tables/replaced 2> /dev/null ||
    refuse_read_only
  flush_volume
  rm -rf backup backup.partial* tables tables.partial trial raft-tls file-tables damaged restoring 2> /dev/null || refuse_read_only
  # With the marker `returning`, outgoing/ would be a part of the only file storage that has the writes made on Raft.
  [ -f returning ] || rm -rf outgoing outgoing.folders outgoing.deleted 2> /dev/null || refuse_read_only
}

# Removes the entries of the file storage in folder $1, which a rollback has replaced, and adds their number to $earlier.
remove_earlier_storage() {
  [ -d "$1" ] && [ ! -L "$1" ] && [ ! -L "${1%/*}" ] && cd "$1" 2> /dev/null || return 0
  list_own_entries > "$WORK/remove"
  remove_listed "$WORK/remove"
  earlier=$((earlier + $(wc -l < "$WORK/remove")))
  {
    list_paths . -depth -type d | sed 's|^[.]/||; s|$|/|' | LC_ALL=C grep -aE "^($OWN_PATH)" | tr '\n' '\0' | xargs -0 -r rmdir || true
    for name in $OWN_FOLDERS; do rmdir "$name" || true; done
    cd "$KEEP"
    rmdir "$1" || true
  } 2> /dev/null
}

# Prints the name $1 as an item of a JSON list if standard input has a line.
report_if_any() {
  [ "$(wc -l)" -eq 0 ] || printf '"%s",' "$1"
}

# Prints the kinds of copies that are left, as run/state/remainingCopies.ts names them.
report_left() {
  cd "$DATA"
  { [ "$kept" -eq 0 ] || echo; list_own_entries | grep -avxF core/_migration; } | report_if_any changed-entries
  outside_lines "$KEEP/carried.manifest" | LC_ALL=C grep -avE '^[^ ]+  workflows/' > "$WORK/outside" || true
  [ "$(count_existing "$WORK/outside")" -eq 0 ] || echo | report_if_any outside-entries
  for folder in .damaged-*; do [ ! -d "$folder" ] || list_paths "$folder" -type f; done | report_if_any damaged-entries
  cd "$KEEP"
  for name in rolled-back superseded unknown-stores old-raft; do
    [ ! -d "$name" ] || list_paths "$name" -type f '(' -name vault.db -o -name raft.db ')' ! -path '*/file-storage/*' | report_if_any "$name"
  done
  [ ! -d rolled-back ] ||
    list_paths rolled-back ! -type d '(' -path '*/file-storage/*' -o -name '_*' ! -name _migration ')' | report_if_any rolled-back-files
}

cd "$DATA"
remove_migrated_entries
remove_copies
earlier=0
for storage in "$KEEP"/rolled-back/*/file-storage; do remove_earlier_storage "$storage"; done
sync
left=$(report_left)
finish "$EXIT_OK" "{\"removed\":$removed,\"kept\":$kept,\"earlier\":$earlier,\"left\":[${left%,}]}"
