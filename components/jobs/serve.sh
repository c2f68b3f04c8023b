# shellcheck shell=sh
# Functions for the scripts that run an isolated OpenBao server on a copy of the data. The script and the
# program take turns:
#
# 1. `serve N` starts a server with /job/start-N.hcl, and logs "@start N".
# 2. The program unseals that server, and the script logs "@open N".
# 3. The program does its checks, and then seals the server. `serve` stops the server and returns.
# 4. `report_server_log` logs the server's errors and warnings, each after "@said".
#
# No marker file is read or written.

EXIT_SEAL_UNREACHABLE=27
EXIT_SERVER_FAILED=28
EXIT_IDLE_TIMEOUT=41
# The exit status of a process that was ended by SIGKILL, as at the memory limit.
STATUS_KILLED=137

ADDRESS=${TRIAL_ADDRESS:-127.0.0.1:8200}
# If nobody connects to the server for this many seconds, the script assumes that the migration program, which
# started this Job, has died, and ends.
IDLE_SECONDS=60
# The script gives up after auto-unseal has failed for this many seconds. The server itself would retry
# forever.
SEAL_SECONDS=30

# The pod has the real server's environment. Unset the variables that would override the copy's storage path,
# addresses, Raft settings and log format.
for name in API_ADDR CLUSTER_ADDR REDIRECT_ADDR ADVERTISE_ADDR RAFT_PATH RAFT_NODE_ID RAFT_RETRY_JOIN_AS_NON_VOTER LOG_FORMAT; do
  unset "BAO_$name" "VAULT_$name"
done

# Log lines that are not reported. They appear only because the isolated server has no peers, audit device or
# ServiceAccount, or they are configuration warnings that the real server logs, too. An existence check fails for an entry that
# does not open, which the program reports itself.
EXPECTED_LOG_LINES='storage\.raft|audit table|HA lock|secrets/kubernetes\.io|unsupported field|backend is deprecated|failed to run existence check'

# Prints the last $2 distinct errors and warnings of the server log $1, without the fields that may contain
# the name of a secret.
print_log_problems() {
  grep -E '\[(ERROR|WARN)\]|^panic:|^Error |^error ' "$1" | grep -vE "$EXPECTED_LOG_LINES" |
    sed -E 's/^[^[]*\[/[/; s/ (path|mount_path|lease_id|lease|prefix|name|namespace|entry|key|id)=("[^"]*"|[^ ]*)/ \1=.../g' |
    awk '!seen[$0]++' | tail -n "$2" | cut -c1-300 | tr -d '\000-\010\013-\037' | tr '"\\\t' "'/ "
}

# Succeeds if a connection to the isolated server is open, or was closed in the last minute.
has_recent_connection() {
  awk -v port=":$(printf %04X "${ADDRESS##*:}")$" '($2 ~ port || $3 ~ port) && $4 != "0A" { n++ } END { exit !n }' /proc/net/tcp
}

# Copies the config $1 to $WORK/server.hcl, and replaces its placeholders as the Helm chart's start script does.
fill_placeholders() {
  cp "$1" "$WORK/server.hcl"
  for placeholder in HOST_IP POD_IP HOSTNAME API_ADDR TRANSIT_ADDR RAFT_ADDR; do
    eval "value=\${$placeholder:-}"
    [ -z "$value" ] || sed -Ei "s|$placeholder|$value|g" "$WORK/server.hcl"
  done
}

# Starts a server with /job/start-$1.hcl in the background, and sets $server to its process id.
start_server() {
  fill_placeholders "/job/start-$1.hcl"
  : > "$log"
  bao server -config="$WORK/server.hcl" >> "$log" 2>&1 &
  server=$!
}

# Stops the server, and kills it after 10 seconds. It would otherwise wait for a hanging request, such as one
# to an OIDC issuer.
stop_server() {
  kill "$server" 2> /dev/null || true
  (sleep 10 && kill -9 "$server") > /dev/null 2>&1 &
  wait "$server" || true
  kill "$!" 2> /dev/null || true
}

# Ends the script with exit code $1. The result has the problem $2, the number $3 of the server's start, and
# the server's last errors.
finish_with_log() {
  finish "$1" "{\"problem\":\"$2\",\"start\":$3,\"said\":\"$(print_log_problems "$log" 5 | tr '\n' ';')\"}"
}

# Prints the line of the server's log that tells whether the server was last unsealed or sealed.
last_seal_line() { grep -E 'core: (vault is unsealed|marked as sealed)' "$log" | tail -n 1; }

# Waits for a second, or only until the server has been unsealed or sealed since $seal was read.
wait_for_seal_change() {
  for _ in 1 2 3 4 5; do
    # Not every sleep accepts a fraction.
    sleep 0.2 2> /dev/null || { sleep 1; return; }
    [ "$(last_seal_line)" = "$seal" ] || return 0
  done
}

# Runs the server with /job/start-$1.hcl until the program has unsealed it and sealed it again.
serve() {
  log=$WORK/server-$1.log
  start_server "$1"
  trap 'kill "$server" 2> /dev/null || true; exit "$EXIT_TERMINATED"' TERM
  echo "@start $1"
  unsealed=no idle=0 seal_failure_seconds=0 seal=''
  while wait_for_seal_change; do
    if ! kill -0 "$server" 2> /dev/null; then
      wait "$server" || [ "$?" -ne "$STATUS_KILLED" ] || finish "$EXIT_SERVER_FAILED" "{\"problem\":\"server-ended\",\"start\":$1,\"why\":\"killed\"}"
      grep -Eqi '^Error (parsing|configuring) seal' "$log" || finish_with_log "$EXIT_SERVER_FAILED" server-ended "$1"
      # A retry cannot help if the image does not support this type of seal.
      ! grep -q 'unknown wrapper: ' "$log" || finish_with_log "$EXIT_SERVER_FAILED" server-ended "$1"
      # Restart the server, as the kubelet would. A sidecar through which it reaches the seal may not be ready
      # yet.
      seal_failure_seconds=$((seal_failure_seconds + 3))
      [ "$seal_failure_seconds" -lt "$SEAL_SECONDS" ] || finish_with_log "$EXIT_SEAL_UNREACHABLE" seal-out-of-reach "$1"
      sleep 2
      start_server "$1"
      continue
    fi
    # Read the seal state from the server's log instead of running `bao status`, which answers late while a
    # request hangs. Its connection would also reset the idle timer below, which ends this script when the
    # migration program has died and no longer connects to the server.
    seal=$(last_seal_line)
    if [ "$unsealed" = no ] && [ "${seal##* }" = unsealed ]; then
      unsealed=yes
      echo "@open $1"
    fi
    if [ "$unsealed" = yes ] && [ "${seal##* }" = sealed ]; then
      # shellcheck disable=SC2034 # trial.sh reads it. The kernel counts in hundredths of a second.
      server_cpu_ms=$(awk '{ print ($14 + $15) * 10 }' "/proc/$server/stat" 2> /dev/null || echo 0)
      stop_server
      return
    fi
    # The server would retry a failed post-unseal setup forever.
    if grep -q 'core: post-unseal setup failed' "$log"; then stop_server && finish_with_log "$EXIT_SERVER_FAILED" server-ended "$1"; fi
    if [ "$unsealed" = no ] && grep -Eq '(failed to unseal|error unsealing) core' "$log"; then seal_failure_seconds=$((seal_failure_seconds + 1)); fi
    [ "$seal_failure_seconds" -lt "$SEAL_SECONDS" ] || { stop_server && finish_with_log "$EXIT_SEAL_UNREACHABLE" seal-out-of-reach "$1"; }
    idle=$((idle + 1))
    if has_recent_connection; then idle=0; fi
    [ "$idle" -lt "$IDLE_SECONDS" ] || { stop_server && finish_with_log "$EXIT_IDLE_TIMEOUT" nobody-asked "$1"; }
  done
}

# A server that has initialised itself has no recovery key, and warns of that at every start.
report_server_log() { print_log_problems "$log" 20 | sed '/upgrade seal keys failed.*no recovery key found/d; s/^/@said /'; }
