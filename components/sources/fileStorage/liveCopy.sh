# shellcheck shell=sh
# Functions that copy the file storage to a folder on its own volume while a server may be running. They need
# liveStorage.sh and signals.sh. No marker file is read or written.

# Sets $used and $used_inodes to the KiB and the inodes that a copy of the file storage takes.
# shellcheck disable=SC2034 # The callers read both.
measure_storage() {
  sizes=$(cd "$DATA" && find_in_storage '(' -type d -o -name '_*' ')' ! -path '*..*' -print0 2> /dev/null | xargs -0 -r stat -c %b 2> /dev/null |
    awk '{ n += $1 } END { printf "%.0f %d", n / 2, NR }')
  used=${sizes% *} used_inodes=${sizes#* }
}

# Copies the entries whose paths are on standard input to folder $1, except those that the server has deleted.
# It fails if one cannot be copied. The folder must not have hard links to these entries.
# shellcheck disable=SC2094 # The loop reads its own error messages on purpose.
copy_listed_entries() {
  while IFS= read -r path; do
    [ -f "$DATA/$path" ] || continue
    target=$1/$path
    [ -d "${target%/*}" ] || mkdir -p "${target%/*}" || return 1
    # GNU cp would skip a file that the server replaces at this moment.
    cat < "$DATA/$path" > "$target" || [ "$(count_real_errors "$WORK/copy.errors")" -eq 0 ] || return 1
  done 2> "$WORK/copy.errors"
}

# Prints the paths of the entries that the copy in folder $1 lacks.
list_missing_entries() {
  find "$1" -type f -name '_*' 2> /dev/null | cut -c"$((${#1} + 2))"- > "$WORK/copied"
  on_volume find_entries 2> /dev/null | cut -c3- |
    awk 'FILENAME == ARGV[1] { copied[$0]; next } !($0 in copied)' "$WORK/copied" -
}

# Copies the entries to the empty folder $1, and fails unless the copy is complete. $2 is "links" for hard links,
# or "files".
copy_storage() {
  classify_volume || return
  # Single files are left to copy_listed_entries.
  while IFS= read -r root; do
    [ -d "$DATA/$root" ] || continue
    options=-al target=$1/$root
    if [ "$2" = files ]; then
      # The user's files could fill the volume, so the entries beside them are copied one by one.
      [ "$(cd "$DATA/$root" 2> /dev/null && find_between_entries 2> /dev/null | wc -l)" = 0 ] || continue
      # Without -L, BusyBox takes a new file that has the inode number of a deleted one for a hard link to it.
      options=-RL
    fi
    [ -d "${target%/*}" ] || mkdir -p "${target%/*}" || return 1
    interruptible cp "$options" "$DATA/$root" "${target%/*}/" 2> "$WORK/copy.errors" ||
      { [ "$?" -eq 1 ] && [ "$(count_real_errors "$WORK/copy.errors")" -eq 0 ]; } || return 1
  done < "$ROOTS"
  # Remove the hard links to the user's files. A test server would list them as entries.
  (cd "$1" && find_between_entries -print0 | xargs -0 -r rm -rf) 2> /dev/null || return 1
  # cp can miss an entry that the server replaces at the wrong moment.
  interruptible list_missing_entries "$1" > "$WORK/missing" && copy_listed_entries "$1" < "$WORK/missing"
}

# Removes from the copy in folder $1 the .temp files that the server was just writing, and has renamed by now. An
# entry whose real name ends in .temp is still in the live storage, and stays.
remove_unfinished_writes() {
  find "$1" -type f -name '_*.temp' | while IFS= read -r path; do
    [ -s "$path" ] && cmp -s "$path" "$DATA/${path#"$1"/}" || rm -f "$path"
  done 2> /dev/null
}
