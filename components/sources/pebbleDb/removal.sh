# shellcheck shell=sh
# The parts of cleanup.sh that depend on PebbleDB. The store's folder and its fence file stay, so that a server with the old config
# does not start empty. It reads the marker file carried.manifest (promote.sh), and writes the fence if that is missing.

# shellcheck source=guardFiles.sh
. /job/guardFiles.sh
# shellcheck source=components/sources/pebbleDb/carriedFiles.sh
. /job/carriedFiles.sh

# This limit keeps the result far below the 4096 bytes of a termination message.
MOST_OUTDATED_FOLDERS=5

# Sets $removed and $kept to the numbers of files that it has removed, and that stay. The files are useful only together, so all of
# them stay if a server has opened the store since the copy.
# shellcheck disable=SC2034 # cleanup.sh reads both.
remove_old_store() {
  set_fence
  compare_files
  removed=0 kept=$(list_files "$STORE" | wc -l)
  [ "$comparison" != written ] || return 0
  list_files "$STORE" | awk 'FILENAME == ARGV[1] { carried[$2]; next } $1 in carried' "$KEEP/carried.manifest" - > "$WORK/remove"
  (cd "$STORE" && remove_listed "$WORK/remove") || refuse_read_only
  removed=$(wc -l < "$WORK/remove") kept=0
}

remove_earlier_stores() {
  for store in "$KEEP"/rolled-back/*/replaced-store; do
    [ -d "$store" ] && [ ! -L "$store" ] && [ ! -L "${store%/*}" ] || continue
    earlier=$((earlier + $(list_files "$store" | wc -l)))
    rm -rf "$store" 2> /dev/null || refuse_read_only
  done
  list_outdated_folders > "$WORK/outdated"
  outdated=$(awk -v most="$MOST_OUTDATED_FOLDERS" 'NR <= most { printf "%s\"%s\"", (NR > 1 ? "," : ""), $0 }' "$WORK/outdated")
  # shellcheck disable=SC2034 # cleanup.sh reads it.
  [ -z "$outdated" ] || cleanup_facts=",\"outdatedIn\":[$outdated]"
}

# Succeeds if the Raft store has a mount of the file storage in folder $1, and so descends from it. The UUID of a mount is
# random, and is not encrypted.
is_original_of_store() {
  # shellcheck disable=SC2231 # UUID_GLOB is meant as a pattern.
  for mount in "$1"/logical/$UUID_GLOB; do [ ! -d "$mount" ] || echo "${mount##*/}"; done > "$WORK/mounts"
  [ -s "$WORK/mounts" ] && LC_ALL=C tr -cd 'a-f0-9\n-' < "$DATA/vault.db" | grep -qFf "$WORK/mounts"
}

# Prints the folders with the file storage from which PebbleDB was converted. Only the user can decide to delete it.
list_outdated_folders() (
  cd "$DATA" || exit
  for folder in . * */*; do
    [ ! -f "$folder/core/_keyring" ] || [ -L "$folder" ] || [ "${#folder}" -gt 200 ] || ! is_original_of_store "$folder" ||
      { as_json_text "$folder" && echo; }
  done
)

report_old_files() {
  [ "$kept" -eq 0 ] || echo | report_if_any changed-entries
  report_if_any outdated-files < "$WORK/outdated"
}
