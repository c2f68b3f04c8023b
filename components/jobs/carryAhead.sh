# shellcheck shell=sh
# The part of carry.sh that runs while the old server is still running. It keeps three things out of the
# outage: the start of the pod, the sync of the entries that were written since the backup, and Raft's
# election in `bao operator migrate`.
#
# 1. Start migrate on an empty view of the file storage, and pause it after its election.
# 2. Sync the entries, and log "@waits".
# 3. Wait until /job/server contains "stops", and log "@ready". That file mirrors an annotation of the pod,
#    which the program sets.
# 4. Wait until /job/server contains "gone", which means that the old server has stopped, and return to
#    carry.sh.
# If $migrate_pid is set at that point, migrate is paused until carry.sh calls `resume_migrate`.
#
# It changes no file on the volume, and writes no marker file.

EXIT_STOP_NOT_ANNOUNCED=40

# The timeout of each wait for news about the old server. After this time, the migration program has died or
# the server does not stop. This Job then ends, and a later Job copies the data.
WAIT_SECONDS=60

# Waits until /job/server contains the word $1, or ends the script at the timeout.
wait_for_server_state() {
  deadline=$(($(date +%s) + WAIT_SECONDS))
  while [ "$(cat /job/server)" != "$1" ]; do
    [ "$(date +%s)" -lt "$deadline" ] || finish "$EXIT_STOP_NOT_ANNOUNCED" '{"problem":"not-told"}'
    sleep 0.05 2> /dev/null || sleep 1
  done
}

# migrate writes its lock to this path after Raft's election, and before it lists the first entry. A named
# pipe at this path therefore pauses migrate until somebody opens the pipe.
PAUSE_PIPE=$VIEW/core/_migration.temp
# Lets the paused migrate continue. The pipe is opened for both reading and writing, so that this function
# does not block. The lock that migrate writes fits into the pipe's buffer.
resume_migrate() {
  [ ! -p "$PAUSE_PIPE" ] || exec 8<> "$PAUSE_PIPE"
}

mkdir -p "$VIEW/core"
if mkfifo "$PAUSE_PIPE" 2> /dev/null; then
  start_copy_to_raft
  # If the script ends early, let the paused `bao operator migrate` continue. Its source folder ($VIEW) is
  # still empty, so it exits at once.
  before_finish() { resume_migrate; }
fi

trap 'exit "$EXIT_TERMINATED"' TERM
flush_entries
echo @waits
# The migration program announces the server's stop through an annotation of this pod, which /job/server
# mirrors. The arrival of "stops" proves that changes of the annotation reach the pod, so "gone" will arrive,
# too.
wait_for_server_state stops
echo @ready
wait_for_server_state gone
trap - TERM

# The named pipe does not pause migrate in a version of OpenBao that writes its migration lock differently.
# migrate has then run on an empty source, so discard its result, and carry.sh starts migrate again.
if [ -n "$migrate_pid" ] && { [ ! -p "$PAUSE_PIPE" ] || [ -s "$WORK/forth.log.out" ] || ! kill -0 "$migrate_pid" 2> /dev/null; }; then
  wait "$migrate_pid" || true
  rm -rf "$VIEW" "$WORK/raft"
  migrate_pid=
fi
