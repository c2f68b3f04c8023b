# shellcheck shell=sh
# Lets a script that runs beside the server remove its unfinished copy however it ends. No marker file is read or written.

# Makes the script call the function $1 when it finishes, fails or is terminated.
clean_up_with() {
  clean_up=$1
  # shellcheck disable=SC2317 # finish calls this function, before the program learns the result.
  before_finish() {
    "$clean_up" || true
    # The next Job may start as soon as the result is known, so the clean-up must not run again after that.
    trap - EXIT
  }
  trap before_finish EXIT
  trap 'stop_child; exit "$EXIT_TERMINATED"' TERM INT HUP
}

child=
# Runs a long command so that a signal is handled at once. A shell would otherwise wait for the command's end,
# and the kubelet would kill the script before it has cleaned up.
interruptible() {
  "$@" &
  child=$!
  child_status=0
  wait "$child" || child_status=$?
  child=
  return "$child_status"
}

stop_child() {
  [ -z "$child" ] || { kill "$child" && wait "$child"; } 2> /dev/null || true
}
