#!/bin/sh
# Every user of a machine can read arguments, so Redis gets its settings on standard input.
# It takes the password's hash, which needs no quoting.
set -eu
hash=$(printf %s "$REDISCLI_AUTH" | sha256sum)
exec redis-server - <<END
bind $HOST
port $PORT
dir "$DATA_DIR"
appendonly yes
user default on #${hash%% *} ~* &* +@all
END
