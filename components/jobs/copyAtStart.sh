#!/bin/sh
# Runs carry.sh in the init container copy-to-raft of openbao-0. The StatefulSet creates that pod only when the old
# one is gone, and the kubelet starts the server only when this script has succeeded.
#
# The kubelet runs the script again after a failure, and after a reboot of the node. Nobody may be watching, so the
# log explains a failure in plain words. /job/causes has a sentence for each exit code of carry.sh, and /job/advice
# says what to do.
#
# Marker files in $KEEP: it reads carried and carried.sum (carry.sh), and guard and lock (guardFiles.sh).
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh
# shellcheck source=guardFiles.sh
. /job/guardFiles.sh

# The codes with which carry.sh reports an old store that was already damaged, missing or out of date.
CODES_OF_UNSOUND_SOURCE=' 21 22 25 26 37 38 43 45 '

# A folder on the node's disk, which outlasts a restart of the container. While it has the file `unfinished`, the
# container's command starts no server, even if this script has been removed (copyTemplate.ts).
DISK=/scratch-disk

explain_failure() {
  cause=$(sed -n "s/^$1 //p" /job/causes)
  why=$(sed -n 's/.*"why":"\([^"]*\)".*/ (\1)/p' /dev/termination-log 2> /dev/null) || true
  echo "OpenBao was not started, because its data could not be copied to Raft: ${cause:-the copy ended with exit code $1}$why."
  case $CODES_OF_UNSOUND_SOURCE in
    *" $1 "*) echo 'The copy has deleted none of your data.' ;;
    *) echo 'Your data is intact: the old store on this volume has everything that the old server wrote.' ;;
  esac
  cat /job/advice
}

# The pod lives on as the server's, so the work folders must not keep memory or disk space.
empty_work_folders() {
  rm -rf "${WORK:?}"/* "${DISK:?}/work" 2> /dev/null || true
}

if [ -f "$KEEP/carried" ] && [ -f "$DATA/vault.db" ] && has_fence && ! has_guard && ! sha256sum -c "$KEEP/carried.sum" > /dev/null 2>&1; then
  echo 'The data is on Raft already, and a server has used it. Nothing is copied.'
  rm -f "$DISK/unfinished"
  result=$(cat "$KEEP/carried")
  finish "$EXIT_OK" "${result%?},\"finishedAt\":\"$(date -u -r "$KEEP/carried" +%Y-%m-%dT%H:%M:%SZ)\"}"
fi

# The first attempt may have been killed for lack of memory, so every later one works on the disk.
empty_work_folders
if [ -f "$DISK/unfinished" ]; then
  export WORK_FOLDER="$DISK/work"
  unset GOGC GOMEMLIMIT
  mkdir -p "$WORK_FOLDER"
fi
: > "$DISK/unfinished"

echo 'Copying the data to Raft. OpenBao starts when every entry has been verified.'
# The first process of a container gets only the signals that it traps, and a shell runs a trap only while it waits.
trap 'exit "$EXIT_TERMINATED"' TERM
/bin/sh /job/carry.sh &
status=0
wait "$!" || status=$?
empty_work_folders
if [ "$status" -ne 0 ]; then
  explain_failure "$status"
  exit "$status"
fi
# If this marker came back after a power failure, it would keep a healthy server from starting.
rm "$DISK/unfinished"
flush "$DISK"
echo 'The data is on Raft, and verified.'
