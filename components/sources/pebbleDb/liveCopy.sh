# shellcheck shell=sh
# Copies a PebbleDB store while its server may write to it. It needs signals.sh. No marker file is read or written.
#
# A plain copy may not open, or may open without acknowledged writes. But PebbleDB deletes a table, or reuses a log, only after it
# has appended that to the MANIFEST. So if the MANIFEST is the same after a round of copying as before it, the copy has every file
# that this MANIFEST needs. Otherwise the round is repeated, and keeps the tables that it has, because a finished table never changes.

EXIT_NO_SPACE=24
EXIT_STORE_TOO_BUSY=46

MOST_ROUNDS=200
ROUND_IS_OUTDATED=1 ROUND_HAS_FAILED=2

print_table_sizes() {
  list_files "$1" | sed -n '/[.]sst$/p' | on_names "$1" stat -c '%n %s' 2> /dev/null || true
}

# Prints the names in the list of tables $1 that the list $2 lacks, or has with another size.
list_other_tables() {
  awk 'FILENAME == ARGV[1] { other[$0]; next } !($0 in other) { print $1 }' "$2" "$1"
}

# Copies the store's files that standard input names to folder $1. An obsolete file may vanish meanwhile.
copy_files() {
  while read -r name; do
    cp "$STORE/$name" "$1/$name" 2> /dev/null || { [ ! -e "$STORE/$name" ] && rm -f "$1/$name"; } || return
  done
}

copy_round() {
  list_files "$1" | sed '/[.]sst$/d' | on_names "$1" rm -f && manifest=$(cat "$STORE/CURRENT") && is_store_file "$manifest" &&
    echo "$manifest" | copy_files "$1" || return "$ROUND_HAS_FAILED"
  print_table_sizes "$STORE" > "$WORK/tables.live"
  print_table_sizes "$1" > "$WORK/tables.copied"
  list_other_tables "$WORK/tables.copied" "$WORK/tables.live" | on_names "$1" rm -f || return "$ROUND_HAS_FAILED"
  # The logs are copied the oldest first, so that the copy has every write up to some moment.
  { list_other_tables "$WORK/tables.live" "$WORK/tables.copied" && list_files "$STORE" | sed -n '/^OPTIONS/p' && list_logs "$STORE"; } |
    copy_files "$1" || return "$ROUND_HAS_FAILED"
  cmp -s "$STORE/$manifest" "$1/$manifest" && [ "$(cat "$STORE/CURRENT")" = "$manifest" ] || return "$ROUND_IS_OUTDATED"
  echo "$manifest" > "$1/CURRENT" || return "$ROUND_HAS_FAILED"
}

# Copies the store to the new folder $1, or ends the script.
copy_live_store() {
  mkdir -p "$1" 2> /dev/null || finish "$EXIT_NO_SPACE" '{"problem":"read-only"}'
  rounds=0
  while [ "$((rounds += 1))" -le "$MOST_ROUNDS" ]; do
    round_status=0
    interruptible copy_round "$1" || round_status=$?
    [ "$round_status" -ne 0 ] || return 0
    [ "$round_status" -eq "$ROUND_IS_OUTDATED" ] || fail_live_copy "$1"
  done
  finish "$EXIT_STORE_TOO_BUSY" '{"problem":"store-too-busy"}'
}

fail_live_copy() {
  [ "$(free_kib "$1")" -lt 1024 ] || finish "$EXIT_STORE_NOT_READ" '{"problem":"store-not-read","why":"a file could not be copied"}'
  case $1 in "$WORK"/*) finish "$EXIT_STORE_NOT_READ" '{"problem":"store-not-read","why":"no space left"}' ;; esac
  finish "$EXIT_NO_SPACE" '{"problem":"no-space","what":"the copy could not be written"}'
}
