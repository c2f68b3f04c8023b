#!/bin/sh
# Tries the rollback to the old storage on a copy of the Raft store.
#
# 1. Copy the Raft store, and extract its entries into files. With COPY_OF=snapshot, the real server may be
#    running: the program restores a snapshot into an empty server (start 0), which has other keys and cannot
#    unseal it. Otherwise no server runs, and vault.db is copied.
# 2. Start a server on Raft (start 1), which the program reads. For file storage, it also merges the mount tables there.
# 3. Start a server twice on the same entries in the old storage (starts 2 and 3), for the program to check.
# 4. Save what the real rollback needs. fromRaft.sh lists those marker files.
# The servers of starts 1 to 3 are isolated as in trial.sh. The log never contains the name of an entry.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_MISSING_TOOL=29
EXIT_COPY_FAILED=30

require_tools "$EXIT_MISSING_TOOL" awk basename cat cmp cp cut df find grep kill ln mkdir mv readlink rm sed sha256sum sleep sort stat sync tail tr wc
# shellcheck source=migrate.sh
. /job/migrate.sh
# shellcheck source=serve.sh
. /job/serve.sh
# shellcheck source=extract.sh
. /job/extract.sh
# shellcheck source=fromRaft.sh
. /job/fromRaft.sh

# --- 1. Copy the Raft store, and extract its entries ---
mkdir -p "$WORK/source" "$WORK/raft" "$WORK/back"
if [ "$COPY_OF" = snapshot ]; then
  # This server must not use the real seal. It could then unseal the restored data, which is not isolated yet,
  # and revoke real leases.
  (unset BAO_SEAL_TYPE VAULT_SEAL_TYPE && serve 0)
else
  copy_stopped_raft_store "$EXIT_COPY_FAILED"
fi
started_ms=$(now_ms)
extract_raft_store
extract_ms=$(($(now_ms) - started_ms))
remove_partial_copies || true
require_room_for_store

# --- 2. Start a server on Raft ---
# Remove the entries about the real cluster's members, because the isolated server would wait for those
# members or contact them.
rm -rf "$FILES/core/leader" "$FILES/autopilot"
build_isolated_view "$FILES"
run_migrate /job/forth.hcl "$WORK/forth.log" || finish "$EXIT_COPY_FAILED" "{\"problem\":\"migrate-failed\",\"why\":\"$(classify_failure "$WORK/forth.log")\"}"
serve 1
report_server_log

# --- 3. Start a server twice on the old storage ---
make_trial_store
serve 2
report_server_log
serve 3
report_server_log

# --- 4. Save what the real rollback needs ---
save_trial_results
finish "$EXIT_OK" "{\"entries\":$copied,\"extractMs\":$extract_ms,\"tables\":$tables}"
