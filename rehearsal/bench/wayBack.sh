#!/bin/sh
# Removes what handMove.sh or step carry made: the file storage is as it was before.
set -eu
cd /openbao/data
rm -rf vault.db raft node-id core/_migration .openbao-raft-migration/lock .openbao-raft-migration/carried*
printf '{}' > /dev/termination-log
