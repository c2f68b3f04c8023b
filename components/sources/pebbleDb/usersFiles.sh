# shellcheck shell=sh
# Tells the user's files on the data volume from a PebbleDB store. No marker file is read or written.

# shellcheck source=otherFiles.sh
. /job/otherFiles.sh

# Succeeds if the top-level path $1 is one of the store's files, or the folder that leads to them.
is_part_of_store() {
  if [ -z "$FOLDER" ]; then
    case ${1#./} in LOCK | marker.*) ;; *) is_store_file "${1#./}" ;; esac
  else
    [ "$1" = "./${FOLDER%%/*}" ]
  fi
}

describe_on_data_volume() {
  if is_reserved_name "${1#./}" || is_part_of_store "$1"; then
    return 0
  elif [ -f "$1/core/_keyring" ] || [ -f "$1/_keyring" ]; then
    print_other copy "$1"
  elif is_unexpected "$1"; then
    print_other other "$1"
  fi
}

print_data_fields() {
  describe_volume data
}
