#!/bin/sh
# Resets the volume between two runs of the benchmark. It removes the Raft store that handMove.sh or step
# carry made, the fence file, and the marker files lock and carried*, which leaves the original store.
set -eu
cd /openbao/data
rm -rf vault.db raft node-id core/_migration pebbledb/marker.format-version.999999.* .openbao-raft-migration/lock .openbao-raft-migration/carried*
printf '{}' > /dev/termination-log
