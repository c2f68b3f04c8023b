# shellcheck shell=sh
# Compares the PebbleDB store with what carry.sh copied to Raft. It reads the marker file carried.manifest (promote.sh).

# Writes the manifest of the store's files to $WORK/source.manifest, and sets $comparison to one of three words:
#   intact   The files are as they were at the time of the copy.
#   written  A server has opened the store since, which always creates files with new names.
#   damaged  Files are missing or have changed, although no server has opened the store.
# shellcheck disable=SC2034 # The callers read $comparison.
compare_files() {
  comparison=damaged
  write_file_manifest "$STORE" "$WORK/source.manifest" || : > "$WORK/source.manifest"
  if cmp -s "$WORK/source.manifest" "$KEEP/carried.manifest"; then
    comparison=intact
  elif ! list_files "$STORE" | awk 'FILENAME == ARGV[1] { carried[$2]; next } !($1 in carried) { exit 1 }' "$KEEP/carried.manifest" -; then
    comparison=written
  fi
}
