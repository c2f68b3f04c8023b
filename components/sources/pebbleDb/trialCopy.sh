# shellcheck shell=sh
# The parts of trial.sh that depend on PebbleDB. The copy is in the work folder. It reads the marker files tables/
# and tables.replaced, and writes none.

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

prepare_entries() {
  remove_stale_tables "$COPY"
}

# Copies $VIEW into a PebbleDB store in $WORK/file. Only the repaired tables have the same mounts as the running server.
make_control_store() {
  if cmp -s "$WORK/tables" "$KEEP/tables.replaced"; then
    rm -rf "$VIEW" && exchange_mount_tables "$COPY" "$KEEP/tables" && build_isolated_view "$COPY" || return
  fi
  copy_store file "$VIEW" pebbledb "$WORK/file"
}

work_beside_copy() { :; }

# Copies and verifies the whole frozen store exactly as carry.sh will, and sets $copy_ms and $disk_ms. No server starts on that copy.
# shellcheck disable=SC2034 # trial.sh reads both.
complete_times() {
  rm -rf "$WORK/raft" "$WORK/back"
  mv "$VIEW" "$WORK/isolated"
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
