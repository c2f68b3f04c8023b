# shellcheck shell=sh
# Functions with which trial.sh copies entries to Raft and back, and measures how long carry.sh will need on this
# node. Beside each copy they do the kind of work that carry.sh does there (trialCopy.sh), because on a small node, or
# under a CPU limit, that work competes with the copy. No marker file is read or written.

EXIT_COPY_FAILED=30
EXIT_COPY_BACK_FAILED=31

# Runs the command in the remaining arguments beside the function $1, and adds the time of both to $copy_ms.
timed_beside() {
  timer=$(now_ms)
  "$1" > /dev/null 2>&1 &
  beside=$!
  shift
  interruptible "$@" || return
  wait "$beside" || true
  copy_ms=$((copy_ms + $(now_ms) - timer))
}

# Copies $VIEW to a Raft store in $WORK/raft, and writes OpenBao's output to the file $1.
# It sets $copied to the number of entries, and $copy_ms to the duration of this copy.
# shellcheck disable=SC2034 # trial.sh reads $copied.
copy_to_raft() {
  copy_ms=0
  mkdir -p "$WORK/raft" "$WORK/back"
  timed_beside work_beside_copy run_migrate /job/forth.hcl "$1" ||
    finish "$EXIT_COPY_FAILED" "{\"problem\":\"migrate-failed\",\"why\":\"$(classify_failure "$1")\"}"
  copied=$(grep -c 'copied key' "$1" || true)
}

# Copies the Raft store back into files in $WORK/back.
copy_to_files() {
  timed_beside work_beside_copy run_migrate /job/back.hcl "$WORK/back.log" ||
    finish "$EXIT_COPY_BACK_FAILED" "{\"problem\":\"proof-failed\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
}

# The trial writes only this much to the volume, because the running server needs the free space.
SAMPLE_BYTES=8388608
# The number of times that carry.sh waits for a sync of its marker files.
SYNCS=10

# Prints the milliseconds in which the first $1 bytes of the Raft store are written to the volume and synced. It takes
# the fastest of three attempts, because the first sync also waits for earlier writes.
time_write() {
  for _ in 1 2 3; do
    timer=$(now_ms)
    { head -c "$1" "$WORK/raft/vault.db" > "$KEEP/trial/.sample" && flush "$KEEP/trial/.sample" "$KEEP/trial"; } || true
    echo "$(($(now_ms) - timer))"
    rm -f "$KEEP/trial/.sample"
  done 2> /dev/null | sort -n | awk 'NR == 1'
}

# Prints the milliseconds that the volume will need for the Raft store and the marker files.
estimate_disk_ms() {
  store_bytes=$(stat -c %s "$WORK/raft/vault.db" "$WORK/raft/raft/raft.db" | awk '{ n += $1 } END { printf "%.0f", n }')
  sync_ms=$(time_write 1)
  sample_ms=$(time_write "$SAMPLE_BYTES")
  echo "$((SYNCS * sync_ms + (sample_ms > sync_ms ? sample_ms - sync_ms : 0) * store_bytes / SAMPLE_BYTES))"
}
