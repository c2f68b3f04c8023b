# shellcheck shell=sh
# Reads the entries of a PebbleDB store into files in the work folder. It needs migrate.sh. No marker file is read or written.
#
# migrate rewrites the files of the store that it opens. So it gets a folder of symbolic links, in which it can create and delete
# files. The links to the real store lead through a read-only mount.

# shellcheck source=extract.sh
. /job/extract.sh
# shellcheck source=components/sources/pebbleDb/staleTables.sh
. /job/staleTables.sh

EXIT_UNFIT_NAME=42
EXIT_STORE_NOT_READ=43
EXIT_NO_FILE_BACKEND=44

# Extracts the store in folder $1 into the new folder $2, and has the results of extract_entries. With $3, the path of the store's
# file LOCK on a writable mount, it fails while a server has the store open.
read_entries() {
  mkdir "$2.links" && list_files "$1" | while read -r name; do printf '%s\0' "$1/$name"; done | link_into "$2.links" &&
    { [ -z "${3:-}" ] || ln -s "$3" "$2.links/LOCK"; } || return "$EXTRACTION_FAILED"
  read_status=0
  extract_entries pebbledb "$2.links" "$2" || read_status=$?
  rm -rf "$2.links"
  return "$read_status"
}

# Ends the script after read_entries has failed with the status $1 for the folder $2.
fail_read() {
  [ "$1" -ne "$UNFIT_NAME" ] || finish "$EXIT_UNFIT_NAME" '{"problem":"unfit-name"}'
  # migrate looks for both kinds of storage before it copies anything.
  ! grep -q 'storage backend named: "file"' "$2.log" || finish "$EXIT_NO_FILE_BACKEND" '{"problem":"no-file-backend"}'
  why=$(classify_failure "$2.log")
  ! grep -qi 'resource temporarily unavailable' "$2.log" || why='a server has the store open'
  finish "$EXIT_STORE_NOT_READ" "{\"problem\":\"store-not-read\",\"why\":\"$why\"}"
}

# Like read_entries, but ends the script unless it has read an initialised store. migrate also succeeds on an empty folder.
require_entries() {
  read_entries "$@" || fail_read "$?" "$2"
  [ -f "$2/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
}

# Copies the store's files from folder $1 to folder $2.
copy_store_files() {
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  list_files "$1" | on_names "$1" /bin/sh -c 'exec cp "$@" "$0/"' "$2" 2> /dev/null
}

# Writes the manifest of the extracted entries in folder $1 to file $2: the SHA-256 and path of each.
# shellcheck disable=SC2002 # BusyBox's xargs must not read a file directly.
write_manifest() {
  (cd "$1" && find . -type f -print0 > "$2.files" && cat "$2.files" | xargs -0 -r sha256sum > "$2.sums") 2> /dev/null &&
    [ "$(tr -cd '\0' < "$2.files" | wc -c)" -eq "$(wc -l < "$2.sums")" ] && sort "$2.sums" > "$2"
}

# Succeeds if the store in folder $1 has exactly the entries of the manifest $2.
has_entries_of() {
  read_entries "$1" "$WORK/again" && write_manifest "$WORK/again" "$2.again" && cmp -s "$2" "$2.again"
}

# Prints the size of each entry's file in folder $1.
print_entry_sizes() {
  find "$1" -type f -print0 2> /dev/null | xargs -0 -r stat -c %s 2> /dev/null
}
