#!/bin/sh
# The first start creates the database. It gets its name last, so that an interrupted attempt is repeated.
set -eu
if [ ! -d "$PGDATA" ]; then
  rm -rf "$PGDATA.new"
  initdb --pgdata "$PGDATA.new" --username notes --pwfile "$PASSWORD_FILE" --auth scram-sha-256 --encoding UTF8
  echo 'host all all all scram-sha-256' >>"$PGDATA.new/pg_hba.conf"
  echo 'CREATE DATABASE notes' | postgres --single -D "$PGDATA.new" -c exit_on_error=on postgres
  mv "$PGDATA.new" "$PGDATA"
fi
exec postgres -h "$HOST" -p "$PORT" -c unix_socket_directories=
