# shellcheck shell=sh
# What every Job knows about a PebbleDB store. prelude.sh sources this file.
#   /job/folder  The store's folder, relative to the root of the volume. It is absent for the root itself.
#
# The store is the files that list_files prints. CURRENT names the MANIFEST, which lists the tables (*.sst), and the newest
# writes are only in the write-ahead logs (*.log). Each new file gets a higher number, and each start of a server creates some.
#
# Marker files in $KEEP
#   newest-log  The number and size of the newest write-ahead log, before the stop and again after it.

FOLDER=$(cat /job/folder 2> /dev/null || true)
STORE=$DATA${FOLDER:+/$FOLDER}

# The fence file keeps a server from starting on this store. PebbleDB expects a version number at the end of such a name, so the
# server prints the words there as an error, and exits before it changes any file. That also works in an empty folder.
# shellcheck disable=SC2034 # guardFiles.sh uses it.
FENCE=$STORE/marker.format-version.999999.this-store-was-migrated-to-raft
# A file that every such store has.
FIRST_FILE=CURRENT

has_store() {
  [ -s "$STORE/$FIRST_FILE" ]
}

# Succeeds if $1 is the name of one of the store's files. PebbleDB itself deletes a user's file with such a name.
is_store_file() {
  case $1 in
    CURRENT) return 0 ;;
    MANIFEST-* | OPTIONS-*) file_number=${1#*-} ;;
    *.sst | *.log) file_number=${1%.*} ;;
    *) return 1 ;;
  esac
  case $file_number in '' | *[!0-9]*) return 1 ;; esac
}

# Prints the names of the store's files in folder $1. None of them has a character that is special to the shell.
list_files() {
  for listed in "$1"/CURRENT "$1"/MANIFEST-* "$1"/OPTIONS-* "$1"/*.sst "$1"/*.log; do
    if is_store_file "${listed##*/}" && [ -f "$listed" ]; then echo "${listed##*/}"; fi
  done
}

# Prints the names of the write-ahead logs in folder $1, the oldest first.
list_logs() {
  list_files "$1" | sed -n '/[.]log$/p' | sort -n
}

# Runs the command in the remaining arguments in folder $1, on the names from standard input.
on_names() (
  cd "$1" && shift && tr '\n' '\0' | xargs -0 -r "$@"
)

# Writes the SHA-256 and name of each of the store's files in folder $1 to file $2.
write_file_manifest() {
  list_files "$1" | on_names "$1" sha256sum > "$2.sums" && sort "$2.sums" > "$2"
}

# Prints the KiB that the store's files take.
measure_store() {
  list_files "$STORE" | on_names "$STORE" stat -c %s 2> /dev/null | awk '{ n += $1 } END { printf "%.0f", n / 1024 }'
}

# Raft needs up to this many times the room of PebbleDB, which shortens the names of its entries. pebbleDb.ts has the same number.
# shellcheck disable=SC2034 # The scripts that check the free space use it.
RAFT_ROOM_FACTOR=6

# Prints the name and size of the newest write-ahead log.
print_newest_log() {
  list_logs "$STORE" | awk 'END { if (NR > 0) print }' | on_names "$STORE" stat -c '%n %s'
}

EXIT_LOG_CUT_SHORT=45

# PebbleDB takes a damaged end of its newest log for the result of a crash, and opens without the writes in it. A log never
# shrinks, and is deleted only after a newer one exists. So this function ends the script if the log has lost what newest-log records.
require_whole_log() {
  print_newest_log | awk -v recorded="$(cat "$KEEP/newest-log" 2> /dev/null)" '
    { split(recorded, was, " "); is_whole = ($1 + 0 > was[1] + 0 || ($1 + 0 == was[1] + 0 && $2 + 0 >= was[2] + 0)) }
    END { exit !is_whole }' || finish "$EXIT_LOG_CUT_SHORT" '{"problem":"log-cut-short"}'
}

# The log is synced after its size was read, so that no power failure can leave it shorter than the marker says.
record_newest_log() {
  print_newest_log > "$KEEP/newest-log.new" && read -r log_name _ < "$KEEP/newest-log.new" &&
    flush "$STORE/$log_name" "$STORE" "$KEEP/newest-log.new" && mv -f "$KEEP/newest-log.new" "$KEEP/newest-log" && flush "$KEEP"
}

# guard.sh calls this before the stop, and carry.sh after it.
prepare_for_stop() {
  require_whole_log
  record_newest_log || finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
}

# Prints the SHA-256 and path of each mount table among the entries in folder $1. It needs migrate.sh. A store that was converted
# from file storage may have tables in both formats.
hash_source_tables() {
  { hash_mount_tables "$1" && hash_raft_mount_tables "$1"; } | sort
}

# Above this number of recent writes, one digest stands for all of them.
MOST_ISSUER_WRITES=20

# migrate cannot read the issuers of identity tokens, but a recent write of one is in the logs, after its unencrypted key. This
# function prints a few characters of each such write's ciphertext, separated by commas, or nothing if there is none.
hash_issuer_files() {
  list_logs "$STORE" | on_names "$STORE" cat 2> /dev/null | LC_ALL=C tr -cd 'A-Za-z0-9_/' |
    LC_ALL=C grep -o 'oidc_tokens/config/.\{0,6\}' | cut -c20- | sort -u > "$WORK/issuer.writes"
  if [ "$(wc -l < "$WORK/issuer.writes")" -gt "$MOST_ISSUER_WRITES" ]; then
    sha256sum < "$WORK/issuer.writes" | cut -c1-64
  else
    awk '{ printf "%s%s", (NR > 1 ? "," : ""), $0 }' "$WORK/issuer.writes"
  fi
}
