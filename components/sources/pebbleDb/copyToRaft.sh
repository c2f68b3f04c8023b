# shellcheck shell=sh
# Copies a PebbleDB store that does not change to a Raft store in $WORK/raft, and verifies the copy. carry.sh does that with the
# stopped store, and the trial migration with a frozen copy of the running one. It needs migrate.sh and entries.sh.
#
# 1. Extract the entries into files in $VIEW. Each key in migrate's log must have its own file (extract.sh).
# 2. Add what the trial migration has prepared: the repaired mount tables (staleTables.sh), and Raft's TLS keyring.
# 3. Copy those files to Raft.
# 4. Read the PebbleDB store a second time, in another process, and add the same. Meanwhile, copy the Raft store back into files.
#    The manifests of both must be equal, so no entry is missing, added or changed, and no run of migrate was cut short.
#
# Marker files in $KEEP: it reads tables/, tables.replaced, raft-tls and raft-tls.sum (trial.sh), and writes none.

EXIT_TABLES_CHANGED=27
EXIT_COPY_TO_RAFT_FAILED=30
EXIT_COPY_TO_FILES_FAILED=31
EXIT_MANIFESTS_DIFFER=32
EXIT_MANIFEST_FAILED=34

# Adds the results of the trial migration to the entries in folder $1.
add_trial_results() {
  [ "$is_repaired" = no ] || exchange_mount_tables "$1" "$KEEP/tables" || return
  [ "$keyrings" -eq 0 ] || { mkdir "$1/core/raft" && cp "$KEEP/raft-tls" "$1/core/raft/_tls"; }
}

# Does steps 1 to 3 for the store in folder $1, whose file LOCK is $2. It sets $count and $copied to the numbers of entries in
# that store and on Raft, and $keyrings to 1 if it has added the TLS keyring.
# shellcheck disable=SC2034 # carry.sh reads $count.
copy_entries_to_raft() {
  require_entries "$1" "$VIEW" "${2:-}"
  count=$copied
  echo "@total $count"
  is_repaired=no
  if has_stale_tables "$VIEW"; then
    # The repaired tables are valid only if nobody has changed a mount since the trial.
    has_repaired_tables "$VIEW" || finish "$EXIT_TABLES_CHANGED" '{"problem":"tables-changed"}'
    is_repaired=yes
  fi
  # A server that has to create its TLS keyring waits for an election, which prolongs the outage.
  keyrings=0
  if [ ! -e "$VIEW/core/raft" ] && can_decrypt_tls "$VIEW"; then keyrings=1; fi
  mkdir -p "$WORK/raft" "$WORK/back"
  : > "$WORK/forth.log"
  { add_trial_results "$VIEW" 2> "$WORK/forth.log" && run_migrate /job/forth.hcl "$WORK/forth.log"; } &
  wait_with_progress "$!" || fail_copy
  copied=$(count_copied < "$WORK/forth.log")
  echo "@copied $copied"
}

fail_copy() {
  why=$(classify_failure "$WORK/forth.log")
  if cause_is_hidden "$WORK/forth.log" && print_entry_sizes "$VIEW" | has_oversized_entry; then why='too large'; fi
  finish "$EXIT_COPY_TO_RAFT_FAILED" "{\"problem\":\"migrate-failed\",\"copied\":$(count_copied < "$WORK/forth.log"),\"total\":$count,\"why\":\"$why\"}"
}

# Writes the manifest that the entries on Raft must have to $WORK/expected, from a new read of the store in folder $1.
write_expected_manifest() {
  rm -rf "$VIEW"
  read_entries "$1" "$WORK/again" || return
  add_trial_results "$WORK/again" && write_manifest "$WORK/again" "$WORK/expected" || return "$EXTRACTION_FAILED"
  rm -rf "$WORK/again"
}

# Begins step 4 for the store in folder $1. Afterwards, migrate no longer has the Raft store open.
read_both_stores() {
  write_expected_manifest "$1" 2> /dev/null &
  second_read=$!
  run_migrate /job/back.hcl "$WORK/back.log" 1 ||
    finish "$EXIT_COPY_TO_FILES_FAILED" "{\"problem\":\"proof-failed\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
}

# Completes step 4, or ends the script.
compare_manifests() {
  write_manifest "$WORK/back" "$WORK/raft.manifest" ||
    finish "$EXIT_MANIFEST_FAILED" "{\"problem\":\"manifest-failed\",\"why\":\"$(classify_failure "$WORK/back.log")\"}"
  wait "$second_read" || fail_read "$?" "$WORK/again"
  cmp -s "$WORK/expected" "$WORK/raft.manifest" && [ "$(wc -l < "$WORK/raft.manifest")" -eq "$copied" ] ||
    finish "$EXIT_MANIFESTS_DIFFER" "{\"problem\":\"manifests-differ\",\"source\":$(wc -l < "$WORK/expected"),\"raft\":$(wc -l < "$WORK/raft.manifest")}"
}
