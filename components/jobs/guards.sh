# The two files that keep a server from starting on the wrong store of the volume of openbao-0:
#   guard  at vault.db, is no database: a server on Raft ends at its start, until the data is there.
#   lock   at core/_migration, is the fence: a server on the old file storage logs why it does not start.
# A copy of each in $KEEP tells that it is ours.

put() { # name in /job, path: by rename, so that it is there whole or not at all
  { mkdir -p "$KEEP" "${2%/*}" && cp "/job/$1" "$KEEP/$1" && cp "/job/$1" "$KEEP/$1.new" && mv -f "$KEEP/$1.new" "$2"; } 2> /dev/null ||
    finish 24 '{"problem":"no-space"}'
  # Not the whole disk: the node's other volumes may have gigabytes to write, and the server may be down.
  sync "$KEEP/$1" "$2" "$KEEP" "${2%/*}" 2> /dev/null || sync
}

lift() { # name, path
  if cmp -s "$KEEP/$1" "$2"; then rm -f "$2"; fi
  rm -f "$KEEP/$1"
}

# The lock of a `bao operator migrate` that was killed stays: it keeps the server away, too.
fence() {
  [ -e "$DATA/core/_migration" ] || put lock "$DATA/core/_migration"
}
