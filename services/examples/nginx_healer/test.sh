#!/bin/sh
# Runs the tests of nginx_healer, without a node. They use the SDK of the program P2P_ADMIN (default: p2p_admin) and the
# interpreter PYTHON (default: python3). Arguments go to unittest.
set -eu
program=$(command -v "${P2P_ADMIN:-p2p_admin}") || {
  echo "${P2P_ADMIN:-p2p_admin} was not found; set P2P_ADMIN to the path of p2p_admin" >&2
  exit 2
}
bin=$(dirname "$(readlink -f "$program")")
sdk=$bin/sdk/python                              # in a build tree
[ -d "$sdk" ] || sdk=$bin/../lib/p2p_admin/python # installed

cd "$(dirname "$0")"
PYTHONPATH=$sdk${PYTHONPATH:+:$PYTHONPATH} "${PYTHON:-python3}" -B -m unittest "$@"
echo "nginx_healer: ok"
