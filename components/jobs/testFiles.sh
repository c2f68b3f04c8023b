# shellcheck shell=sh
# The part of trial.sh and drill.sh that tests whether the pod has the files that a server needs beside its storage entries. It needs
# serve.sh. No marker file is read or written.
#   /job/plugins.hcl  The plugins that a new server would download to its own volume.
#   /job/tests        One test on each line: its kind, a space, and an absolute path.

# Downloads the declared plugins once, and within a time limit. A server would exit or hang if the pod cannot reach the
# registry, and so prove nothing at all. The program sees from the mounts whether the download has worked.
download_plugins() {
  fill_placeholders /job/plugins.hcl
  interruptible bao plugin init -config="$WORK/server.hcl" -timeout=60s > /dev/null 2>&1 || true
}

# Succeeds if a server could open the audit log $1. It writes nothing into a log, and creates nothing on the data volume,
# which is the pod's only writable volume that outlives it.
can_open_log() (
  if [ -e "$1" ]; then
    # The server sets the mode of its log, which only the owner may do.
    # shellcheck disable=SC3067 # The shells of all images have -O.
    [ ! -d "$1" ] && [ -w "$1" ] && { [ ! -f "$1" ] || [ -O "$1" ]; }
    exit
  fi
  folder=${1%/*}
  # The server creates a missing folder with the mode of the log, so that only root can enter it.
  while [ "$(id -u)" -eq 0 ] && [ ! -e "$folder/" ]; do folder=${folder%/*}; done
  cd -P "$folder/" || exit
  case $PWD/ in "$DATA"/*) exit 0 ;; esac
  : > .openbao-raft-migration-probe && rm .openbao-raft-migration-probe
)

# Logs "@lacks N" for each line of /job/tests that fails, counted from 0.
test_files() {
  line=0
  while IFS= read -r test; do
    tested=${test#* }
    case ${test%% *} in
      log) can_open_log "$tested" ;;
      folder) [ -d "$tested" ] ;;
      file) [ -e "$tested" ] && [ -r "$tested" ] ;;
      program) [ -f "$tested" ] && [ -x "$tested" ] ;;
    esac 2> /dev/null || echo "@lacks $line"
    line=$((line + 1))
  done < /job/tests
}
