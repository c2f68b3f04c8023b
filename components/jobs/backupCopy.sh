# shellcheck shell=sh
# How fileCopy.sh begins and completes the backup copy, whatever the kind of the old store.
#
# Marker files in $KEEP. Each is first written under a name that begins with backup.partial:
#   backup/          The copy.
#   backup.begun     For file storage, an empty file whose time is the start of the copy. Every entry that is not newer has been synced.
#   backup.manifest  The SHA-256 and path of each file of the copy. It is written last, and shows that the copy is complete.
# After a crash, the next run completes the renames if backup.partial.manifest exists, and otherwise deletes
# the partial copy. Then it makes a new copy. It also reads carried, promoting and guard, which show that
# Raft's files at the root belong to this program.

# shellcheck source=signals.sh
. /job/signals.sh

EXIT_FOREIGN_RAFT_STORE=20
EXIT_NO_KEYRING=22
EXIT_CANNOT_WRITE=24
EXIT_CANNOT_READ=25

PARTIAL=$KEEP/backup.partial

# Fixed results for a volume that cannot be written to. The tools' own error messages are discarded, because
# they contain the names of entries.
# shellcheck disable=SC2034 # fileCopy.sh uses it.
not_copied='{"problem":"no-space","what":"the copy could not be written"}'
read_only='{"problem":"read-only"}'

# Replaces the earlier backup copy with the complete new one. After a crash, this function can be called
# again.
publish() {
  if [ -d "$PARTIAL" ]; then
    rm -rf "$KEEP/backup.manifest" "$KEEP/backup.begun" "$KEEP/backup" 2> /dev/null || finish "$EXIT_CANNOT_WRITE" "$read_only"
    mv "$PARTIAL" "$KEEP/backup"
  fi
  [ ! -f "$PARTIAL.begun" ] || mv "$PARTIAL.begun" "$KEEP/backup.begun"
  mv "$PARTIAL.manifest" "$KEEP/backup.manifest"
  flush "$KEEP"
}

# Completes or removes what an earlier run has left, and refuses a volume without the old store.
begin_backup() {
  require_access "$EXIT_CANNOT_READ"
  clean_up_with remove_partial_backup
  [ ! -s "$PARTIAL.manifest" ] || publish
  remove_partial_copies || finish "$EXIT_CANNOT_WRITE" "$read_only"
  has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
}

# carry.sh refuses such a store, too, but only when the server is already stopped (hazard F19).
refuse_foreign_raft_store() {
  move_empty_raft_store
  if [ ! -f "$KEEP/carried" ] && [ ! -f "$KEEP/promoting" ] && [ ! -f "$KEEP/guard" ] && { [ -e "$DATA/vault.db" ] || [ -e "$DATA/raft" ]; }; then
    finish "$EXIT_FOREIGN_RAFT_STORE" '{"problem":"foreign-raft-state"}'
  fi
}

# Makes the synced copy in $PARTIAL, whose manifest is the file $1, the backup copy.
complete_backup() {
  cp "$1" "$PARTIAL.new"
  flush "$PARTIAL.new"
  mv "$PARTIAL.new" "$PARTIAL.manifest"
  flush "$KEEP"
  publish
}
