# shellcheck shell=sh
# Lists what the volumes of the first server hold beside the storage entries, by top-level name. fileCopy.sh sources this
# file after liveStorage.sh. It opens none of those files, and reads or writes no marker file.
#   $AUDIT     The folder of the audit volume, if the Job has mounted one.
#   /job/logs  The files that audit devices write now, one on each line, as data/PATH or audit/PATH. They are not listed.

# These limits keep the result far below the 4096 bytes of a termination message.
MOST_NAMES=8
MOST_NAME_BYTES=48

# Succeeds unless the path $1 is, or holds only, files that $WORK/expected.files lists.
is_unexpected() {
  find "$1" ! -type d 2> /dev/null |
    awk 'FILENAME == ARGV[1] { expected["./" $0]; next } { any = 1 } !($0 in expected) { found = 1; exit } END { exit any && !found }' \
      "$WORK/expected.files" -
}

# Prints a line with the kind $1 and the top-level path $2. Control characters, double quotes and backslashes become "?",
# so that the name is plain text in JSON.
print_other() {
  name=$(printf '%s.' "${2#./}" | tr '\000-\037\177"\134' '?' | sed "s/[.]\$//; s/^\\(.\\{$MOST_NAME_BYTES\\}\\)..*/\\1.../")
  [ ! -d "$2" ] || name=$name/
  printf '%s %s\n' "$1" "$name"
}

# Succeeds if the own folder $1 also holds files of the user's.
has_users_files() {
  ! grep -q "^[.]/$1/" "$WORK/between" || return 0
  split_children "$1"
  while IFS= read -r other; do ! is_unexpected "./${other%/}" || return 0; done < "$WORK/other.children"
  return 1
}

holds_copy() {
  while IFS= read -r copy; do [ "./${copy%%/*}" != "$1" ] || return 0; done < "$COPIES"
  return 1
}

has_outside_entries() {
  while IFS= read -r name; do [ "./$name" != "$1" ] || return 0; done < "$WORK/outside.names"
  return 1
}

describe_on_data_volume() {
  if is_reserved_name "${1#./}"; then
    return 0
  elif holds_copy "$1"; then
    print_other copy "$1"
  elif is_own_folder "${1#./}" && [ ! -L "$1" ] && [ -d "$1" ]; then
    ! has_users_files "${1#./}" || print_other mixed "$1"
  elif is_unexpected "$1"; then
    if has_outside_entries "$1"; then print_other mixed "$1"; else print_other other "$1"; fi
  fi
}

# OpenBao 2.6 itself writes the entries in workflows/.
describe_outside_entries() {
  [ "$1" = ./workflows ] || ! has_outside_entries "$1" || print_other entries "$1"
}

describe_on_audit_volume() {
  case ${1#./} in lost+found | "${KEEP##*/}"*) return 0 ;; esac
  if [ -f "$1/core/_keyring" ]; then print_other copy "$1"; elif is_unexpected "$1"; then print_other other "$1"; fi
}

# Prints the JSON field $1 with the lines that the function $2 prints for the current folder, or nothing if there are none.
# Copies come first.
print_field() {
  for_each_child . "$2" | sort | awk -v field="$1" -v most="$MOST_NAMES" '
    NR <= most { items = items (NR > 1 ? "," : "") "{\"name\":\"" substr($0, length($1) + 2) "\",\"kind\":\"" $1 "\"}" }
    END { if (NR > 0) printf "\"%s\":{\"count\":%d,\"first\":[%s]}\n", field, NR, items }'
}

# Prints the JSON field for the volume $1 in the current folder, or nothing if it has no other files.
describe_volume() {
  [ ! -f /job/logs ] || sed -n "s|^$1/||p" /job/logs >> "$WORK/expected.files"
  print_field "$1" "describe_on_$1_volume"
}

# Prints the JSON field otherFiles, preceded by a comma, or nothing if no volume has other files.
other_files_fact() {
  {
    cut -d/ -f1 "$OUTSIDE" | sort -u > "$WORK/outside.names"
    (cd "$DATA" && print_field entries describe_outside_entries) || true
    (cd "$DATA" && cp "$OUTSIDE" "$WORK/expected.files" && on_volume find_between_entries > "$WORK/between" && describe_volume data) || true
    [ -z "${AUDIT:-}" ] || (cd "$AUDIT" && : > "$WORK/expected.files" && describe_volume audit) || true
  } 2> /dev/null | awk '{ fields = fields (NR > 1 ? "," : "") $0 } END { if (NR > 0) printf ",\"otherFiles\":{%s}", fields }'
}
