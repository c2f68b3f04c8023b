#!/bin/sh
# Removes the kept file storage from the volume of openbao-0, on which the server runs on Raft.
# Before: vault.db, raft/ and the manifest of what was carried over lie on the volume.
# After:  every file of that manifest is gone, and so is its copy; Raft's files, the fence and all else stay.
# Prints no entry's name.
set -eu
. /job/prelude.sh

require_tools 27 cut find grep rm rmdir sed sha256sum sort sync tr wc xargs

[ -f "$DATA/vault.db" ] && [ -f "$DATA/raft/raft.db" ] || finish 28 '{"problem":"no-raft-store"}'
[ -f "$KEEP/carried.manifest" ] || finish 29 '{"problem":"no-manifest"}'

read_only() { # its words name entries, and a Job without a result gives its last words
  finish 24 '{"problem":"read-only"}'
}

no_empty_folders() { # folder; rmdir refuses one that holds something (not every busybox has find's -empty and -delete)
  find "$1" -depth -type d -print0 2> /dev/null | xargs -0 -r rmdir 2> /dev/null || true
}

# Only what was proved to be on Raft, by its bytes and its path: anything else that lies there is not ours to remove.
cd "$DATA"
sha256sum -c "$KEEP/carried.manifest" 2> /dev/null | sed -n 's/: OK$//p' \
  | grep -v -e '^/' -e '^\.' -e '/\.\./' -e '^raft/' -e '^vault\.db$' > "$WORK/remove" || true
removed=$(wc -l < "$WORK/remove")
tr '\n' '\0' < "$WORK/remove" | xargs -0 -r rm -f -- 2> /dev/null || read_only
kept=$(sed 's/^[0-9a-f]*  //' "$KEEP/carried.manifest" | while IFS= read -r path; do [ ! -f "$path" ] || echo kept; done | wc -l)

# Left out of every manifest, since they are of a server that ran and not of the content.
rm -rf -- core/_lock core/leader 2> /dev/null || read_only
sed 's/^[0-9a-f]*  //' "$KEEP/carried.manifest" | cut -d/ -f1 | sort -u | while IFS= read -r name; do
  case $name in '' | . | .. | raft | lost+found) ;; *) [ ! -d "$name" ] || no_empty_folders "$name" ;; esac
done
rm -rf "$KEEP/backup" "$KEEP/tables" "$KEEP/tables.replaced" "$KEEP/trial" "$KEEP/raft-tls" "$KEEP/raft-tls.sum" \
  "$KEEP/backup.begun" "$KEEP/backup.manifest" \
  "$KEEP/backup.partial" "$KEEP/backup.partial.begun" "$KEEP/backup.partial.manifest" 2> /dev/null || read_only
sync
finish 0 "{\"removed\":$removed,\"kept\":$kept}"
