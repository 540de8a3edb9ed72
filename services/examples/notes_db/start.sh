#!/bin/sh
set -eu

# The first start creates the database. It gets its name last, so that an interrupted attempt is repeated.
# A database starts only where its locale is installed, and every machine that might restore a backup has C.UTF-8.
if [ ! -d "$PGDATA" ]; then
  rm -rf "$PGDATA.new"
  initdb --pgdata "$PGDATA.new" --username notes --pwfile "$PASSWORD_FILE" --auth scram-sha-256 --encoding UTF8 --locale C.UTF-8
  echo 'host all all all scram-sha-256' >>"$PGDATA.new/pg_hba.conf"
  echo 'CREATE DATABASE notes' | postgres --single -D "$PGDATA.new" -c exit_on_error=on postgres
  mv "$PGDATA.new" "$PGDATA"
fi

# Every start sets the password, because the variable may have changed, and a restored backup has the password of its day.
# PostgreSQL reads and quotes it. The terse log omits the context of an error, which would show it.
postgres --single -c exit_on_error=on -c log_error_verbosity=terse -c notes.password_file="$PASSWORD_FILE" postgres >/dev/null <<'END'
DO $$ BEGIN EXECUTE format('ALTER ROLE notes PASSWORD %L', pg_read_file(current_setting('notes.password_file'))); END $$
END

exec postgres -h "$HOST" -p "$PORT" -c unix_socket_directories=
