#!/bin/sh
# Logs in as a client does. pg_isready would also pass while every client is refused.
set -eu
password=$(cat "$PASSWORD_FILE" && echo .) # the dot keeps a final line feed
PGPASSWORD=${password%.} exec psql --no-psqlrc --no-password -h "$HOST" -p "$PORT" -U notes -c '' notes
