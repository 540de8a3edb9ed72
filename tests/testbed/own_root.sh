#!/bin/sh
# own_root.sh COMMAND...: in new user, mount and network namespaces, runs it with a root folder and a /run of its own.
#
# The real root folder belongs to an unknown user there, and a node refuses services below such a folder.
set -eu
PATH=$PATH:/usr/sbin:/sbin
folder=$PWD
mount -t tmpfs -o mode=755 tmpfs /run
cd /run
for entry in /*; do
  if [ -L "$entry" ]; then
    cp -P "$entry" .
  elif [ -d "$entry" ] && [ "$entry" != /run ]; then
    mkdir ".$entry"
    mount --no-mtab --rbind "$entry" ".$entry"
  fi
done
mkdir -m 755 run run/tmp run/old
pivot_root . run/old   # it stays mounted: `ip netns exec` can replace /sys only while another one is visible
ip link set lo up
cd "$folder"
TMPDIR=/run/tmp exec "$@"
