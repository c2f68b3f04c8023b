#!/bin/sh
# Reads the two encrypted entries that OpenBao decrypts when it is unsealed, so that the program can test the
# unseal key before it stops the server. The server may be running, and the volume is mounted read-only.
#
# 1. Read the base64 values of core/hsm/_barrier-unseal-keys and core/_keyring.
# 2. In the first Job only (offset 0), read every entry, and refuse if one is damaged or the Raft store would
#    not fit. This also brings the entries into the node's cache, which shortens the outage (hazard F23).
# 3. Return a slice of the values that begins at /job/offset. The result is a termination message, which is
#    limited to 4096 bytes, so a long keyring takes several Jobs. The values never appear in the log.
#
# Marker files in $KEEP: it reads fresh (setOldRaftAside.sh) and carried (carry.sh), and writes none.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_NO_KEYRING=22
EXIT_NO_SPACE=24
EXIT_DAMAGED_ENTRIES=25
EXIT_LINE_BREAK_IN_NAME=26
EXIT_CANNOT_READ=27
EXIT_FOLDER_NOT_ACCESSIBLE=28
EXIT_MISSING_TOOL=29

SLICE=3000
# Discard standard output, because `finish` also prints the result to the pod's log, and the result contains
# the keyring.
exec > /dev/null

require_tools "$EXIT_MISSING_TOOL" awk basename cat cut df find grep head id mv sed sha256sum sort stat tail tr wc xargs

# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=liveStorage.sh
. /job/liveStorage.sh

# Prints the base64 value of the entry in file $1, or nothing if the file does not exist.
read_value() {
  [ ! -f "$1" ] || sed -n 's/.*"Value" *: *"\([A-Za-z0-9+\/=]*\)".*/\1/p' "$1"
}

# Prints the bytes of the largest entry, and the KiB of all entries. A secret that is too large for a Raft
# entry may have been written since the backup copy (hazard I13).
measure_entries() (
  cd "$DATA" && find_entries -print0 2> /dev/null | xargs -0 -r stat -c '%s %b' 2> /dev/null |
    awk '{ n += $2; if ($1 > m) m = $1 } END { printf "%.0f %.0f", m, n / 2 }'
)

require_access "$EXIT_FOLDER_NOT_ACCESSIBLE"
[ -f "$DATA/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
text="$(read_value "$DATA/core/hsm/_barrier-unseal-keys").$(read_value "$DATA/core/_keyring")"
offset=$(cat /job/offset)
slice=$(printf '%s' "$text" | tail -c "+$((offset + 1))" | head -c "$SLICE")
digest=$(printf '%s' "$text" | sha256sum | cut -d' ' -f1)
bytes=0
# Check the file storage in the first Job only (offset 0). Skip the checks if the marker file `fresh` exists:
# step set-aside has then prepared the volume for an empty Raft store, and carry.sh will not copy the file
# storage.
if [ "$offset" -eq 0 ] && [ ! -f "$KEEP/fresh" ]; then
  # Files that a crash or a full disk has damaged since stage backup would make carry.sh refuse during the
  # outage (hazard F20). A running server writes each entry as a .temp file first, so only old .temp files
  # count.
  require_readable_entries "$EXIT_CANNOT_READ" "$EXIT_LINE_BREAK_IN_NAME"
  temp=$(count_crash_leftovers -mmin +1)
  [ "$((zero + malformed + temp))" -eq 0 ] ||
    finish "$EXIT_DAMAGED_ENTRIES" "{\"problem\":\"damaged-entries\",\"zeroByte\":$zero,\"malformed\":$malformed,\"temp\":$temp}"
  all=$(measure_entries)
  bytes=${all% *}
  # The volume needs space for the Raft store and a margin. fileCopy.sh checked that, but perhaps days ago
  # (hazard F33). The check is skipped if carry.sh has made a Raft store before, which it may use again.
  need=$((${all#* } * 3 / 2 + 65536))
  # The copy that a killed trial migration has left counts as free, because guard.sh removes it before the stop.
  # Removing a hard link frees nothing.
  left=$(find "$KEEP/trial" -exec stat -c '%h %b %F' '{}' + 2> /dev/null |
    awk '$1 == 1 || $3 == "directory" { n += $2; inodes++ } END { printf "%.0f %d", n / 2, inodes }')
  [ -f "$KEEP/carried" ] || require_room "$EXIT_NO_SPACE" "$((need - ${left% *}))" "-${left#* }"
fi
# A later step uses this digest to detect whether a mount was changed since the trial migration.
mounts=$(hash_mount_tables "$DATA" 2> /dev/null | sha256sum | cut -d' ' -f1)
finish "$EXIT_OK" "{\"largest\":$bytes,\"mounts\":\"$mounts\",\"issuerFiles\":\"$(hash_issuer_files)\",\"total\":${#text},\"digest\":\"$digest\",\"slice\":\"$slice\"}"
