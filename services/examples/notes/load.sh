#!/bin/sh
# Replaces the database's contents with a dump of dump.sh: the latest, or the one named, such as Mon.dump.
# `pg_restore --clean` would drop only what the dump has, and fail on a table that a migration has removed since the backup.
# Everything is one transaction, so a damaged dump changes nothing.
set -eu
cd "$DATA_DIR"
trap 'rm -f loading.sql' EXIT
pg_restore --clean --if-exists --file loading.sql "${1:-latest.dump}"
psql --no-psqlrc --quiet --output /dev/null --set ON_ERROR_STOP=1 --single-transaction --file - --file loading.sql notes <<'END'
SET client_min_messages = warning;
SELECT format('DROP SCHEMA %I CASCADE', nspname) FROM pg_namespace WHERE nspname !~ '^pg_|^information_schema$' \gexec
CREATE SCHEMA public;
GRANT USAGE ON SCHEMA public TO PUBLIC;
END
