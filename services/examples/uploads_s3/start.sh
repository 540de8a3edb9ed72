#!/bin/sh
# Every user of a machine can read arguments, so rclone gets the key in its environment, as a quoted field of CSV.
set -eu
case $RCLONE_S3_SECRET_ACCESS_KEY in
  '' | *,*) echo "S3_KEY: rclone cannot use a key that is empty or has a comma; choose another" >&2 && exit 1 ;;
esac
RCLONE_AUTH_KEY=$(printf 'uploads,%s' "$RCLONE_S3_SECRET_ACCESS_KEY" | sed 's/"/""/g; 1s/^/"/; $s/$/"/')
export RCLONE_AUTH_KEY
mkdir -p "$DATA_DIR/uploads" # each folder is a bucket
exec rclone serve s3 "$DATA_DIR"
