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
  list_files "$STORE" > "$WORK/remove"
  removed=0 kept=$(wc -l < "$WORK/remove")
  [ "$comparison" != written ] || return 0
  (cd "$STORE" && remove_listed "$WORK/remove") || refuse_read_only
  removed=$kept kept=0
}

remove_earlier_stores() {
  for store in "$KEEP"/rolled-back/*/replaced-store; do
    [ -d "$store" ] && [ ! -L "$store" ] && [ ! -L "${store%/*}" ] || continue
    earlier=$((earlier + $(list_files "$store" | wc -l)))
    rm -rf "$store" 2> /dev/null || refuse_read_only
  done
  outdated=$(list_outdated_folders | awk -v most="$MOST_OUTDATED_FOLDERS" 'NR <= most { printf "%s\"%s\"", (NR > 1 ? "," : ""), $0 }')
  # shellcheck disable=SC2034 # cleanup.sh reads it.
  [ -z "$outdated" ] || cleanup_facts=",\"outdatedIn\":[$outdated]"
}

# Prints the folders that have a file storage, as its conversion to PebbleDB leaves one. Only the user can decide to delete it.
list_outdated_folders() (
  cd "$DATA" || exit
  for folder in . * */*; do
    [ ! -f "$folder/core/_keyring" ] || [ -L "$folder" ] || [ "${#folder}" -gt 200 ] || { as_json_text "$folder" && echo; }
  done
)

report_old_files() {
  [ "$kept" -eq 0 ] || echo | report_if_any changed-entries
  list_outdated_folders | report_if_any outdated-files
}
