#!/bin/sh
# Removes what handMove.sh or step carry made: the file storage is as it was before.
set -eu
rm -rf /openbao/data/vault.db /openbao/data/raft /openbao/data/node-id /openbao/data/.openbao-raft-migration/carried*
printf '{}' > /dev/termination-log
