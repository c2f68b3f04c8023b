# shellcheck shell=sh
# The parts of keyProof.sh that depend on file storage. It reads the marker file carried (carry.sh), and writes none.

# shellcheck source=liveStorage.sh
. /job/liveStorage.sh

EXIT_NO_SPACE=24
EXIT_DAMAGED_ENTRIES=25
EXIT_LINE_BREAK_IN_NAME=26
EXIT_CANNOT_READ=27

# Sets $ENTRIES to the folder that has the entries as files.
# shellcheck disable=SC2034 # keyProof.sh reads it.
open_entries() {
  ENTRIES=$DATA
}

# Prints the bytes of the largest entry, and the KiB of all entries. A secret that is too large for a Raft
# entry may have been written since the backup copy (hazard I13).
measure_entries() (
  cd "$DATA" && find_entries -print0 2> /dev/null | xargs -0 -r stat -c '%s %b' 2> /dev/null |
    awk '{ n += $2; if ($1 > m) m = $1 } END { printf "%.0f %.0f", m, n / 2 }'
)

# Ends the script if the copy to Raft would fail, and sets $bytes to the size of the largest file.
# shellcheck disable=SC2034 # keyProof.sh reads it.
check_entries() {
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
}
