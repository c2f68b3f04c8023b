# shellcheck shell=sh
# The parts of cleanup.sh that depend on file storage. They remove only entries in OpenBao's own places (storageFiles.sh) or
# in workflows/, the old server's locks, and the folders that are then empty. The user's files between the entries stay.
# It reads the marker file carried.manifest (promote.sh), and writes none.

# shellcheck source=storageFiles.sh
. /job/storageFiles.sh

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

# Sets $removed and $kept to the numbers of migrated entries that it has removed, and that have changed since and stay.
# shellcheck disable=SC2034 # cleanup.sh reads both.
remove_old_store() {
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

# Removes the entries of the file storage in folder $1, which a rollback has replaced, and adds their number to $earlier.
remove_earlier_storage() {
  [ -d "$1" ] && [ ! -L "$1" ] && [ ! -L "${1%/*}" ] && cd "$1" 2> /dev/null || return 0
  list_own_entries > "$WORK/remove"
  remove_listed "$WORK/remove"
  earlier=$((earlier + $(wc -l < "$WORK/remove")))
  {
    list_paths . -depth -type d | sed 's|^[.]/||; s|$|/|' | LC_ALL=C grep -aE "^($OWN_PATH)" | tr '\n' '\0' | xargs -0 -r rmdir || true
    for name in $OWN_FOLDERS; do rmdir "$name" || true; done
    cd "$KEEP" || exit
    rmdir "$1" || true
  } 2> /dev/null
}

remove_earlier_stores() {
  for storage in "$KEEP"/rolled-back/*/file-storage; do remove_earlier_storage "$storage"; done
}

report_old_files() {
  { [ "$kept" -eq 0 ] || echo; list_own_entries | grep -avxF core/_migration; } | report_if_any changed-entries
  outside_lines "$KEEP/carried.manifest" | LC_ALL=C grep -avE '^[^ ]+  workflows/' > "$WORK/outside" || true
  [ "$(count_existing "$WORK/outside")" -eq 0 ] || echo | report_if_any outside-entries
  for folder in .damaged-*; do [ ! -d "$folder" ] || list_paths "$folder" -type f; done | report_if_any damaged-entries
}
