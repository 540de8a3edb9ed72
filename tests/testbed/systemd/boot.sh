#!/usr/bin/env bash
# boot.sh BASE FOLDER CAPABILITIES: the first process of a machine of machines.py. It mounts the machine's disk, FOLDER/disk,
# over the system in BASE, and becomes systemd, with CAPABILITIES as its bounding set.
set -euo pipefail
base=$1 folder=$2
# reboot(2) ends only the pid namespace of its caller, unless that is the host's.
[ $$ = 1 ] || { echo "boot.sh: not in a pid namespace of its own" >&2; exit 1; }
read -r pid _ </proc/self/stat   # /proc is still the host's
echo "$pid" >"$folder/pid"

mount -t overlay overlay -o "lowerdir=$base,upperdir=$folder/disk,workdir=$folder/work" "$folder/root"
cd "$folder/root"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,rw proc/sys/net
[ ! -e proc/sysrq-trigger ] || mount --bind -o ro proc/sysrq-trigger proc/sysrq-trigger
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs run
cat /proc/sys/kernel/random/uuid >run/boot_id
mount --bind -o ro run/boot_id proc/sys/kernel/random/boot_id

mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
for device in null zero full random urandom tty; do cp -a "/dev/$device" dev/; done
touch dev/console
mount --bind "$folder/console.log" dev/console

mkdir -p .host
pivot_root . .host
hash -r
# shellcheck disable=SC2016  # expanded by the inner shell
exec env container=other unshare --cgroup sh -c '
  umount -l /.host && rmdir /.host && mount -t cgroup2 cgroup2 /sys/fs/cgroup && mount --make-rshared / &&
  exec setpriv --bounding-set "$0" /lib/systemd/systemd' "$3"
