# shellcheck shell=sh
# Makes a PebbleDB store from the entries of a Raft store in $FILES (extract.sh), for trialBack.sh and putBack.sh. Both keep their
# mount tables in the same format, so the trial has nothing to save. No marker file is read or written.

EXIT_NO_SPACE=24

# Refuses unless the data volume has room for the new store. A file takes more bytes than its entry does in PebbleDB, and 32 MiB
# are for the logs and the marker files.
require_room_for_store() {
  entry_kib=$(find "$FILES" -type f -exec stat -c '%s' '{}' + 2> /dev/null | awk '{ n += $1 + 128 } END { printf "%.0f", n / 1024 }')
  require_room "$EXIT_NO_SPACE" "$((entry_kib + 32768))" 0
}

# Copies the entries in folder $1 into a new PebbleDB store in $WORK/file, or ends the script.
make_store_from() {
  copy_store file "$1" pebbledb "$WORK/file" ||
    finish "$EXIT_COPY_FAILED" "{\"problem\":\"copy-failed\",\"why\":\"$(classify_failure "$WORK/file.log")\"}"
}

# Builds the store of the trial's last two servers.
make_trial_store() {
  rm -rf "$WORK/raft" "$VIEW"
  remove_raft_entries
  build_isolated_view "$FILES"
  make_store_from "$VIEW"
}

# shellcheck disable=SC2034 # trialBack.sh reads $tables.
save_trial_results() {
  tables=0
}
