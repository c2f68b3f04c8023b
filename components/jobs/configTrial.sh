#!/bin/sh
# Lets OpenBao judge a server config that the trial migration has not seen. It changes nothing, and no marker file is
# read or written.
set -eu
# shellcheck source=prelude.sh
. /job/prelude.sh
# shellcheck source=serve.sh
. /job/serve.sh
# shellcheck source=tryConfig.sh
. /job/tryConfig.sh

try_config
finish "$EXIT_OK" '{"accepted":true}'
