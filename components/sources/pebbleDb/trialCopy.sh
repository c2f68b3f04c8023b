# shellcheck shell=sh
# The parts of trial.sh that depend on PebbleDB. The copy is in the work folder. No marker file is written.

# shellcheck source=components/sources/pebbleDb/entries.sh
. /job/entries.sh
# shellcheck source=components/sources/pebbleDb/liveCopy.sh
. /job/liveCopy.sh
# shellcheck source=components/sources/pebbleDb/copyToRaft.sh
. /job/copyToRaft.sh

COPY=$WORK/entries

freeze_entries() {
  copy_live_store "$WORK/frozen"
  require_entries "$WORK/frozen" "$COPY"
}

# Copies $VIEW into a PebbleDB store in $WORK/file.
make_control_store() {
  copy_store file "$VIEW" pebbledb "$WORK/file"
}

work_beside_copy() { :; }

# Copies and verifies the whole frozen store exactly as carry.sh will, and sets $copy_ms and $disk_ms. No server starts on that copy.
# shellcheck disable=SC2034 # trial.sh reads both.
complete_times() {
  rm -rf "$WORK/raft" "$WORK/back"
  mv "$VIEW" "$WORK/isolated"
  [ ! -f "$KEEP/tables.replaced" ] || TABLES=repaired
  timer=$(now_ms)
  copy_entries_to_raft "$WORK/frozen"
  read_both_stores "$WORK/frozen"
  compare_manifests
  copy_ms=$(($(now_ms) - timer))
  mkdir -p "$KEEP/trial"
  disk_ms=$(estimate_disk_ms)
  rm -rf "$WORK/raft" "$WORK/back" "$WORK/frozen"
  mv "$WORK/isolated" "$VIEW"
}
