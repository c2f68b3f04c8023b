# shellcheck shell=sh
# The fence file of a file storage is core/_migration, the lock of `bao operator migrate`. A server that is configured for
# file storage logs its text and waits. guardFiles.sh sources this file, and describes the marker file lock.

# Sets the fence file, which keeps a server from starting on the file storage. An existing lock of a killed
# `bao operator migrate` is kept, because it also stops the server from starting. An empty file is replaced.
set_fence() {
  [ -s "$DATA/core/_migration" ] || install_blocker lock "$DATA/core/_migration"
}

# Succeeds if this program's fence file, which blocks the file storage, is in place and intact.
has_fence() {
  [ -s "$KEEP/lock" ] && cmp -s "$KEEP/lock" "$DATA/core/_migration"
}

# Removes the fence file if this program has written it.
lift_fence() {
  remove_blocker lock "$DATA/core/_migration"
}
