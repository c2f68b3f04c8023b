#!/bin/sh
# Reads the two encrypted entries that OpenBao decrypts when it is unsealed, so that the program can test the
# unseal key before it stops the server. The server may be running, and the volume is mounted read-only.
#
# 1. Read the base64 values of core/hsm/_barrier-unseal-keys and core/_keyring.
# 2. In the first Job only (offset 0), read every entry, and refuse if one is damaged or the Raft store would
#    not fit (storeCheck.sh). This also brings the entries into the node's cache, which shortens the outage (hazard F23).
# 3. Return a slice of the values that begins at /job/offset. The result is a termination message, which is
#    limited to 4096 bytes, so a long keyring takes several Jobs. The values never appear in the log.
#
# Marker files in $KEEP: it reads fresh (setOldRaftAside.sh) and carried (carry.sh), and writes none.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_NO_KEYRING=22
EXIT_FOLDER_NOT_ACCESSIBLE=28
EXIT_MISSING_TOOL=29

SLICE=3000
# Discard standard output, because `finish` also prints the result to the pod's log, and the result contains
# the keyring.
exec > /dev/null

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut df find grep head id ln mkdir mv rm sed sha256sum sort stat tail tr wc xargs

# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=storeCheck.sh
. /job/storeCheck.sh

# Prints the base64 value of the entry in file $1, or nothing if the file does not exist.
read_value() {
  [ ! -f "$1" ] || sed -n 's/.*"Value" *: *"\([A-Za-z0-9+\/=]*\)".*/\1/p' "$1"
}

require_access "$EXIT_FOLDER_NOT_ACCESSIBLE"
has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
open_entries
text="$(read_value "$ENTRIES/core/hsm/_barrier-unseal-keys").$(read_value "$ENTRIES/core/_keyring")"
offset=$(cat /job/offset)
slice=$(printf '%s' "$text" | tail -c "+$((offset + 1))" | head -c "$SLICE")
digest=$(printf '%s' "$text" | sha256sum | cut -d' ' -f1)
bytes=0 check_facts=
# Check the store in the first Job only (offset 0). Skip the checks if the marker file `fresh` exists: step set-aside has then
# prepared the volume for an empty Raft store, and carry.sh will not copy the old store.
if [ "$offset" -eq 0 ] && [ ! -f "$KEEP/fresh" ]; then
  check_entries
fi
# A later step uses this digest to detect whether a mount was changed since the trial migration.
mounts=$(hash_source_tables "$ENTRIES" 2> /dev/null | sha256sum | cut -d' ' -f1)
finish "$EXIT_OK" "{\"largest\":$bytes$check_facts,\"mounts\":\"$mounts\",\"issuerFiles\":\"$(hash_issuer_files)\",\"total\":${#text},\"digest\":\"$digest\",\"slice\":\"$slice\"}"
