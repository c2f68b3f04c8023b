# shellcheck shell=sh
# Cures the mount tables of a store that was converted from file storage (openbao/openbao#3921), among its extracted entries. It
# needs migrate.sh, and reads the marker files tables/ and tables.replaced (trial.sh).
#
# The first server on such a store has written the mounts of the child namespaces into the root namespace's tables, and has left
# their old tables in place. No server can be unsealed while those exist, so the store would not survive its next restart.

# Succeeds if the entries in folder $1 have the old table of a child namespace.
has_stale_tables() {
  hash_mount_tables "$1" | grep -q '  namespaces/'
}

# Makes the entries in folder $1 fit for a server, without a key. A mount that was changed since the conversion has a newer entry
# in its own namespace. One that was disabled comes back empty, which only the trial migration can prevent.
remove_stale_tables() {
  # shellcheck disable=SC2231 # UUID_GLOB is meant as a pattern.
  for folder in "$1"/namespaces/$UUID_GLOB/core; do
    for name in mounts auth local-mounts local-auth; do
      for newer in "$folder/$name"/_*; do rm -f "$1/core/$name/${newer##*/}"; done
      rm -f "$folder/_$name"
    done
  done
}

# Succeeds if the trial migration has repaired exactly the tables that the entries in folder $1 have.
has_repaired_tables() {
  hash_source_tables "$1" | cmp -s - "$KEEP/tables.replaced"
}

cure_tables() {
  if has_repaired_tables "$1"; then exchange_mount_tables "$1" "$KEEP/tables"; else remove_stale_tables "$1"; fi
}
