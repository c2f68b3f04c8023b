# shellcheck shell=sh
# The parts of keyProof.sh that depend on PebbleDB. It reads the marker file carried (promote.sh), and writes none.

# shellcheck source=signals.sh
. /job/signals.sh
# shellcheck source=components/sources/pebbleDb/entries.sh
. /job/entries.sh
# shellcheck source=components/sources/pebbleDb/liveCopy.sh
. /job/liveCopy.sh

# This limit keeps the result below the 4096 bytes of a termination message.
MOST_UNSALTED_MOUNTS=8

# Sets $ENTRIES to a folder that has the entries as files.
open_entries() {
  ENTRIES=$WORK/entries
  copy_live_store "$WORK/frozen"
  require_entries "$WORK/frozen" "$ENTRIES"
}

# Prints the uuids of the KV v2 mounts that have secrets but no salt, as items of a JSON list. The running server has the only
# copy of such a salt (openbao/differences/kvSalt.ts).
list_unsalted_mounts() {
  # shellcheck disable=SC2231 # UUID_GLOB is meant as a pattern.
  for versions in "$ENTRIES"/logical/$UUID_GLOB/$UUID_GLOB/versions "$ENTRIES"/namespaces/*/logical/$UUID_GLOB/$UUID_GLOB/versions; do
    [ ! -d "$versions" ] || [ -f "${versions%/*}/_salt" ] || basename "${versions%/*/*}"
  done | awk -v most="$MOST_UNSALTED_MOUNTS" 'NR <= most { printf "%s\"%s\"", (NR > 1 ? "," : ""), $0 }'
}

# Ends the script if the Raft store would not fit (hazard F33), and sets $bytes to the size of the largest entry's file.
# shellcheck disable=SC2034 # keyProof.sh reads both variables.
check_entries() {
  [ -f "$KEEP/carried" ] || require_room "$EXIT_NO_SPACE" "$(($(measure_store) * RAFT_ROOM_FACTOR + 65536))" 0
  bytes=$(print_entry_sizes "$ENTRIES" | awk '$1 > m { m = $1 } END { printf "%.0f", m }')
  check_facts=",\"unsalted\":[$(list_unsalted_mounts)]"
}
