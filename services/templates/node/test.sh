#!/bin/sh
# Calls @NAME@ on a running node and checks the result; exit code 0 on success. P2P_COORD is the node's address
# (default: 127.0.0.1:8001), P2P_ADMIN the program to use (default: p2p_admin).
set -eu
program=${P2P_ADMIN:-p2p_admin}

# Waits up to 30 s, because the node may still be compiling or starting the service.
tries=0
until "$program" call @NAME@.health_check >/dev/null 2>&1; do
  tries=$((tries + 1))
  if [ "$tries" -ge 30 ]; then
    "$program" call @NAME@.health_check # prints the error
    exit 1
  fi
  sleep 1
done

answer=$("$program" call @NAME@.greet name=test -o json)
case $answer in
  *'"greeting":"hello, test"'*) echo "@NAME@: ok" ;;
  *)
    echo "@NAME@: unexpected result of greet: $answer" >&2
    exit 1
    ;;
esac
