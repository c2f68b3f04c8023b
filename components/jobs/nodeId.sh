#!/bin/sh
# Saves the id of a running Raft node in its store's folder. OpenBao reads the file node-id, byte for byte, if neither its
# environment nor its config names the node. A running server does not read it.
#   /job/id  The node's id.
# No marker file is read or written.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_NO_STORE=22
EXIT_NO_SPACE=24
EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" cat chmod cmp mv sync
[ -f "$DATA/vault.db" ] || finish "$EXIT_NO_STORE" '{"problem":"no-store"}'
if ! cmp -s /job/id "$DATA/node-id"; then
  cat /job/id > "$DATA/node-id.partial" || finish "$EXIT_NO_SPACE" '{"problem":"no-space"}'
  # The id is no secret, and a server that has dropped root must be able to read what a Job has written as root.
  chmod 644 "$DATA/node-id.partial"
  flush "$DATA/node-id.partial"
  mv "$DATA/node-id.partial" "$DATA/node-id"
fi
flush "$DATA/node-id" "$DATA"
finish "$EXIT_OK" '{"saved":true}'
