#!/bin/sh
# Runs the tests of @NAME@, without a node. They use the SDK of the program P2P_ADMIN (default: p2p_admin).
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
node --require "$sdk/dist/register.js" --test "$@"
echo "@NAME@: ok"
