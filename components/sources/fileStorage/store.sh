# shellcheck shell=sh
# What every Job knows about a file storage. prelude.sh sources this file. No marker file is written.

# The fence file is the lock of `bao operator migrate`. A server that is configured for file storage logs its text and waits.
# shellcheck disable=SC2034 # guardFiles.sh uses it.
FENCE=$DATA/core/_migration
# A file that every such store has.
FIRST_FILE=core/_keyring

# Succeeds if the volume has the old store. The marker newest-log shows that the cutover has found the data in PebbleDB, so
# that these files are the outdated ones from before its conversion.
has_store() {
  [ -f "$DATA/$FIRST_FILE" ] && [ ! -f "$KEEP/newest-log" ]
}

# guard.sh calls this before the stop. The server never syncs its entries, so whatever is synced now is safe, and does not
# prolong the outage.
prepare_for_stop() {
  flush_volume
}

# Prints the SHA-256 and path of each mount table among the entries in folder $1. It needs migrate.sh.
hash_source_tables() {
  hash_mount_tables "$1"
}

# Prints one SHA-256 over the files in which the file storage keeps the issuers of identity tokens, or nothing if it has none.
hash_issuer_files() (
  cd "$DATA" || exit
  sums=$(for file in logical/*/oidc_tokens/_config namespaces/*/logical/*/oidc_tokens/_config; do
    [ ! -f "$file" ] || sha256sum "$file"
  done 2> /dev/null | sort)
  [ -z "$sums" ] || printf '%s' "$sums" | sha256sum | cut -d' ' -f1
)
