#!/bin/sh
# Removes the old store and its copies from the volume of openbao-0, while the server runs on Raft.
#
# 1. Refuse unless the volume has a Raft store and the manifest that carry.sh wrote.
# 2. Remove the files of the old store that are as that manifest lists them, because those are known to have been
#    copied to Raft (removal.sh).
# 3. Remove the copies made by the backup, the trials, a repair and an unfinished rollback.
# 4. Remove each store that a rollback has replaced (removal.sh). The rollback verified its successor.
# 5. Report each kind of copy that is left.
# Every other file stays, including the fence file and each Raft store, whether in use or set aside. After a
# crash, the script can simply run again.
#
# Marker files in $KEEP: it reads carried.manifest (carry.sh) and returning (carryBack.sh), and removes those of
# fileCopy.sh and trial.sh. It never prints the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_READ_ONLY=24
EXIT_MISSING_TOOL=27
EXIT_NO_RAFT_STORE=28
EXIT_NO_MANIFEST=29

require_tools "$EXIT_MISSING_TOOL" awk cat cmp cp cut find grep mkdir mv rm rmdir sed sha256sum sort sync tr wc xargs
# shellcheck source=removal.sh
. /job/removal.sh

[ -f "$DATA/vault.db" ] && [ -f "$DATA/raft/raft.db" ] || finish "$EXIT_NO_RAFT_STORE" '{"problem":"no-raft-store"}'
[ -f "$KEEP/carried.manifest" ] || finish "$EXIT_NO_MANIFEST" '{"problem":"no-manifest"}'

# Ends the script after rm has failed. rm's own message is not used, because it contains the names of entries.
refuse_read_only() {
  finish "$EXIT_READ_ONLY" '{"problem":"read-only"}'
}

# Removes the files that the list $1 names, one on each line.
remove_listed() {
  tr '\n' '\0' < "$1" | xargs -0 -r rm -f -- 2> /dev/null || refuse_read_only
}

# Runs find with the given arguments, and prints one line for each path. A line break in a path becomes the byte 1, so
# that no part of a name is taken for another file.
list_paths() {
  find "$@" -print0 2> /dev/null | tr '\n\0' '\001\n'
}

# The marker files that declare a copy complete are removed first, so that a half-deleted copy never looks complete.
remove_copies() {
  cd "$KEEP"
  rm -f backup.manifest backup.begun backup.partial.manifest tables.replaced raft-tls.sum file-tables/replaced 2> /dev/null ||
    refuse_read_only
  flush_volume
  rm -rf backup backup.partial* tables tables.partial trial raft-tls file-tables damaged restoring 2> /dev/null || refuse_read_only
  # With the marker `returning`, outgoing/ would be a part of the only old store that has the writes made on Raft.
  [ -f returning ] || rm -rf outgoing outgoing.folders outgoing.deleted 2> /dev/null || refuse_read_only
}

# Prints the name $1 as an item of a JSON list if standard input has a line.
report_if_any() {
  [ "$(wc -l)" -eq 0 ] || printf '"%s",' "$1"
}

# Prints the kinds of copies that are left, as run/state/remainingCopies.ts names them.
report_left() {
  cd "$DATA"
  report_old_files
  cd "$KEEP"
  for name in rolled-back superseded unknown-stores old-raft; do
    [ ! -d "$name" ] || list_paths "$name" -type f '(' -name vault.db -o -name raft.db ')' ! -path '*/file-storage/*' | report_if_any "$name"
  done
  [ ! -d rolled-back ] ||
    list_paths rolled-back ! -type d '(' -path '*/file-storage/*' -o -name CURRENT -o -name '_*' ! -name _migration ')' | report_if_any rolled-back-files
}

cd "$DATA"
remove_old_store
remove_copies
earlier=0 cleanup_facts=
remove_earlier_stores
sync
left=$(report_left)
finish "$EXIT_OK" "{\"removed\":$removed,\"kept\":$kept,\"earlier\":$earlier,\"left\":[${left%,}]$cleanup_facts}"
