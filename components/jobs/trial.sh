#!/bin/sh
# Runs the trial migration on a copy of the old store, while the real server may be running. It does not
# change the source. If the Job has the config that the server will get on Raft, OpenBao judges that first (tryConfig.sh).
# It then tests whether the pod has the files that a server needs beside its storage entries (testFiles.sh).
#
# 1. Freeze the entries of the old store as files in the folder $COPY (trialCopy.sh).
# 2. Migrate that copy to Raft in the work folder.
# 3. Start a server on it twice. Each time, the program unseals the server, checks it and seals it again
#    (serve.sh).
# 4. Copy the Raft store back into files, and save the mount tables and Raft's TLS keyring for carry.sh. If /job/unloaded
#    lists any mounts, start a further server that has their entries, but does not load them (unloadedMounts.sh).
# 5. Complete the times from which the program estimates the outage (timedCopy.sh).
# 6. Log the result after "@facts", and start the last server, on the same copy in the old storage. This is the
#    control, with which the program compares the migrated copy. The program then deletes the Job.
#
# With ONLY_CONTROL=yes it skips 2 to 5, and leaves the marker files of the last trial as they are.
#
# The server must not affect anything outside the pod. It listens on loopback, and its storage lacks the
# leases of secrets engines (which it would revoke at real databases), the audit devices, and the data of all
# mounts except those that /job/quiet lists.
#
# Marker files in $KEEP that it writes for carry.sh. The entries in them are still encrypted:
#   tables/                 The mount tables after the second start. They are saved only if a child namespace has one
#                           in the format of file storage.
#   tables.replaced         The SHA-256 and path of the tables that those replace. It is written once tables/ is on the disk.
#   raft-tls                The TLS keyring that the server made for Raft.
#   raft-tls.sum            The SHA-256 of raft-tls, of core/_keyring, and of each witness (migrate.sh). Earlier releases
#                           wrote only the first two lines.
# trial/ is removed however the script ends, or by the next Job after a kill.
# The log never contains the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_NO_KEYRING=22
EXIT_NO_SPACE=24
EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut date df find grep head kill ln mkdir mv readlink rm sed sha256sum sleep sort stat sync tail tr wc xargs
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=signals.sh
. /job/signals.sh
# shellcheck source=serve.sh
. /job/serve.sh
# shellcheck source=tryConfig.sh
. /job/tryConfig.sh
# shellcheck source=timedCopy.sh
. /job/timedCopy.sh
# shellcheck source=unloadedMounts.sh
. /job/unloadedMounts.sh
# shellcheck source=testFiles.sh
. /job/testFiles.sh
# shellcheck source=trialCopy.sh
. /job/trialCopy.sh

[ ! -f /job/config-0.hcl ] || try_config
[ ! -s /job/plugins.hcl ] || download_plugins
[ ! -s /job/tests ] || test_files

# --- 1. Freeze the entries ---
not_copied='{"problem":"no-space","what":"the copy could not be written"}'
clean_up_with remove_trial_copy
remove_partial_copies || finish "$EXIT_NO_SPACE" "$not_copied"
has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
frozen_at=$(date +%s)
freeze_entries
hash_source_tables "$COPY" > "$WORK/tables"
hash_mount_tables "$COPY" > "$WORK/tables.joined"
prepare_entries
build_isolated_view "$COPY"

# Logs the result $1, runs a server on the copy in the old storage, and ends the script.
serve_control() {
  interruptible make_control_store ||
    finish "$EXIT_COPY_FAILED" "{\"problem\":\"copy-failed\",\"why\":\"$(classify_failure "$WORK/file.log")\"}"
  # All work on the data volume ends here, because the program may delete the Job at any moment from now on.
  rm -rf "$KEEP/trial"
  echo "@facts $1"
  serve 3
  finish "$EXIT_OK" "$1"
}
[ "${ONLY_CONTROL:-}" != yes ] || serve_control "{\"frozenAt\":$frozen_at}"

# --- 2. Migrate the copy to Raft ---
started=$(date +%s)
copy_to_raft "$WORK/forth.log"
copied_at=$(date +%s)

# --- 3. Start a server twice on the migrated copy ---
serve 1
start_cpu_ms=${server_cpu_ms:-0}
report_server_log
serve 2
report_server_log
checked_at=$(date +%s)

# --- 4. Save the mount tables, if a child namespace has its own ---
copy_to_files
saved_tables=0
# Even an empty marker tells a rollback that the tables need a repair.
[ ! -f "$KEEP/tables.replaced" ] || : > "$KEEP/tables.replaced"
rm -rf "$KEEP/tables" "$KEEP/tables.partial" "$KEEP/raft-tls" "$KEEP/raft-tls.sum"
if grep -q '  namespaces/' "$WORK/tables.joined"; then
  (cd "$WORK/back" && for folder in core namespaces/*/core; do
    for name in mounts auth local-mounts local-auth; do
      [ ! -d "$folder/$name" ] || { mkdir -p "$KEEP/tables.partial/$folder" && cp -R "$folder/$name" "$KEEP/tables.partial/$folder/"; } || exit
    done
  done) || finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
  flush_volume
  mv "$KEEP/tables.partial" "$KEEP/tables"
  cp "$WORK/tables" "$KEEP/tables.replaced"
  flush "$KEEP/tables.replaced" "$KEEP"
  saved_tables=$(cd "$KEEP/tables" && find . -type f | wc -l)
else
  rm -f "$KEEP/tables.replaced"
fi

# Save Raft's TLS keyring, and the checksums with which carry.sh checks that it is still usable. Errors are
# ignored, because the migration also works without the keyring.
{ cp "$WORK/back/core/raft/_tls" "$KEEP/raft-tls" && { tls_sums "$COPY" && list_tls_witnesses "$COPY"; } > "$KEEP/raft-tls.sum"; } 2> /dev/null || true
mounts=$(sha256sum < "$WORK/tables" | cut -d' ' -f1)
facts="\"copied\":$copied,\"frozenAt\":$frozen_at,\"mounts\":\"$mounts\",\"carrySeconds\":$((copied_at - started)),\"serveSeconds\":$((checked_at - copied_at)),\"tables\":$saved_tables"
[ ! -s /job/unloaded ] || serve_unloaded_mounts

# --- 5. Complete the times ---
complete_times
facts="{$facts,\"copyMs\":$copy_ms,\"diskMs\":$disk_ms,\"startCpuMs\":$start_cpu_ms}"

# --- 6. Start a server on the copy in the old storage ---
serve_control "$facts"
