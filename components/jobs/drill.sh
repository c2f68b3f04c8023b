#!/bin/sh
# Runs the isolated servers for a restore drill, which tests that a Raft snapshot can be restored. Their store
# is in the work folder.
#
# 1. The program initialises the first server, and restores the snapshot into it. That server lacks the
#    snapshot's keys, so it seals itself.
# 2. The second server has the user's seal configuration, and unseals the restored data.
# 3. A drill with another image starts a third server, because a new version may convert the store and fail
#    only at its next start. Before the first server, it tests whether that image can write the logs (testFiles.sh).
#
# It uses no marker file. The real server's volume is mounted read-only, for its plugins. The program removes
# the Job afterwards.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh

EXIT_MISSING_TOOL=29

require_tools "$EXIT_MISSING_TOOL" awk cp cut grep kill mkdir sed sleep tail tr
# shellcheck source=serve.sh
. /job/serve.sh
# shellcheck source=testFiles.sh
. /job/testFiles.sh

[ ! -s /job/tests ] || test_files

mkdir -p "$WORK/raft"
seal_type=${BAO_SEAL_TYPE:-${VAULT_SEAL_TYPE:-}}
unset BAO_SEAL_TYPE VAULT_SEAL_TYPE
# The server stores the uploaded snapshot in a temporary file.
export TMPDIR="$WORK"
serve 1
[ -z "$seal_type" ] || export BAO_SEAL_TYPE="$seal_type"
serve 2
[ ! -f /job/start-3.hcl ] || serve 3
finish "$EXIT_OK" '{}'
