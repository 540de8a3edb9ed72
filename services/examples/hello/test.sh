#!/bin/sh
# Compiles and runs the tests of hello, without a node. They use the SDK of the program P2P_ADMIN (default: p2p_admin) and
# the compiler CXX (default: clang++-19). Arguments go to the compiler: more sources, flags and libraries.
set -eu
program=$(command -v "${P2P_ADMIN:-p2p_admin}") || {
  echo "${P2P_ADMIN:-p2p_admin} was not found; set P2P_ADMIN to the path of p2p_admin" >&2
  exit 2
}
bin=$(dirname "$(readlink -f "$program")")
include=$bin/sdk/include lib=$bin                                                # in a build tree
[ -d "$include" ] || include=$bin/../include/p2p_admin lib=$bin/../lib/p2p_admin # installed
if [ ! -f "$include/p2p/testing.hpp" ] || [ ! -f "$lib/libp2ptesting.so" ]; then
  echo "the C++ test kit is missing; install p2p-admin-dev, or run ./run build in the source checkout" >&2
  exit 2
fi

cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"${CXX:-clang++-19}" -std=c++23 -fdeclspec -isystem "$include" -I.. ./*.cpp tests/*.cpp "$@" \
  -L"$lib" -Wl,-rpath,"$lib" -lp2ptesting -lp2psdk -o "$work/test"
"$work/test"
echo "hello: ok"
