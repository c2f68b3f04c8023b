#!/bin/sh
# Tries the rollback to file storage on a copy of the Raft store, and makes the mount tables that file storage
# needs.
#
# 1. Copy the Raft store, and extract its entries into files. With COPY_OF=snapshot, the real server may be
#    running: the program restores a snapshot into an empty server (start 0), which has other keys and cannot
#    unseal it. Otherwise no server runs, and vault.db is copied.
# 2. Start a server on Raft (start 1), in which the program merges each mount table into a single entry, as
#    file storage needs it.
# 3. Start a server twice on the resulting file storage (starts 2 and 3), for the program to check.
# 4. Save the mount tables for carryBack.sh.
# The servers of starts 1 to 3 are isolated as in trial.sh.
#
# Marker files in $KEEP that it writes for carryBack.sh
#   file-tables/files/    The mount tables for file storage, still encrypted.
#   file-tables/replaced  The SHA-256 and path of Raft's tables that those replace. It is written once files/ is on the disk.
# The log never contains the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_NO_KEYRING=22
EXIT_NO_SPACE=24
EXIT_MISSING_TOOL=29
EXIT_COPY_FAILED=30
EXIT_TABLES_NOT_READ=31

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut df find grep kill ln mkdir mv readlink rm sed sha256sum sleep sort stat sync tail tr wc
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=serve.sh
. /job/serve.sh
# shellcheck source=fromRaft.sh
. /job/fromRaft.sh

# --- 1. Copy the Raft store, and extract its entries ---
mkdir -p "$WORK/source" "$WORK/raft" "$WORK/back" "$WORK/tables"
if [ "$COPY_OF" = snapshot ]; then
  # This server must not use the real seal. It could then unseal the restored data, which is not isolated yet,
  # and revoke real leases.
  (unset BAO_SEAL_TYPE VAULT_SEAL_TYPE && serve 0)
else
  cp "$DATA/vault.db" "$WORK/source/" 2> "$WORK/source.log" ||
    finish "$EXIT_COPY_FAILED" "{\"problem\":\"copy-failed\",\"why\":\"$(classify_failure "$WORK/source.log")\"}"
fi
started_ms=$(now_ms)
extract_raft_store "$WORK/source"
extract_ms=$(($(now_ms) - started_ms))
rm -rf "$WORK/source"
[ -f "$FILES/core/_keyring" ] || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
remove_partial_copies || true
require_space_for_files
hash_raft_mount_tables > "$WORK/replaced"

# --- 2. Merge the mount tables in an unsealed server ---
# Remove the entries about the real cluster's members, because the isolated server would wait for those
# members or contact them.
rm -rf "$FILES/core/leader" "$FILES/autopilot"
build_isolated_view "$FILES"
run_migrate /job/forth.hcl "$WORK/forth.log" || finish "$EXIT_COPY_FAILED" "{\"problem\":\"migrate-failed\",\"why\":\"$(classify_failure "$WORK/forth.log")\"}"
serve 1
report_server_log
run_migrate /job/back.hcl "$WORK/back.log" || finish "$EXIT_TABLES_NOT_READ" "{\"problem\":\"tables-not-read\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
hash_mount_tables "$WORK/back" | cut -c67- | while IFS= read -r table; do
  mkdir -p "$WORK/tables/${table%/*}" && cp "$WORK/back/$table" "$WORK/tables/$table"
done
rm -rf "$WORK/raft" "$WORK/back" "$VIEW"

# --- 3. Start a server twice on the file storage ---
convert_to_file_storage "$WORK/tables"
build_isolated_view "$FILES"
cp -RL "$VIEW" "$WORK/file" 2> "$WORK/file.log" || finish "$EXIT_COPY_FAILED" "{\"problem\":\"copy-failed\",\"why\":\"$(classify_failure "$WORK/file.log")\"}"
serve 2
report_server_log
serve 3
report_server_log

# --- 4. Save the mount tables ---
# The list `replaced` is written last, because it shows that the tables are complete.
rm -rf "$TABLES/replaced" "$TABLES"
{ mkdir -p "$TABLES" && cp -R "$WORK/tables" "$TABLES/files" && flush_volume && cp "$WORK/replaced" "$TABLES/replaced"; } 2> /dev/null ||
  { rm -rf "$TABLES/replaced" "$TABLES"; finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'; }
flush "$TABLES/replaced" "$TABLES"
finish "$EXIT_OK" "{\"entries\":$copied,\"extractMs\":$extract_ms,\"tables\":$(find "$TABLES/files" -type f | wc -l)}"
