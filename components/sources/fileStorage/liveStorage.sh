# shellcheck shell=sh
# Functions that read the file storage while a server may write and delete its entries. A server replaces a file
# in one rename, so a reader gets either a complete version or the error that the file does not exist. Scripts
# source this file after migrate.sh. No marker file is read or written.

# shellcheck source=storageFiles.sh
. /job/storageFiles.sh

# The tools' error messages are matched below, and a damaged file is not text in any encoding.
export LC_ALL=C

# Prints the number of error messages in file $1 that a server's writes and deletes do not explain. The messages
# are never printed, because they contain the names of entries.
count_real_errors() {
  grep -acviE '(no such file( or directory)?|stale (nfs )?file handle|replaced while being copied)$' "$1" || true
}

# Runs the given command, which is one of the find functions of storageFiles.sh, on the data volume. The exit status is
# ignored, because find also fails if the server deletes a file meanwhile.
on_volume() (
  cd "$DATA" && "$@" || true
)

# Succeeds if the symbolic link $1, which is in one of OpenBao's own places, may lead a server to entries. A link that
# leads nowhere in this pod can lead to another volume in the server's pod.
hides_entries() {
  if [ -d "$1" ]; then
    [ -n "$(find "$1/" -type f -name '_*' 2> /dev/null | head -n 1)" ]
  elif [ -e "$1" ]; then
    case ${1##*/} in _*) return 0 ;; *) return 1 ;; esac
  else
    # shellcheck disable=SC2254 # UUID_GLOB is meant as a pattern.
    case $1 in */$UUID_GLOB | */sys/expire | */sys/policy | */sys/token) return 0 ;; *) is_own_folder "${1#./}" ;; esac
  fi
}

# Prints one word for each file at which the copy to Raft would fail, or which it would miss. It leaves .temp files to
# filter_crash_leftovers.
# shellcheck disable=SC2002 # BusyBox's xargs must not read a file directly (see write_manifest in carry.sh).
classify_files() (
  cd "$DATA" && classify_volume || { echo unreadable && exit; }
  find_entries ! -name '*.temp' -print0 > "$WORK/entries" || true
  cat "$WORK/entries" | xargs -0 -r stat -c %s | sed -n 's/^0$/empty/p'
  cat "$WORK/entries" | xargs -0 -r grep -alvE "$ENTRY_PATTERN\$" | sed 's/.*/malformed/'
  # carry.sh verifies its copy with manifests that have one line for each entry.
  tr -cd '\n' < "$WORK/entries" | sed 's/.*/line-break/'
  # migrate fails at a dangling link and at a name with two dots in a row. carry.sh can hide those from it, unless their
  # path has a line break.
  find_in_storage '(' -type l -o -name '*..*' ')' -print0 > "$WORK/odd" || true
  tr -cd '\n' < "$WORK/odd" | sed 's/.*/unreadable/'
  tr '\0' '\n' < "$WORK/odd" | while IFS= read -r path; do
    if [ -L "$path" ] && hides_entries "$path"; then echo unreadable; fi
  done
)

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

# Reads paths that end in .temp from standard input, and prints those that a crash has left behind. $1 is the
# folder of the file storage.
#
# The server writes each entry as NAME.temp and then renames it, but a user may also give an entry a name that
# ends in .temp. The server and migrate treat any complete file as an entry, so such a file is migrated. A
# .temp file is a leftover in three cases:
# - It is incomplete or malformed.
# - It is in a folder in which only the server chooses the names.
# - An entry NAME exists beside it. Writing NAME overwrites NAME.temp, also in the verification copy of
#   carry.sh.
filter_crash_leftovers() {
  while IFS= read -r temp; do
    inside=${temp#"$1"/}
    # A file outside OpenBao's own places may be the user's, and is never reported as damaged.
    ! grep -qxF -e "$inside" "$OUTSIDE" 2> /dev/null || continue
    case ${inside#namespaces/*/} in
      core/plugin-catalog/* | sys/token/roles/*) ;;
      core/* | sys/expire/* | sys/token/*) printf '%s\n' "$temp" && continue ;;
    esac
    { [ ! -f "${temp%.temp}" ] && [ -r "$temp" ] && [ -s "$temp" ] && ! grep -aqvE "$ENTRY_PATTERN\$" "$temp" 2> /dev/null; } ||
      printf '%s\n' "$temp"
  done
}

# Prints the number of .temp files that a crash has left behind. The arguments are tests for find, which must
# exclude the files that the server is writing now.
count_crash_leftovers() (
  cd "$DATA" && find_entries -name '*.temp' "$@" 2> /dev/null | filter_crash_leftovers . | wc -l
)
