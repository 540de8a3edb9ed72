#!/bin/sh
# Checks the types and runs the tests of @NAME@, without a node. They use the SDK of the program P2P_ADMIN (default: p2p_admin).
# Arguments go to `node --test`.
set -eu
program=$(command -v "${P2P_ADMIN:-p2p_admin}") || {
  echo "${P2P_ADMIN:-p2p_admin} was not found; set P2P_ADMIN to the path of p2p_admin" >&2
  exit 2
}
bin=$(dirname "$(readlink -f "$program")")
sdk=$bin/sdk/node                               # in a build tree
[ -d "$sdk" ] || sdk=$bin/../lib/p2p_admin/node # installed

cd "$(dirname "$0")"
[ -e node_modules/.bin/tsc ] || npm install --include=dev --no-audit --no-fund
ln -sfn "$sdk" .sdk
node_modules/.bin/tsc
find . -name node_modules -prune -o -name '*.test.ts' -exec node --require "$sdk/dist/register.js" --test "$@" {} +
echo "@NAME@: ok"
