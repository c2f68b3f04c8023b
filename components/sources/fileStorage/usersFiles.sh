# shellcheck shell=sh
# Tells the user's files on the data volume from a file storage. It needs liveStorage.sh. No marker file is read or written.

# shellcheck source=otherFiles.sh
. /job/otherFiles.sh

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

print_data_fields() {
  cut -d/ -f1 "$OUTSIDE" | sort -u > "$WORK/outside.names"
  print_field entries describe_outside_entries || true
  cp "$OUTSIDE" "$WORK/expected.files" && on_volume find_between_entries > "$WORK/between" && describe_volume data
}
