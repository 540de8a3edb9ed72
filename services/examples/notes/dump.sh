#!/bin/sh
# Keeps one dump for each day of the week. A dump that fails replaces none.
set -eu
cd "$DATA_DIR"
day=$(LC_ALL=C date +%a)
pg_dump --format custom --file unfinished notes
sync unfinished
mv unfinished "$day.dump"
ln -sf "$day.dump" latest.dump
