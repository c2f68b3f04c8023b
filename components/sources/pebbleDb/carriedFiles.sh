# shellcheck shell=sh
# Compares the PebbleDB store with what carry.sh copied to Raft. It reads the marker file carried.manifest (promote.sh).

# Sets $comparison to one of three words:
#   written  A server has opened the store since the copy, which always creates a MANIFEST or OPTIONS with a new name.
#   intact   The files are as they were at the time of the copy. Any further file, such as 20261010.log, is the user's.
#   damaged  Files are missing or have changed, although no server has opened the store.
# shellcheck disable=SC2034 # The callers read $comparison.
compare_files() {
  if ! list_files "$STORE" | awk 'FILENAME == ARGV[1] { carried[$2]; next } /^(MANIFEST|OPTIONS)-/ && !($1 in carried) { exit 1 }' "$KEEP/carried.manifest" -; then
    comparison=written
  elif (cd "$STORE" && sha256sum -c "$KEEP/carried.manifest") > /dev/null 2>&1; then
    comparison=intact
  else
    comparison=damaged
  fi
}
