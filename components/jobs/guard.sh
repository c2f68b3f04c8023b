#!/bin/sh
# Sets or lifts what keeps a server from starting on the wrong store (guards.sh).
# Before: /openbao/data is the volume of openbao-0. A server may run, and takes no notice of the files.
# After:  GUARD=raft: no server starts on Raft; carry.sh puts the real store there.
#         GUARD=file: no server starts on file storage.
#         GUARD=none: neither is kept from it.
set -eu
. /job/prelude.sh

require_tools 29 cmp cp mkdir mv rm sync
. /job/guards.sh

# After stage cleanup the fence stands alone: it keeps an empty server from being initialised.
[ "$GUARD" = file ] || [ -f "$DATA/core/_keyring" ] || finish 22 '{"problem":"no-keyring"}'
case $GUARD in
  raft)
    if [ -e "$DATA/vault.db" ] && ! cmp -s "$KEEP/guard" "$DATA/vault.db"; then
      [ -f "$KEEP/carried" ] || finish 20 '{"problem":"foreign-raft-state"}'
      finish 0 '{"guard":"not needed"}'
    fi
    put guard "$DATA/vault.db"
    ;;
  file) fence ;;
  none)
    lift guard "$DATA/vault.db"
    lift lock "$DATA/core/_migration"
    sync
    ;;
esac
finish 0 "{\"guard\":\"$GUARD\"}"
