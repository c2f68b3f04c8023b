# shellcheck shell=sh
# The part of trial.sh that lets the program open the entries of mounts that could act on other systems, such as plugins.
# The isolated copy has these mounts without their entries. This server has their entries without the mounts, so no engine
# ever reads them. No marker file is read or written.

EXIT_MOUNT_NOT_UNLOADED=26

# Removes the mount with the uuid $1 from the mount tables in $VIEW, and fails if they do not have it. A server on Raft stores
# each mount as an entry of its own.
omit_mount() {
  is_omitted=no
  for table_entry in "$VIEW"/core/*/"_$1" "$VIEW"/namespaces/*/core/*/"_$1"; do
    [ -f "$table_entry" ] || continue
    omit_from_view "${table_entry#"$VIEW"/}"
    is_omitted=yes
  done
  [ "$is_omitted" = yes ]
}

# Runs start 4 on a small Raft store. It has the entries that a server needs to accept the token, from $WORK/back, and the
# entries in $COPY of the mounts that /job/unloaded lists.
serve_unloaded_mounts() {
  mv "$VIEW" "$WORK/view.kept"
  mv "$WORK/raft" "$WORK/raft.kept"
  build_isolated_view "$WORK/back" /dev/null
  while IFS= read -r mount; do
    [ -d "$COPY/$mount" ] || continue
    # A table in the format of file storage would still load the mount.
    { [ -z "$(hash_mount_tables "$WORK/back")" ] && omit_mount "${mount##*/}"; } ||
      finish "$EXIT_MOUNT_NOT_UNLOADED" '{"problem":"mount-not-unloaded"}'
    omit_from_view "$mount"
    mkdir -p "$VIEW/${mount%/*}"
    ln -s "$COPY/$mount" "$VIEW/$mount"
  done < /job/unloaded
  mkdir "$WORK/raft"
  interruptible run_migrate /job/forth.hcl "$WORK/unloaded.log" ||
    finish "$EXIT_COPY_FAILED" "{\"problem\":\"migrate-failed\",\"why\":\"$(classify_failure "$WORK/unloaded.log")\"}"
  serve 4
  rm -rf "$VIEW" "$WORK/raft"
  mv "$WORK/view.kept" "$VIEW"
  mv "$WORK/raft.kept" "$WORK/raft"
}
