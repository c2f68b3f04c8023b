#!/bin/sh
# Copies the file storage of openbao-0 into a new Raft store on the same volume, and verifies the copy. It
# runs after OpenBao has stopped: in an init container of openbao-0 (copyAtStart.sh), or else in the Job of step
# carry. It needs no key, because the entries stay encrypted, and it never prints their names.
#
# Terms
#   $DATA     The root of the data volume. It contains the file storage, and later Raft's vault.db and raft/.
#   $KEEP     The folder .openbao-raft-migration on that volume. It contains the marker files.
#   $WORK     The pod's work folder, which is lost when the pod ends.
#   entry     A file that storageFiles.sh takes for a storage entry. The user's files are neither read nor changed.
#   backup    The copy of the file storage that fileCopy.sh made in $KEEP during stage backup.
#   manifest  A sorted list with one line for each entry: the SHA-256 of its file, and its path.
#   guard     A text file in the place of vault.db. A server that is configured for Raft cannot start on it.
#   fence     The file core/_migration. A server that is configured for file storage does not start while it exists.
#
# Algorithm
# 1. Examine what an earlier run has left (see "After a crash"). Refuse if the volume has an initialised Raft
#    store that this program did not create, or the lock of somebody else's `bao operator migrate`. If a new
#    copy is needed, remove the fence of an earlier run, because migrate does not read a fenced storage.
# 2. Copy the entries into a Raft store in $WORK with `bao operator migrate`, which reads them through a
#    read-only mount. Refuse if an entry is empty or malformed. Meanwhile, sync the file storage, because
#    OpenBao never does.
# 3. Verify the Raft store, and copy it to $KEEP/incoming (see "Verification").
# 4. Write the marker `promoting`, move Raft's folder raft/ to $DATA, write the other markers, set the fence,
#    and rename the new vault.db into place. No server can use the new store before that last rename. The old
#    file storage stays on the volume, for a rollback.
#
# Verification
# The new store is used only if all of these checks pass:
# - migrate prints its success message. Its exit status is ignored, because it is 0 after a failure, too.
# - A second migrate copies the Raft store back into files in $WORK. The manifest of those files must equal
#   the manifest of the file storage, line by line, and must contain core/_keyring. This finds any entry that
#   is missing, added or changed. Entries that are older than the backup copy take their SHA-256 from the
#   backup's manifest. If the comparison then fails, all entries are hashed and compared again.
# - Two differences are intended, and the expected manifest includes their SHA-256. Both come from the trial
#   migration (trial.sh): its mount tables replace the original ones if TABLES=repaired, and its TLS keyring
#   for Raft is added if the store still has the key that decrypts it (can_decrypt_tls in migrate.sh).
# - A file may differ in the line break after its value (expect_final_line_breaks).
# - The manifests omit the locks and core/leader/, which describe a running server and are not data.
# - The two database files in $KEEP/incoming are synced, and must equal those in $WORK byte for byte.
# - The sizes and timestamps of the source files, in whole seconds, must be the same after the verification as
#   when the copy began. This is a second safeguard against a server that still writes to the file storage.
# - If the Raft store of an earlier run is about to be replaced, no server may have it open, and it must still
#   match carried.sum.
# If a check fails, the script exits with an error before it writes the marker `promoting`.
# These checks cannot see a name that file storage has cleaned, such as a//b. The trial migration looks for such entries
# (openbao/storageEntries/openEntries.ts).
#
# promote.sh lists the marker files. This script also reads backup/, backup.begun and backup.manifest (fileCopy.sh), and tables/,
# tables.replaced, raft-tls and raft-tls.sum (trial.sh).
#
# After a crash
# What the next run does depends on the last thing that the crashed run wrote:
#   nothing, or incoming/  The store is not known to be verified. The run deletes incoming/ and copies again.
#   promoting              No server has used the new store. If a power failure has left entries of the file storage
#                          damaged, the run first restores them from incoming/vault.db, and refuses if it cannot. Then it
#                          deletes incoming/ and Raft's files at the root, and copies again.
#   a carried.* file       The same as after promoting.
#   carried, or lock       The same as after promoting: the fence is not set, so the old server may have run since.
#   the fence              Only the last rename is missing. If incoming/vault.db matches carried.sum, the run renames
#                          it into place and continues as in the next row. Otherwise it copies again.
#   vault.db in place      The run compares vault.db with carried.sum, and the file storage with carried.manifest:
#     Neither store was written to.  It copies nothing, makes sure that the fence is set, and returns the stored result.
#     Only the file storage was.     It copies again, and moves the outdated store to superseded/ once the new one is verified.
#     Only the Raft store was.       It refuses with EXIT_RAFT_STORE_USED, because a new copy would destroy those writes.
#                                    Any difference from carried.sum counts as a write, and every start of a
#                                    server on the Raft store causes one.
#     Both were.                     It refuses with EXIT_BOTH_STORES_USED.
# The row "vault.db in place" also applies if a repeated copy crashed before it had replaced the outdated Raft
# store of an earlier run. If somebody has removed vault.db since, the run refuses with EXIT_RAFT_STORE_MISSING,
# because a new copy would lack the writes on Raft.
#
# Only a file that no server can have written counts as damage from a power failure. Any other difference in the
# file storage counts as a write, even under the fence, which a running server ignores. The run repairs
# damage from the Raft store or the backup copy as far as it can (carriedFiles.sh). With vault.db in place, damage
# that remains is reported in the result and does not stop the run, because the Raft store is complete.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_DAMAGED_ENTRIES=21
EXIT_NO_KEYRING=22
EXIT_MIGRATION_LOCK=23
EXIT_TABLES_CHANGED=27
EXIT_FOLDER_NOT_ACCESSIBLE=28
EXIT_MISSING_TOOL=29
EXIT_COPY_TO_RAFT_FAILED=30
EXIT_COPY_TO_FILES_FAILED=31
EXIT_MANIFESTS_DIFFER=32
EXIT_MANIFEST_FAILED=34
EXIT_MANIFEST_WITHOUT_KEYRING=35
EXIT_SOURCE_CHANGED=36

# A second, read-only mount of the data volume.
SOURCE=/openbao/source

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut date df du find grep head id ln mkdir mv readlink rm sed sha256sum sleep sort stat sync tail tr wc xargs
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=liveStorage.sh
. /job/liveStorage.sh
# shellcheck source=guardFiles.sh
. /job/guardFiles.sh
# shellcheck source=promote.sh
. /job/promote.sh
# shellcheck source=carriedFiles.sh
. /job/carriedFiles.sh

# Writes the manifest of the file storage in folder $1 to file $2: one line for each entry, with the SHA-256
# of its encrypted file and its path. It uses intermediate files, because a pipeline reports only the exit
# status of its last command. Error output is discarded, because it would contain the name of an entry.
# shellcheck disable=SC2002 # The reason for cat is given below.
write_manifest() {
  (cd "$1" && find_data_entries -print0 > "$2.files" && cat "$2.files" | hash_entries > "$2.sums") 2> /dev/null &&
    # The list is piped through cat on purpose. If BusyBox's xargs reads the file directly, the commands that it
    # starts move the shared file offset, and xargs gets truncated names.
    [ "$(tr -cd '\0' < "$2.files" | wc -c)" -eq "$(wc -l < "$2.sums")" ] && sort "$2.sums" > "$2"
}

# Writes the manifest of the source file storage to file $1. To shorten the outage, entries that have not been
# written since the backup copy take their SHA-256 from the backup's manifest. If such a line is wrong or
# missing, the comparison with Raft fails, and the caller then hashes every entry.
write_source_manifest() {
  if [ ! -f "$KEEP/backup.begun" ]; then
    write_manifest "$DATA" "$1"
    return
  fi
  (cd "$DATA" && {
    find_data_entries -newer "$KEEP/backup.begun" -print0 | hash_entries
    find_data_entries ! -newer "$KEEP/backup.begun" -print |
      awk 'FILENAME == ARGV[1] { line["./" substr($0, 67)] = $0; next } { if ($0 in line) print line[$0]; else print }' "$KEEP/backup.manifest" -
  }) 2> /dev/null | sort > "$1"
}

# Writes the size, modification time and change time of every entry to file $1. Two such lists differ if somebody
# wrote to an entry between them. The list is sorted and has no inode numbers, because a network volume may change
# both the order and the numbers. It also contains the paths of .temp files, because a separate pass over all files
# would add seconds to the outage.
write_timestamps() {
  on_volume find_entries '(' ! -name '*.temp' -o -print ')' -exec stat -c '%s %Y %Z' '{}' + 2> /dev/null | sort > "$1"
}

# Lists the entries and folders below the current folder that have changed since the backup copy, which synced
# the whole volume. It fails if it cannot determine them.
changed_since_backup() {
  # Busybox's find compares whole seconds, so the comparison is with a slightly earlier time.
  begun=$(stat -c %Y "$KEEP/backup.begun") && touch -d "@$((begun - 2))" "$WORK/since" || return 1
  find_in_storage -newer "$WORK/since" '(' -type d -o -name '_*' ')' -print0 || return
  # An own folder that also holds the user's files is not among the paths that find has searched.
  for name in $OWN_FOLDERS; do [ ! -d "$name" ] || printf '%s\0' "$name"; done
}

# Each sync of a single file waits for the disk. Above this number, one sync of the whole file system is faster.
MOST_SINGLE_SYNCS=200

# Syncs the entries that have changed since the backup copy. If they are many or unknown, it syncs the whole
# volume.
# shellcheck disable=SC2002 # cat is needed for the same reason as in write_manifest.
flush_entries() {
  (cd "$DATA" && changed_since_backup > "$WORK/changed" &&
    [ "$(tr -cd '\0' < "$WORK/changed" | wc -c)" -le "$MOST_SINGLE_SYNCS" ] &&
    cat "$WORK/changed" | xargs -0 -r sync .) 2> /dev/null || flush_volume
}

# Ends the script after the copy to Raft has failed, with the cause in fixed words. If migrate's log does not
# show the cause, this function looks for it in the file storage.
fail_copy() {
  why=$(classify_failure "$WORK/forth.log")
  if cause_is_hidden "$WORK/forth.log" && has_oversized_entry < "$WORK/stamps"; then
    why='too large'
  elif [ "$why" = other ]; then
    refuse_malformed_entries
    [ "$unreadable" -eq 0 ] && write_manifest "$DATA" "$WORK/source.manifest" || why='unreadable entry'
  fi
  finish "$EXIT_COPY_TO_RAFT_FAILED" "{\"problem\":\"migrate-failed\",\"copied\":$(count_copied < "$WORK/forth.log"),\"total\":$total,\"why\":\"$why\"}"
}

# Ends the script if an entry is malformed. keyProof.sh has checked that before the stop, so this function runs
# only to explain a failure.
refuse_malformed_entries() {
  read_all_entries
  [ "$malformed" -eq 0 ] || finish "$EXIT_DAMAGED_ENTRIES" "{\"problem\":\"damaged-entries\",\"malformed\":$malformed}"
}

# Succeeds if an entry outside OpenBao's own places was added or changed after an earlier copy to Raft.
has_new_outside_entries() {
  [ -s "$OUTSIDE" ] && outside_lines "$WORK/source.manifest" |
    awk 'FILENAME == ARGV[1] { carried[$0]; next } !($0 in carried) { found = 1 } END { exit !found }' "$KEEP/carried.manifest" -
}

# Builds $VIEW from the entries of the data volume, which is also mounted at $1.
build_view_of_volume() (
  classify_volume || exit
  source_mount=$1 parent=. && set --
  link_batch() { mkdir -p "$VIEW/$parent" && { [ "$#" -eq 0 ] || ln -s "$@" "$VIEW/$parent/"; }; }
  while IFS= read -r root; do
    case $root in */*) next=${root%/*} ;; *) next=. ;; esac
    if [ "$next" != "$parent" ] || [ "$#" -eq "$BATCH" ]; then
      link_batch "$@" || exit
      parent=$next && set --
    fi
    set -- "$@" "$source_mount/$root"
  done < "$ROOTS"
  link_batch "$@" && expand_link core
)

# Copies $VIEW to Raft. migrate fails at some of the user's files that lie deep between the entries, such as a dangling
# link. They are rare, and a search would prolong every outage, so they are only hidden from it after a failure.
copy_view_to_raft() {
  ! run_migrate /job/forth.hcl "$WORK/forth.log" || return 0
  on_volume find_between_entries ! -path "*$LINE_BREAK*" 2> /dev/null > "$WORK/between"
  [ -s "$WORK/between" ] || return 1
  while IFS= read -r path; do omit_from_view "${path#./}" 2> /dev/null || return 1; done < "$WORK/between"
  rm -rf "$WORK/raft" && mkdir "$WORK/raft" && run_migrate /job/forth.hcl "$WORK/forth.log"
}

# --- 1. Examine what an earlier run has left ---
require_access "$EXIT_FOLDER_NOT_ACCESSIBLE"
mkdir -p "$KEEP"
classify_volume || finish "$EXIT_MANIFEST_FAILED" '{"problem":"manifest-failed"}'
complete_promotion
refuse_missing_raft_store
if has_installed_store; then
  # Find out which of the two stores was written to since.
  write_manifest "$DATA" "$WORK/source.manifest" || finish "$EXIT_MANIFEST_FAILED" '{"problem":"manifest-failed"}'
  if is_raft_store_used; then
    compare_files "$KEEP/carried.manifest"
    refuse_used_raft_store
  fi
  repair_files "$DATA/vault.db"
  # A run that was killed just before its end leaves these markers behind.
  rm -rf "$KEEP/promoting" "$KEEP/incoming" "$KEEP/guard"
  if [ "$comparison" != written ] && ! has_new_outside_entries; then
    # An earlier release of this program may have made the Raft store without syncing the file storage.
    flush_entries
    set_fence
    result=$(cat "$KEEP/carried")
    finish "$EXIT_OK" "${result%?}$(repair_facts)}"
  fi
  # The old server has accepted writes since the copy. The outdated Raft store stays until the new one is
  # verified.
  echo "the file storage has changed since it was copied to Raft, so it is copied again"
else
  repair_from_incoming
  clear_unused_raft_files
fi
# From here on, the file storage is the authoritative store. Remove this program's fence file, because migrate
# refuses to read a fenced storage.
lift_fence

# The source must be an initialised file storage that no other `bao operator migrate` has locked.
[ -f "$DATA/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
[ ! -e "$DATA/core/_migration" ] || finish "$EXIT_MIGRATION_LOCK" '{"problem":"migration-lock"}'

# Until this sync ends, a power failure can lose the server's last writes. It runs in the background, because
# it waits for the disk while migrate uses the CPU.
flush_entries &
flush_pid=$!

# --- 2. Copy the entries to Raft ---
# migrate reads a view of the file storage: a folder of symbolic links, in which entries can be replaced or
# added.
build_view_of_volume "$SOURCE"
if [ "${TABLES:-}" = repaired ]; then
  # The mount tables that the trial migration has repaired on a copy of the data are valid only if nobody has
  # changed a mount since.
  hash_mount_tables "$DATA" > "$WORK/tables"
  cmp -s "$WORK/tables" "$KEEP/tables.replaced" || finish "$EXIT_TABLES_CHANGED" '{"problem":"tables-changed"}'
  replace_tables "$SOURCE/.openbao-raft-migration/tables"
fi
# Add the TLS keyring for Raft that the trial migration created, because a server that has to create one waits
# for an election, which prolongs the outage. The keyring is added only if the server is certain to be able to
# decrypt it. Otherwise the server creates its own.
keyrings=0
if [ ! -e "$DATA/core/raft" ] && can_decrypt_tls "$DATA"; then
  tls_sum=$(awk 'NR == 1 { print $1 }' "$KEEP/raft-tls.sum")
  mkdir "$VIEW/core/raft"
  ln -s "$SOURCE/.openbao-raft-migration/raft-tls" "$VIEW/core/raft/_tls"
  keyrings=1
fi

started=$(date +%s)
mkdir -p "$WORK/raft" "$WORK/back"
: > "$WORK/forth.log"
copy_view_to_raft &
migrate_pid=$!

# While migrate runs, record the size and timestamps of each entry. If somebody writes an entry after this
# point, either the manifests or the second list of timestamps will show it.
write_timestamps "$WORK/stamps" || finish "$EXIT_MANIFEST_FAILED" '{"problem":"manifest-failed"}'
zero=$(grep -c '^0 ' "$WORK/stamps" || true)
temp=$(cd "$DATA" && grep '[.]temp$' "$WORK/stamps" | filter_crash_leftovers . | wc -l)
[ "$zero" -eq 0 ] && [ "$temp" -eq 0 ] || finish "$EXIT_DAMAGED_ENTRIES" "{\"problem\":\"damaged-entries\",\"zeroByte\":$zero,\"temp\":$temp}"
total=$(grep -c '^[0-9]' "$WORK/stamps")
echo "@total $total"

wait_with_progress "$migrate_pid" || fail_copy
copySeconds=$(($(date +%s) - started))

# --- 3. Verify the copy ---
# Writes the manifest that the entries on Raft must have to $WORK/expected. That is the manifest of the file
# storage, with the mount tables and the TLS keyring of the trial migration if they were used.
write_expected_manifest() {
  {
    if [ "${TABLES:-}" = repaired ]; then
      awk 'FILENAME == ARGV[1] { replaced[$0]; next } !($0 in replaced)' "$KEEP/tables.replaced" "$WORK/source.manifest"
      # shellcheck disable=SC2035 # The only names are core and namespaces, and the manifest's paths have no "./".
      (cd "$KEEP/tables" && find * -type f -exec sha256sum '{}' +)
    else
      cat "$WORK/source.manifest"
    fi
    [ "$keyrings" -eq 0 ] || printf '%s  core/raft/_tls\n' "$tls_sum"
  } | sort > "$WORK/expected"
}

# Copy the Raft store back into files. This copy leaves a CPU core idle, and the copy to Raft does not, so the
# work on the source is done meanwhile. If that work fails, the manifests differ below.
run_migrate /job/back.hcl "$WORK/back.log" &
back_pid=$!
copied=$(count_copied < "$WORK/forth.log")
echo "@copied $copied"
{ write_source_manifest "$WORK/source.manifest" && write_expected_manifest; } || true
wait "$back_pid" || finish "$EXIT_COPY_TO_FILES_FAILED" "{\"problem\":\"proof-failed\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
wait "$flush_pid"

start_volume_copy

# Succeeds if the manifest of the entries on Raft equals the expected manifest. A mismatch may come from a wrong
# hash in the backup's manifest, so it then hashes every source entry, and compares again.
manifests_match() {
  ! cmp -s "$WORK/expected" "$WORK/raft.manifest" || return 0
  write_manifest "$DATA" "$WORK/source.manifest" || fail_manifest
  write_expected_manifest && expect_final_line_breaks && cmp -s "$WORK/expected" "$WORK/raft.manifest"
}

# A file that has lost only its final line break, or has zero bytes after its value, is intact for a server and for
# migrate, which writes it back with one line break. This function puts the SHA-256 of that form into $WORK/expected.
expect_final_line_breaks() {
  : > "$WORK/unmatched"
  awk -v rest="$WORK/unmatched" 'FILENAME == ARGV[1] { found[$0]; next } { if ($0 in found) print; else print > rest }' \
    "$WORK/raft.manifest" "$WORK/expected" > "$WORK/matched" || return 1
  while IFS= read -r line; do
    path=${line#*  }
    grep -qxF "$line" "$WORK/source.manifest" && [ -f "$WORK/back/$path" ] || return 1
    { tr -d '\000\n' < "$DATA/$path" && echo; } 2> /dev/null > "$WORK/line" && cmp -s "$WORK/line" "$WORK/back/$path" || return 1
    printf '%s  %s\n' "$(sha256sum < "$WORK/line" | cut -c1-64)" "$path"
  done < "$WORK/unmatched" >> "$WORK/matched"
  sort "$WORK/matched" > "$WORK/expected"
}

fail_manifest() {
  discard_and_finish "$EXIT_MANIFEST_FAILED" "{\"problem\":\"manifest-failed\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
}

write_manifest "$WORK/back" "$WORK/raft.manifest" || fail_manifest
if ! manifests_match; then
  discard_incoming
  refuse_malformed_entries
  finish "$EXIT_MANIFESTS_DIFFER" "{\"problem\":\"manifests-differ\",\"source\":$(wc -l < "$WORK/source.manifest"),\"raft\":$(wc -l < "$WORK/raft.manifest")}"
fi
# The server's pod must get this memory back, and removing many files takes long enough to begin it here.
rm -rf "$WORK/back" 2> /dev/null &
# Two empty manifests would be equal, too, so require an entry that every initialised storage has.
grep -q '  core/_keyring$' "$WORK/source.manifest" || discard_and_finish "$EXIT_MANIFEST_WITHOUT_KEYRING" '{"problem":"manifest-without-keyring"}'
count=$(wc -l < "$WORK/source.manifest")
digest=$(sha256sum < "$WORK/source.manifest" | cut -d' ' -f1)
# Record the source's sizes and timestamps a second time. A write that came after an entry was hashed shows in
# neither manifest (hazard F22).
write_timestamps "$WORK/stamps.now" || true

finish_volume_copy
if ! { [ -s "$WORK/stamps" ] && cmp -s "$WORK/stamps" "$WORK/stamps.now"; }; then
  # The two lists also differ if a full work folder has truncated one of them.
  [ "$(free_kib "$WORK")" -ge 1024 ] || discard_and_finish "$EXIT_MANIFEST_FAILED" '{"problem":"manifest-failed","why":"no space left"}'
  discard_and_finish "$EXIT_SOURCE_CHANGED" '{"problem":"source-changed"}'
fi

# --- 4. Write the markers, and rename the new store into place ---
install_store
finish "$EXIT_OK" "${result%?}$(repair_facts)}"
