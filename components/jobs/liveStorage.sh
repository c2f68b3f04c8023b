# shellcheck shell=sh
# Functions that read the file storage while a server may write and delete its entries. A server replaces a file
# in one rename, so a reader gets either a complete version or the error that the file does not exist. Scripts
# source this file after migrate.sh. No marker file is read or written.

# The tools' error messages are matched below, and a damaged file is not text in any encoding.
export LC_ALL=C

# Prints the number of error messages in file $1 that a server's writes and deletes do not explain. The messages
# are never printed, because they contain the names of entries.
count_real_errors() {
  grep -acviE '(no such file( or directory)?|stale (nfs )?file handle|replaced while being copied)$' "$1" || true
}

# Runs find, with the given tests and actions, on each top-level folder of the file storage. The exit status is
# ignored, because find also fails if the server deletes a file meanwhile.
find_in_storage() {
  list_top_folders "$DATA" | while IFS= read -r name; do
    find "$DATA/$name" ! -path "$DATA/core/_migration" "$@" || true
  done
}

# Prints one word for each file at which the copy to Raft would fail. It leaves .temp files to
# filter_crash_leftovers.
# shellcheck disable=SC2002 # BusyBox's xargs must not read a file directly (see write_manifest in carry.sh).
classify_files() {
  find_in_storage -type f -name '_*' ! -name '*.temp' -print0 > "$WORK/entries"
  cat "$WORK/entries" | xargs -0 -r stat -c %s | sed -n 's/^0$/empty/p'
  cat "$WORK/entries" | xargs -0 -r grep -alvE "$ENTRY_PATTERN\$" | sed 's/.*/malformed/'
  # carry.sh verifies its copy with manifests that have one line for each entry.
  tr -cd '\n' < "$WORK/entries" | sed 's/.*/line-break/'
  # migrate also fails at a dangling symbolic link and at a name with two dots in a row, even if the file is
  # not an entry. A server creates neither, except in the .temp file for a name that ends in a dot.
  find_in_storage '(' -type l -o -name '*..*' ! -name '_*..temp' ')' | while IFS= read -r path; do
    case ${path##*/} in *..*) echo unreadable ;; *) [ -e "$path" ] || echo unreadable ;; esac
  done
}

# Reads every entry, and counts the files that are empty ($zero), are not in the format that a server writes
# ($malformed), cannot be read ($unreadable), or have a line break in their path ($line_breaks).
# shellcheck disable=SC2034 # The callers read the counts.
read_all_entries() {
  classify_files > "$WORK/findings" 2> "$WORK/read.errors"
  zero=$(grep -c empty "$WORK/findings" || true)
  malformed=$(grep -c malformed "$WORK/findings" || true)
  line_breaks=$(grep -c line-break "$WORK/findings" || true)
  sort -u "$WORK/read.errors" > "$WORK/distinct.errors"
  unreadable=$(($(grep -c unreadable "$WORK/findings" || true) + $(count_real_errors "$WORK/distinct.errors")))
}

# Runs read_all_entries. It ends the script with exit code $1 if a file cannot be read, and with $2 if a path has
# a line break.
require_readable_entries() {
  read_all_entries
  [ "$unreadable" -eq 0 ] || finish "$1" "{\"problem\":\"unreadable-entries\",\"unreadable\":$unreadable}"
  [ "$line_breaks" -eq 0 ] || finish "$2" "{\"problem\":\"line-break-in-name\",\"entries\":$line_breaks}"
}

# Prints the number of .temp files that a crash has left behind. The arguments are tests for find, which must
# exclude the files that the server is writing now.
count_crash_leftovers() {
  find_in_storage -type f -name '_*.temp' "$@" 2> /dev/null | filter_crash_leftovers "$DATA" | wc -l
}
