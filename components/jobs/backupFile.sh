#!/bin/sh
# Sends the backup copy that fileCopy.sh made, as a tar archive, to the first client that connects to PORT. It
# listens on the pod's loopback address, so only a port-forward can reach it. The client checks the download
# against the manifest in the archive.
#
# OpenBao's Alpine image has tar, gzip and nc. Its UBI image has openssl instead, which sends the archive
# uncompressed. The line "@listening PROGRAM" tells the client which to expect.
#
# Marker files in $KEEP: it reads backup/ and backup.manifest (fileCopy.sh). It writes none, because the
# volume is mounted read-only, and it never prints the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh
# shellcheck source=tarArchive.sh
. /job/tarArchive.sh

EXIT_NO_BACKUP_COPY=22
EXIT_MISSING_TOOL=29
EXIT_NOT_FETCHED=41

[ -f "$KEEP/backup.manifest" ] && [ -f "$KEEP/backup/$FIRST_FILE" ] || finish "$EXIT_NO_BACKUP_COPY" '{"problem":"no-copy"}'

send_with_nc() {
  require_tools "$EXIT_MISSING_TOOL" grep gzip nc tar
  # BusyBox is built with one of two variants of nc. Alpine's variant takes the listen address as the option -s.
  if nc --help 2>&1 | grep -q -e '-s ADDR'; then set -- -s 127.0.0.1; else set -- 127.0.0.1; fi
  echo @listening nc
  tar -czf - -C "$KEEP" backup.manifest backup 2> /dev/null | nc -l -w 120 -p "$PORT" "$@" > /dev/null
}

send_with_openssl() {
  require_tools "$EXIT_MISSING_TOOL" awk find ln mkdir openssl stat
  openssl req -config /dev/null -x509 -subj /CN=backup -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
    -keyout "$WORK/tls.key" -out "$WORK/tls.crt" || return
  # With -HTTP, openssl sends a file of its current folder unchanged. That file is a pipe, so it takes no space.
  mkdir "$WORK/served" && cd "$WORK/served" && ln -s /dev/stdin backup.tar || return
  echo @listening openssl
  (cd "$KEEP" && print_tar_archive backup.manifest backup) 2> /dev/null |
    openssl s_server -quiet -HTTP -naccept 1 -accept "127.0.0.1:$PORT" -key "$WORK/tls.key" -cert "$WORK/tls.crt"
}

if command -v tar > /dev/null && command -v nc > /dev/null; then send_with_nc; else send_with_openssl; fi ||
  finish "$EXIT_NOT_FETCHED" '{"problem":"not-fetched"}'
finish "$EXIT_OK" '{}'
