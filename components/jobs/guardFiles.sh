# shellcheck shell=sh
# Functions for the two files that keep a server from starting on the wrong store on the volume of openbao-0:
# - The guard is a text file in the place of vault.db. A server that is configured for Raft exits at its
#   start, until the real store replaces the guard.
# - The fence file keeps a server from starting on the old store ($FENCE in store.sh).
# Marker files in $KEEP: guard and lock are copies of these two files, which show that this program wrote
# them.

EXIT_NO_SPACE=24

# Installs /job/$1 (guard, which blocks a start on Raft, or lock, the fence file that blocks a start on the old
# store) at path $2, after it has stored a copy as the marker $KEEP/$1. A server ignores an empty guard or
# fence file, so each file is first synced under another name, and then renamed.
install_blocker() {
  {
    mkdir -p "$KEEP" "${2%/*}" && cp "/job/$1" "$KEEP/$1.copy" && cp "/job/$1" "$KEEP/$1.new" &&
      flush "$KEEP/$1.copy" "$KEEP/$1.new" && mv -f "$KEEP/$1.copy" "$KEEP/$1" && flush "$KEEP" "$DATA" &&
      mv -f "$KEEP/$1.new" "$2"
  } 2> /dev/null || {
    rm -f "$KEEP/$1.copy" "$KEEP/$1.new" 2> /dev/null || true
    finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
  }
  flush "$KEEP" "${2%/*}"
}

# Removes $KEEP/$1, the stored copy of a file that blocks the server's start (guard or lock). It also removes
# the file at path $2 if that equals the marker, which shows that this program wrote it.
remove_blocker() {
  [ -e "$KEEP/$1" ] || return 0
  if cmp -s "$KEEP/$1" "$2"; then rm -f "$2" && flush "${2%/*}"; fi
  rm -f "$KEEP/$1"
}

# Succeeds if vault.db is the placeholder with which this program blocks a start on Raft, and not a database.
has_guard() {
  cmp -s "$KEEP/guard" "$DATA/vault.db"
}

# Sets the fence file. An existing one is kept unless it is empty, because the lock of a killed `bao operator migrate` on a
# file storage also stops the server from starting.
set_fence() {
  [ -s "$FENCE" ] || install_blocker lock "$FENCE"
}

# Succeeds if this program's fence file is in place and intact.
has_fence() {
  [ -s "$KEEP/lock" ] && cmp -s "$KEEP/lock" "$FENCE"
}

# Removes the fence file if this program has written it.
lift_fence() {
  remove_blocker lock "$FENCE"
}
