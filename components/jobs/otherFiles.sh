# shellcheck shell=sh
# Lists what the volumes of the first server hold beside the old store, by top-level name. usersFiles.sh sources this file, and
# defines print_data_fields for it. It opens none of those files, and reads or writes no marker file.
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

# Prints a line with the kind $1 and the top-level path $2.
print_other() {
  name=$(as_json_text "${2#./}" | sed "s/^\\(.\\{$MOST_NAME_BYTES\\}\\)..*/\\1.../")
  [ ! -d "$2" ] || name=$name/
  printf '%s %s\n' "$1" "$name"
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
    (cd "$DATA" && : > "$WORK/expected.files" && print_data_fields) || true
    [ -z "${AUDIT:-}" ] || (cd "$AUDIT" && : > "$WORK/expected.files" && describe_volume audit) || true
  } 2> /dev/null | awk '{ fields = fields (NR > 1 ? "," : "") $0 } END { if (NR > 0) printf ",\"otherFiles\":{%s}", fields }'
}
