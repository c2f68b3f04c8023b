# shellcheck shell=sh
# Extracts the entries of a Raft or PebbleDB store into files in the work folder, where they can be hashed, counted and left
# out. It needs migrate.sh. It writes nothing to the volume, and no marker file.

EXIT_INVALID_FILE_NAME=21
EXIT_NO_KEYRING=22
EXIT_EXTRACTION_FAILED=23

# The exit statuses of extract_entries.
EXTRACTION_FAILED=1 UNFIT_NAME=2

FILES=$WORK/files

# Succeeds if migrate's log $1 shows a failure at the name of an entry that is not valid as a file name.
failed_on_file_name() {
  if cause_is_hidden "$1"; then
    # Reading an entry that has just been listed cannot fail. So if the work folder still accepts a file, the
    # only possible cause is a name.
    (echo probe > "$WORK/probe") 2> /dev/null
  else
    without_copied_entries "$1" | grep -Eq 'name too long|parent references|(not|is) a directory|file exists'
  fi
}

# Extracts the store of type $1 in folder $2, which migrate may modify, into the folder $3, and lists the files in $3.list. It
# sets $copied to the number of entries. migrate reports success even if it has lost or renamed an entry, so this function looks
# for a file for each key in migrate's log.
extract_entries() {
  name_facts=
  copy_store "$1" "$2" file "$3" || {
    ! failed_on_file_name "$3.log" || return "$UNFIT_NAME"
    return "$EXTRACTION_FAILED"
  }
  (cd "$3" && find . -type f -name '_*') > "$3.list" 2> /dev/null || return "$EXTRACTION_FAILED"
  copied=$(grep -c 'copied key' "$3.log" || true)
  # The log puts a key with special characters in quotes. A key that also has escape sequences cannot be
  # looked up, so it is only counted and checked for "//" and "/./".
  missing=$(awk '
    FILENAME == ARGV[1] { at = match($0, "/_[^/]*$"); there[substr($0, 3, at - 2) substr($0, at + 2)]; next }
    (at = index($0, "copied key: path=")) {
      name = substr($0, at + 17)
      if (name ~ /^".*"$/) name = substr(name, 2, length(name) - 2)
      if (index(name, "\\") ? name ~ /\/\.?\// : !(name in there)) n++
    }
    END { print n + 0 }' "$3.list" "$3.log")
  files=$(wc -l < "$3.list")
  name_facts=",\"copied\":$copied,\"files\":$files,\"missing\":$missing"
  [ "$missing" = 0 ] && [ "$files" -eq "$copied" ] || return "$UNFIT_NAME"
}

# Extracts the Raft store in $WORK/source into $FILES, or ends the script.
extract_raft_store() {
  extract_entries raft "$WORK/source" "$FILES" || {
    [ "$?" -ne "$UNFIT_NAME" ] || finish "$EXIT_INVALID_FILE_NAME" "{\"problem\":\"unfit-name\"$name_facts}"
    finish "$EXIT_EXTRACTION_FAILED" "{\"problem\":\"migrate-failed\",\"why\":\"$(classify_failure "$FILES.log")\"}"
  }
  rm -rf "$WORK/source"
  [ -f "$FILES/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
}

# Copies the Raft store of a stopped server to $WORK/source, or ends the script with exit code $1.
copy_stopped_raft_store() {
  mkdir -p "$WORK/source"
  cp "$DATA/vault.db" "$WORK/source/" 2> "$WORK/source.log" ||
    finish "$1" "{\"problem\":\"copy-failed\",\"why\":\"$(classify_failure "$WORK/source.log")\"}"
}

# Removes the entries that describe the Raft cluster from $FILES.
remove_raft_entries() {
  rm -rf "$FILES/core/leader" "$FILES/core/raft" "$FILES/autopilot"
}
