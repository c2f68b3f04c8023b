# shellcheck shell=sh
# Functions for the rollback, shared by trialBack.sh and carryBack.sh. They extract the entries of a Raft
# store into a file storage in the work folder, check that no entry was lost or renamed, and replace Raft's
# mount tables. They write nothing to the volume, and no marker file.

EXIT_INVALID_FILE_NAME=21
EXIT_EXTRACTION_FAILED=23
EXIT_NO_SPACE=24

FILES=$WORK/files
# The folder in which trialBack.sh stores the mount tables for file storage, and the list of Raft's tables
# that they replace.
# shellcheck disable=SC2034 # The scripts that source this file use it.
TABLES=$KEEP/file-tables

# Succeeds if migrate failed because the name of an entry is not valid as a file name.
failed_on_file_name() {
  if cause_is_hidden "$WORK/files.log"; then
    # Reading an entry from an open Raft database cannot fail. So if the work folder still accepts a file, the
    # only possible cause is a name.
    (echo probe > "$WORK/probe") 2> /dev/null
  else
    without_copied_entries "$WORK/files.log" | grep -Eq 'name too long|parent references|(not|is) a directory|file exists'
  fi
}

# Extracts the Raft store in folder $1, which migrate may modify, into $FILES, and sets $copied to the number
# of entries. migrate reports success even if it has lost or renamed an entry, so this function looks for a
# file for each key in migrate's log.
extract_raft_store() {
  raft_to_files "$1" || {
    ! failed_on_file_name || finish "$EXIT_INVALID_FILE_NAME" '{"problem":"unfit-name"}'
    finish "$EXIT_EXTRACTION_FAILED" "{\"problem\":\"migrate-failed\",\"why\":\"$(classify_failure "$WORK/files.log")\"}"
  }
  (cd "$FILES" && find . -type f -name '_*') > "$WORK/files.list" 2> /dev/null || finish "$EXIT_EXTRACTION_FAILED" '{"problem":"migrate-failed"}'
  copied=$(grep -c 'copied key' "$WORK/files.log" || true)
  # The log puts a key with special characters in quotes. A key that also has escape sequences cannot be
  # looked up, so it is only counted and checked for "//" and "/./".
  missing=$(awk '
    FILENAME == ARGV[1] { at = match($0, "/_[^/]*$"); there[substr($0, 3, at - 2) substr($0, at + 2)]; next }
    (at = index($0, "copied key: path=")) {
      name = substr($0, at + 17)
      if (name ~ /^".*"$/) name = substr(name, 2, length(name) - 2)
      if (index(name, "\\") ? name ~ /\/\.?\// : !(name in there)) n++
    }
    END { print n + 0 }' "$WORK/files.list" "$WORK/files.log")
  files=$(wc -l < "$WORK/files.list")
  [ "$missing" -eq 0 ] && [ "$files" -eq "$copied" ] ||
    finish "$EXIT_INVALID_FILE_NAME" "{\"problem\":\"unfit-name\",\"copied\":$copied,\"files\":$files,\"missing\":$missing}"
}

# Prints the SHA-256 and path of each entry of Raft's mount tables in $FILES, sorted. On Raft, a mount table
# is a folder with one entry for each mount.
hash_raft_mount_tables() {
  (cd "$FILES" && for folder in core namespaces/*/core; do
    for name in mounts auth local-mounts local-auth; do
      [ ! -d "$folder/$name" ] || find "$folder/$name" -type f -exec sha256sum '{}' +
    done
  done) | sort
}

# Makes $FILES usable as file storage: removes Raft's own entries, and replaces Raft's mount tables with those
# in folder $1. If Raft's tables stayed, a later migration to Raft would bring back mounts that were removed
# in between.
convert_to_file_storage() {
  for folder in "$FILES"/core "$FILES"/namespaces/*/core; do
    for name in mounts auth local-mounts local-auth; do rm -rf "${folder:?}/$name" "$folder/_$name"; done
  done
  rm -rf "$FILES/core/leader" "$FILES/core/raft" "$FILES/autopilot"
  cp -R "$1/." "$FILES/"
}

# Refuses unless the data volume has the bytes and inodes for $FILES, plus 4 MiB for the marker files. A folder
# takes no space in a work folder in memory, but a block on ext4, so each counts as much as $KEEP does, up to 4 KiB.
require_space_for_files() {
  sizes=$(find "$FILES" -exec stat -c '%b %F' '{}' + 2> /dev/null | awk -v folder="$(stat -c %b "$KEEP" 2> /dev/null || echo 8)" '
    { n += ($2 == "directory" && $1 == 0 ? (folder < 8 ? folder : 8) : $1) } END { printf "%.0f %d", n / 2, NR }')
  require_room "$EXIT_NO_SPACE" "$((${sizes% *} + 4096))" "${sizes#* }"
}
