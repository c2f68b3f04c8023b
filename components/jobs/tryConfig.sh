# shellcheck shell=sh
# Lets OpenBao judge the config that the real server will get. It needs serve.sh, and touches no volume.
#   /job/config-N.hcl   The server's config files, unchanged. OpenBao only parses them.
#   /job/dry-start.json Their TLS, Raft and log settings. OpenBao sets up a server with them on loopback and an empty
#                       store, and exits before it answers a request.

EXIT_CONFIG_REFUSED=25

# Ends the script with OpenBao's last error. Whatever that quotes from the config is left out, except for the name of a
# setting, because it may be a credential.
refuse_config() {
  said=$(grep -vE '^[0-9-]{10}T' "$WORK/config.log" | tr -d '\000-\010\013-\037' | tr '\n\t' '  ' | sed -E "
    s/.*error loading configuration from [^ ]*: //
    s/The argument \"([a-z_]+)\"/The argument \\1/
    s/error parsing ['\"]([a-z_]+)['\"]/error parsing \\1/g
    s/(IDENT|STRING|NUMBER|FLOAT|HEREDOC|ILLEGAL|&\\{).*/.../
    s/['\"].*['\"]/.../
    s/[\"\\\\].*/.../
    s/ +/ /g
    s/ \$//
    s/([^.])\\.\$/\\1/" | cut -c1-300)
  finish "$EXIT_CONFIG_REFUSED" "{\"problem\":\"config-refused\",\"said\":\"$said\"}"
}

# Runs bao without the pod's environment, which could select a seal. Fails if OpenBao reports an error.
run_bao_alone() {
  status=0
  env -i PATH="$PATH" HOME="$WORK" bao "$@" > "$WORK/config.log" 2>&1 < /dev/null || status=$?
  [ "$status" -ne "$STATUS_KILLED" ] || finish "$EXIT_SERVER_FAILED" '{"problem":"config-not-tried","why":"killed"}'
  # validate-config exits with 2 if it has only warnings, with which a server starts.
  [ "$status" -eq 0 ] || [ "$status" -eq 2 ]
}

try_config() {
  for file in /job/config-*.hcl; do
    fill_placeholders "$file"
    # An address template may name a network interface that only the real server's pod has.
    run_bao_alone operator validate-config -config="$WORK/server.hcl" ||
      grep -Eq 'addresses found|unable to execute sockaddr' "$WORK/config.log" || refuse_config
  done
  fill_placeholders /job/dry-start.json
  mkdir -p "$WORK/dry-start"
  run_bao_alone server -test-verify-only -config="$WORK/server.hcl" || refuse_config
  rm -rf "$WORK/dry-start"
}
