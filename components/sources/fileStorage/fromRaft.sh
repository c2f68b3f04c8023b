# shellcheck shell=sh
# Makes a file storage from the entries of a Raft store in $FILES (extract.sh), for trialBack.sh and carryBack.sh. File storage
# keeps each mount table in a single entry, which only an unsealed server can write.
#
# Marker files in $KEEP that the trial writes for carryBack.sh
#   file-tables/files/    The mount tables for file storage, still encrypted.
#   file-tables/replaced  The SHA-256 and path of Raft's tables that those replace. It is written once files/ is on the disk.

EXIT_NO_SPACE=24
EXIT_TABLES_NOT_READ=31

FILE_TABLES=$KEEP/file-tables

# Makes $FILES usable as file storage, with the mount tables in folder $1. If Raft's tables stayed, a later migration to Raft
# would bring back mounts that were removed in between.
convert_to_file_storage() {
  remove_raft_entries
  exchange_mount_tables "$FILES" "$1"
}

# Refuses unless the data volume has the bytes and inodes for $FILES, plus 4 MiB for the marker files. A folder
# takes no space in a work folder in memory, but a block on ext4, so each counts as much as $KEEP does, up to 4 KiB.
require_room_for_store() {
  sizes=$(find "$FILES" -exec stat -c '%b %F' '{}' + 2> /dev/null | awk -v folder="$(stat -c %b "$KEEP" 2> /dev/null || echo 8)" '
    { n += ($2 == "directory" && $1 == 0 ? (folder < 8 ? folder : 8) : $1) } END { printf "%.0f %d", n / 2, NR }')
  require_room "$EXIT_NO_SPACE" "$((${sizes% *} + 4096))" "${sizes#* }"
}

# Keeps the trial of a rollback from holding a large store in memory twice. The trial needs only the mount tables from Raft, but
# bao operator migrate copies every entry to its destination, $WORK/back. So the folders there are links to the extracted files
# in $FILES, which the copy overwrites. No folder core/ is linked, because the test servers on file storage must use the
# original keyring, as the server does after the real rollback.
share_folders_with_back() {
  for folder in "$FILES"/* "$FILES"/namespaces/*/*; do
    case ${folder##*/} in core | namespaces) continue ;; esac
    link=$WORK/back/${folder#"$FILES"/}
    [ ! -d "$folder" ] || { mkdir -p "${link%/*}" && ln -s "$folder" "$link"; }
  done
}

# Builds the store of the trial's last two servers in $WORK/file. The program has merged the mount tables in $WORK/raft.
make_trial_store() {
  share_folders_with_back
  # The entries are written one at a time, because writing NAME overwrites the file of NAME.temp.
  run_migrate /job/back.hcl "$WORK/back.log" 1 ||
    finish "$EXIT_TABLES_NOT_READ" "{\"problem\":\"tables-not-read\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
  mkdir -p "$WORK/tables"
  hash_mount_tables "$WORK/back" | cut -c67- | while IFS= read -r table; do
    mkdir -p "$WORK/tables/${table%/*}" && cp "$WORK/back/$table" "$WORK/tables/$table"
  done
  rm -rf "$WORK/raft" "$WORK/back" "$VIEW"
  hash_raft_mount_tables "$FILES" > "$WORK/replaced"
  convert_to_file_storage "$WORK/tables"
  build_isolated_view "$FILES"
  # The servers may write through the links, because nothing reads $FILES afterwards.
  mv "$VIEW" "$WORK/file"
}

# Saves the mount tables of a trial that has passed, and sets $tables to their number. The list `replaced` is written last,
# because it shows that the tables are complete.
# shellcheck disable=SC2034 # trialBack.sh reads $tables.
save_trial_results() {
  rm -rf "$FILE_TABLES/replaced" "$FILE_TABLES"
  { mkdir -p "$FILE_TABLES" && cp -R "$WORK/tables" "$FILE_TABLES/files" && flush_volume && cp "$WORK/replaced" "$FILE_TABLES/replaced"; } 2> /dev/null ||
    { rm -rf "$FILE_TABLES/replaced" "$FILE_TABLES"; finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'; }
  flush "$FILE_TABLES/replaced" "$FILE_TABLES"
  tables=$(find "$FILE_TABLES/files" -type f | wc -l)
}
