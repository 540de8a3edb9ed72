#!/bin/sh
# restart_check.sh node|machine PID: what is in the way of restarting the node with that pid, or its machine. The node runs
# it as root. It changes nothing, and prints a line "packages TEXT", "wait TEXT" or "refuse TEXT" for each finding.

waits_for_process() { printf 'packages %s (pid %s) is changing packages\n' "$(tr -d '\n' <"/proc/$1/comm")" "$1"; }

# On btrfs and overlayfs the device in /proc/locks is not that of the file, so the holder's descriptors confirm it.
package_locks() {
  for file in /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock /var/lib/rpm/.rpm.lock /usr/lib/sysimage/rpm/.rpm.lock \
    /run/dnf/rpmtransaction.lock; do
    inode=$(stat -L -c %i "$file" 2>/dev/null) || continue
    sed -n "s/^[0-9]*: [A-Z].* WRITE  *\([0-9]*\) [0-9a-f:]*:$inode .*/\1/p" /proc/locks | while read -r pid; do
      if stat -L -c %d:%i "/proc/$pid"/fd/* 2>/dev/null | grep -qxF "$(stat -L -c %d:%i "$file")"; then waits_for_process "$pid"; fi
    done
  done
  for file in /var/lib/dnf/rpmdb_lock.pid /var/cache/dnf/download_lock.pid /run/yum.pid /run/zypp.pid; do
    pid=$(grep -sxm1 '[0-9][0-9]*' "$file") || continue
    if grep -sqaiE 'dnf|yum|zypp|yast|packagekit|python' "/proc/$pid/cmdline"; then waits_for_process "$pid"; fi
  done
}

shutdown_locks() {
  [ -n "$(ls -A /run/systemd/inhibit 2>/dev/null)" ] || return 0
  text='"(([^"\\]|\\.)*)"'
  lock="\"[a-z:-]*shutdown[a-z:-]*\" $text $text \"block[a-z-]*\" [0-9]+ ([0-9]+)"
  locks=$(busctl --timeout=5 call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager ListInhibitors) ||
    echo 'wait logind does not list its shutdown locks'
  printf '%s\n' "$locks" | grep -oE "$lock" | sed -E "s/$lock/wait \1 (pid \5) holds a shutdown lock: \3/"
}

property() { systemctl show --value --property="$2" "$1"; }

own_units() {
  for unit; do
    case $(property "$unit" ActiveState) in active | activating) echo "packages $unit is changing packages" ;; esac
  done
}

next_start() {
  unit=$(sed -nE 's,^[0-9]+:(name=systemd)?:.*/([^/]+\.(service|scope))$,\2,p' "/proc/$2/cgroup" | head -n 1)
  case $1:$unit in
    machine:session-*.scope) echo 'refuse it was started by hand, not by systemd' ;;
    *:*.service)
      [ "$(property "$unit" MainPID)" = "$2" ] || return 0
      state=$(systemctl is-enabled "$unit" 2>/dev/null)
      case $1:$state:$(property "$unit" WantedBy)$(property "$unit" RequiredBy) in
        *:masked:* | machine:disabled: | machine:transient:* | machine:enabled-runtime:*) echo "refuse $unit is $state" ;;
      esac
      ;;
  esac
}

package_locks
[ -d /run/systemd/system ] || exit 0
shutdown_locks
own_units p2p-admin-patch.service
[ "$1" = node ] || own_units p2p-admin-upgrade.service
next_start "$@"
# The other nodes of this machine restart too.
for pid in $(property 'p2p-admin@*' MainPID); do [ "$pid" = 0 ] || next_start "$1" "$pid"; done
exit 0
