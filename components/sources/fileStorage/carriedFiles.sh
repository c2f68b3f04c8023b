# shellcheck shell=sh
# Compares the file storage with what carry.sh copied to Raft, and repairs what a power failure has damaged.
# carry.sh and rollbackAside.sh source this file after migrate.sh and promote.sh, and both define the function
# `write_manifest` for it.
#
# File storage never calls fsync, so a power failure can damage its newest entries. carry.sh syncs the entries
# before it writes its markers, but earlier releases did not.
# - A file that no server can have written is damage: it is empty, or does not have the format of an entry. It
#   is restored from the Raft store or the backup copy, if one of them has a file with the SHA-256 that the
#   manifest lists.
# - Any other changed, added or missing entry counts as a server's write, and is never undone. The fence file
#   does not rule that out, because a server looks for it only when it starts. A power failure can cause the same
#   differences, so the Raft store is then kept, too.
#
# Marker files in $KEEP
#   Reads   carried, carried.manifest, carried.sum, promoting and incoming/ (carry.sh), and backup/ (fileCopy.sh).
#   Writes  damaged/, which receives each non-empty file that a repair replaces, and the temporary file restoring.

EXIT_MANIFEST_FAILED=34
EXIT_FILE_STORAGE_DAMAGED=37

restored=0
repair_failure='not on Raft'

# Succeeds if the file at path $1 of the file storage can be read, and contains no entry.
is_damaged() {
  grep_status=0
  LC_ALL=C grep -aqE "$ENTRY_PATTERN" "$DATA/$1" 2> /dev/null || grep_status=$?
  [ "$grep_status" -eq 1 ]
}

# Sets $entry_path to the path in line $1 of $WORK/damaged.
read_entry_path() {
  # The dot keeps the shell from dropping a line break at the end of the path.
  entry_path=$(printf '%b.' "${1#*  }")
  entry_path=${entry_path%.}
}

# Compares the entries in OpenBao's own places in $WORK/source.manifest with those in the manifest $1, and sets
# $comparison to one of three words:
#   intact   They are equal.
#   damaged  They differ only by damage.
#   written  A server may have written to the file storage. There may be damage, too.
# It lists the damaged paths in $WORK/damaged, and sets $damaged to their number. Each line has the expected
# SHA-256 and the path, escaped for `printf %b`.
# shellcheck disable=SC2034 # The callers read $comparison.
compare_files() {
  comparison=intact damaged=0
  ! have_same_own_entries "$WORK/source.manifest" "$1" || return 0
  own_lines "$1" > "$WORK/own.wanted"
  own_lines "$WORK/source.manifest" > "$WORK/own.found"
  : > "$WORK/differing"
  comparison=$(awk -v list="$WORK/differing" '
    # GNU sha256sum escapes backslashes and line breaks in a path, and begins that line with a backslash. Busybox does neither.
    { if (!sub(/^\\/, "")) gsub(/\\/, "&&"); sum = substr($0, 1, 64); path = substr($0, 67) }
    FILENAME == ARGV[1] { wanted[path] = sum; next }
    path in wanted {
      if (sum != wanted[path]) print wanted[path] "  " path > list
      delete wanted[path]
      next
    }
    { written = 1 }
    END {
      for (path in wanted) written = 1
      print (written ? "written" : "damaged")
    }' "$WORK/own.wanted" "$WORK/own.found")
  while IFS= read -r line; do
    read_entry_path "$line"
    if is_damaged "$entry_path"; then printf '%s\n' "$line"; else comparison=written; fi
  done < "$WORK/differing" > "$WORK/damaged"
  damaged=$(($(wc -l < "$WORK/damaged")))
}

# Extracts the entries of the Raft database $1 into $WORK/files. It works on a copy, because migrate changes
# the database that it opens.
read_store() {
  mkdir -p "$WORK/store"
  if cp "$1" "$WORK/store/vault.db" 2> "$WORK/files.log" && copy_store raft "$WORK/store" file "$WORK/files"; then
    rm -rf "$WORK/store"
  else
    repair_failure=$(classify_failure "$WORK/files.log")
    rm -rf "$WORK/store"
    return 1
  fi
}

# Restores the entry at path $2 from a file with the SHA-256 $1, taken from the extracted Raft store or the
# backup copy.
restore_entry() {
  for good in "$WORK/files/$2" "$KEEP/backup/$2"; do
    [ -f "$good" ] && [ "$(sha256sum < "$good")" = "$1  -" ] || continue
    cp "$good" "$KEEP/restoring" && flush "$KEEP/restoring" || break
    # The damaged file stays in place until the rename replaces it. If a crash left the entry missing,
    # compare_files would take that for a deletion by a server.
    [ ! -s "$DATA/$2" ] || { mkdir -p "$KEEP/damaged/${2%/*}" && cp "$DATA/$2" "$KEEP/damaged/$2"; } || break
    # A server that somebody has started by hand may have written or deleted the entry since the comparison.
    is_damaged "$2" || break
    mv -f "$KEEP/restoring" "$DATA/$2"
    return
  done
  rm -f "$KEEP/restoring"
  return 1
}

# Restores as many of the paths in $WORK/damaged as possible, and then compares the file storage with the
# manifest $1 again.
restore_damaged() {
  while IFS= read -r line; do
    read_entry_path "$line"
    # Error output is discarded, because it would contain the name of the entry.
    if restore_entry "${line%% *}" "$entry_path" 2> /dev/null; then restored=$((restored + 1)); fi
  done < "$WORK/damaged"
  flush_volume
  write_manifest "$DATA" "$WORK/source.manifest" || finish "$EXIT_MANIFEST_FAILED" '{"problem":"manifest-failed"}'
  compare_files "$1"
}

# Compares the file storage with carried.manifest (its checksums at the time of the copy to Raft), and repairs
# what it can from $1, the vault.db that carry.sh made. It sets $comparison and $damaged as compare_files
# does.
repair_files() {
  compare_files "$KEEP/carried.manifest"
  [ "$damaged" -gt 0 ] || return 0
  read_store "$1" || true
  restore_damaged "$KEEP/carried.manifest"
  rm -rf "$WORK/files"
}

# Restores damaged entries of the file storage after carry.sh crashed between writing the marker file
# `promoting` and setting the fence file. That run has left a verified Raft store in incoming/, but perhaps no
# intact manifest. The store may be the only good copy of those entries, so the script refuses to continue unless
# all of them are restored, and keeps the store if other entries differ.
repair_from_incoming() {
  [ -f "$KEEP/promoting" ] && [ -f "$KEEP/incoming/vault.db" ] && ! has_fence || return 0
  write_manifest "$DATA" "$WORK/source.manifest" || finish "$EXIT_MANIFEST_FAILED" '{"problem":"manifest-failed"}'
  ! matches_incoming_manifest || return 0
  damaged=$(($(cd "$DATA" && manifest_paths "$WORK/source.manifest" | tr '\n' '\0' |
    LC_ALL=C xargs -0 -r grep -aLE -- "$ENTRY_PATTERN" 2> /dev/null | wc -l)))
  if [ "$damaged" -gt 0 ]; then
    read_store "$KEEP/incoming/vault.db" && write_manifest "$WORK/files" "$WORK/incoming.manifest" || refuse_damaged
    compare_files "$WORK/incoming.manifest"
    [ "$damaged" -eq 0 ] || restore_damaged "$WORK/incoming.manifest"
    [ "$damaged" -eq 0 ] || refuse_damaged
    rm -rf "$WORK/files"
  fi
  matches_incoming_manifest || keep_superseded_store "$KEEP/incoming/vault.db"
}

# Succeeds if the file storage is what the store in incoming/ was copied from. carry.sh may have renamed the
# manifest of that store already.
matches_incoming_manifest() {
  if [ -f "$KEEP/incoming/manifest" ]; then set -- incoming/manifest; else set -- carried.manifest; fi
  have_same_own_entries "$WORK/source.manifest" "$KEEP/$1"
}

refuse_damaged() {
  finish "$EXIT_FILE_STORAGE_DAMAGED" "{\"problem\":\"file-storage-damaged\",\"damagedEntries\":$damaged,\"why\":\"$repair_failure\"}"
}

# Prints the JSON fields that report a repair, each preceded by a comma, for the script's result.
# shellcheck disable=SC2154 # promote.sh sets $superseded.
repair_facts() {
  [ "$superseded" = no ] || printf ',"superseded":true'
  [ "$restored" -eq 0 ] || printf ',"restoredEntries":%d' "$restored"
  [ "${damaged:-0}" -eq 0 ] || printf ',"damagedEntries":%d' "$damaged"
}
