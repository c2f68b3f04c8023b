# shellcheck shell=sh
# The parts of trial.sh that depend on file storage. The copy is in $KEEP/trial, and no marker file is read or written.

# shellcheck source=liveStorage.sh
. /job/liveStorage.sh
# shellcheck source=liveCopy.sh
. /job/liveCopy.sh

# The copy is read through a second, read-only mount of the data volume.
COPY=/openbao/source/.openbao-raft-migration/trial

copy_as() {
  remove_trial_copy && mkdir -p "$KEEP/trial" && copy_storage "$KEEP/trial" "$1"
}

# shellcheck disable=SC2154 # trial.sh sets $not_copied.
freeze_entries() {
  # Hard links need the room of a full copy, too, because they keep each file that the server replaces meanwhile.
  # 16 MiB stay free for the server's new entries and the mount tables.
  measure_storage
  require_room "$EXIT_NO_SPACE" "$((used + 16384))" "$used_inodes"
  # Hard links are as good as a copy, because the server never modifies a file of its storage: it replaces the
  # file. Not every volume supports them.
  copy_as links || copy_as files || finish "$EXIT_NO_SPACE" "$not_copied"
  remove_unfinished_writes "$KEEP/trial"
}

prepare_entries() { :; }

# Copies $VIEW to $WORK/file. After the cutover, the copy has the fence file.
make_control_store() {
  cp -RL "$VIEW" "$WORK/file" 2> "$WORK/file.log" && rm -f "$WORK/file/core/_migration"
}

work_beside_copy() {
  measure_storage
  on_volume find_entries | sort
}

hash_raft_store() {
  sha256sum "$WORK/raft/vault.db" "$WORK/raft/raft/raft.db" "$WORK/raft/vault.db"
}

hash_copied_files() {
  { find "$WORK/back" -type f -print0 | xargs -0 -r sha256sum | sort; } > /dev/null 2>&1 || true
}

# Times the reading of both copies, as the verification of carry.sh does it, and their removal.
hash_and_remove_copies() {
  timed_beside hash_raft_store hash_copied_files
  timed_beside measure_storage rm -rf "$WORK/raft" "$WORK/back"
}

# Sets $copy_ms and $disk_ms for the whole store.
# If the isolated copy lacks many entries, such as leases or certificates, all entries are copied for the times alone.
# No server starts on that copy.
# shellcheck disable=SC2034,SC2154 # trial.sh reads both, and timedCopy.sh sets $copied.
complete_times() {
  total=$(find "$KEEP/trial" -type f -name '_*' | wc -l)
  if [ "$total" -gt "$((copied * 5 / 4))" ]; then
    rm -rf "$WORK/raft" "$WORK/back"
    mv "$VIEW" "$WORK/isolated"
    build_view "$COPY"
    copy_to_raft "$WORK/timing.log"
    copy_to_files
    rm -rf "$VIEW"
    mv "$WORK/isolated" "$VIEW"
  fi
  disk_ms=$(estimate_disk_ms)
  hash_and_remove_copies
  [ "$copied" -eq 0 ] || copy_ms=$((copy_ms * total / copied))
}
