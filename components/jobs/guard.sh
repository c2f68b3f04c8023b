#!/bin/sh
# Sets or removes the files that keep a server from starting on the wrong store on the volume of openbao-0
# (see guardFiles.sh). A server that is already running ignores both files.
#   GUARD=raft  Sets the guard, so that no server starts on Raft until carry.sh has put the real store there.
#   GUARD=file  Sets the fence file, so that no server starts on the old store. The result shows whether its issuers have changed.
#   GUARD=none  Removes both.
# Marker files in $KEEP: it writes and removes guard and lock (guardFiles.sh) and newest-log (store.sh of PebbleDB), and reads
# carried (carry.sh). It also removes the copies that a killed fileCopy.sh or trial.sh has left.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_FOREIGN_RAFT_STORE=20
EXIT_NO_KEYRING=22
EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" awk cat cmp cp cut date df grep mkdir mv rm sed sha256sum sort stat sync tr wc xargs
# shellcheck source=guardFiles.sh
. /job/guardFiles.sh

# The fence file is set even if the old store is gone, as it is after stage cleanup. It then keeps a server with the old
# configuration from being initialised as an empty one.
[ "$GUARD" != raft ] || has_store || finish "$EXIT_NO_KEYRING" '{"problem":"no-keyring"}'
case $GUARD in
  raft)
    remove_partial_copies || true
    move_empty_raft_store
    if [ -e "$DATA/vault.db" ] && ! has_guard; then
      [ -f "$KEEP/carried" ] || finish "$EXIT_FOREIGN_RAFT_STORE" '{"problem":"foreign-raft-state"}'
      finish "$EXIT_OK" '{"guard":"not needed"}'
    fi
    has_guard || require_room "$EXIT_NO_SPACE" 1024 0
    install_blocker guard "$DATA/vault.db"
    prepare_for_stop
    ;;
  file)
    set_fence
    finish "$EXIT_OK" "{\"guard\":\"file\",\"issuerFiles\":\"$(hash_issuer_files)\"}"
    ;;
  none)
    remove_partial_copies || true
    remove_blocker guard "$DATA/vault.db"
    lift_fence
    rm -f "$KEEP/newest-log"
    ;;
esac
finish "$EXIT_OK" "{\"guard\":\"$GUARD\"}"
