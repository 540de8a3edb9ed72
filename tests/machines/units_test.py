"""The node's systemd unit: reloads, credentials, the journal, and what the node reports from inside its sandbox."""

import json
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

UNIT = "p2p-admin@coordinator"
CONFIG = "/etc/p2p_admin/config.toml"
SETTINGS = '[node]\naddress = "0.0.0.0"\n'
SLOW_TO_STOP = """import time
from service_framework import BaseService

class Run(BaseService):
    async def cleanup(self):
        time.sleep(38)   # longer than TimeoutStopSec, WatchdogSec and limits.hang_timeout
        (self.data_dir / "saved").touch()
"""


def encrypt(machine, name, secret):
    machine.run(f"mkdir -p /etc/credstore.encrypted && systemd-creds encrypt - /etc/credstore.encrypted/p2p_admin.{name}", secret)


class Units(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web = cls.shared().add("ctl", "web-1")
        cls.ctl.put(CONFIG, SETTINGS)
        cls.ctl.run(f"systemctl enable --now {UNIT}")
        encrypt(cls.web, "join_token", cls.ctl.run("p2p_admin token join -q").out)
        cls.web.put(CONFIG, f'[join]\ncoordinators = ["{cls.ctl.address}:8001"]\n')
        cls.start_worker()

    @classmethod
    def start_worker(cls):
        cls.web.run("systemctl enable --now p2p-admin-launch.socket p2p-admin@worker")
        wait_for("both nodes", lambda: ": 2 alive" in cls.ctl.run("p2p_admin nodes", code=None).out)

    def restore(self):
        self.ctl.put(CONFIG, SETTINGS)
        self.ctl.run(f"rm -f /etc/credstore*/p2p_admin.jwt_secret; systemctl reset-failed; systemctl restart {UNIT}")

    def show(self, name, unit=UNIT):
        return self.ctl.run(f"systemctl show --value -p {name} {unit}").out.strip()

    def priority_of(self, text):
        lines = wait_for(text, lambda: self.ctl.run(f"journalctl -u {UNIT} -o json | grep -F '{text}'", code=None).out)
        return json.loads(lines.splitlines()[-1])["PRIORITY"]

    def info(self, node):
        return json.loads(self.ctl.run(f"p2p_admin call system.get_system_info --node {node} --no-cache -o json").out)

    def test_a_worker_has_joined_with_an_encrypted_token(self):
        self.assertEqual(self.info("web-1")["node_id"], "web-1")

    def test_a_restart_gives_a_service_its_stop_timeout(self):
        self.web.run("mkdir /root/slow")
        self.web.put("/root/slow/main.py", SLOW_TO_STOP)
        self.web.put("/root/slow/service.toml", 'timeouts.stop = "2m"\n')
        self.web.run("mv /root/slow /etc/p2p_admin/services/")
        wait_for("the service", lambda: self.ctl.succeeds("p2p_admin call slow.health_check"))
        self.web.run("systemctl restart p2p-admin@worker")
        self.web.run("ls /var/lib/p2p_admin-services/slow@8001/saved")
        wait_for("its return", lambda: self.ctl.succeeds("p2p_admin call slow.health_check"))

    def test_a_node_waits_for_an_address_that_comes_late(self):
        # A worker that learnt this address would refuse the usual one until 30 s after it had declared the node dead.
        self.web.run("systemctl stop p2p-admin@worker")
        self.addCleanup(self.start_worker)
        self.addCleanup(self.restore)
        self.ctl.put(CONFIG, '[node]\naddress = "10.9.9.9"\n')
        self.ctl.run(f"systemctl restart --no-block {UNIT}")
        self.priority_of("not an address of this machine; waiting")
        self.ctl.run("ip address add 10.9.9.9/32 dev lo")
        wait_for("the node", lambda: self.show("ActiveState") == "active")
        self.ctl.run("curl -fk https://10.9.9.9:8001/livez && ip address del 10.9.9.9/32 dev lo")

    def test_an_upgrade_obeys_the_policy_and_fails_if_the_node_does_not_start(self):
        self.addCleanup(self.restore)
        install, pid = "dpkg --force-unsafe-io --install /var/cache/p2p-admin.deb 2>&1", self.show("MainPID")
        self.ctl.put("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", 0o755)
        self.assertIn(f"policy-rc.d forbids restarting {UNIT}", self.ctl.run(f"{install} && rm /usr/sbin/policy-rc.d").out)
        self.assertEqual(self.show("MainPID"), pid)
        self.ctl.put(CONFIG, "[node]\nport = -1\n")
        self.assertIn(f"{UNIT}.service did not start", self.ctl.run(install, code=1).out)
        self.restore()
        self.ctl.run("dpkg --configure p2p-admin")

    def test_the_secret_for_tokens_may_be_encrypted_or_plain(self):
        self.addCleanup(self.restore)
        settings = (f"systemctl restart {UNIT} && curl -fsSk https://127.0.0.1:8001/config "
                    '-H "Authorization: Bearer $(p2p_admin token issue --role admin --ttl 5m --subject test)"')
        self.assertNotIn("characters)", self.ctl.run(settings).out)
        encrypt(self.ctl, "jwt_secret", self.ctl.run("head -c 32 /dev/urandom | base64").out)
        self.assertIn("(set, 44 characters)", self.ctl.run(settings).out)
        self.ctl.run(f"systemctl reload {UNIT}")
        self.ctl.run("mkdir -p /etc/credstore && cd /etc/credstore.encrypted && umask 077 && "
                     "systemd-creds decrypt p2p_admin.jwt_secret ../credstore/p2p_admin.jwt_secret && rm p2p_admin.jwt_secret")
        self.assertIn("(set, 44 characters)", self.ctl.run(settings).out)
        self.ctl.put("/etc/credstore.encrypted/p2p_admin.jwt_secret", "damaged")
        self.ctl.run(f"systemctl restart {UNIT}", code=1)

    def test_a_reload_fails_when_the_node_rejects_its_settings(self):
        self.addCleanup(self.restore)
        pid = self.show("MainPID")
        self.ctl.put(CONFIG, SETTINGS + "port = many\n")
        for _ in range(2):
            self.ctl.run(f"systemctl reload {UNIT}", code=1)
        self.assertIn(f"failed ({CONFIG}:3", self.show("StatusText"))
        self.ctl.put(CONFIG, SETTINGS + '[tls]\ncert = "/etc/missing.pem"\nkey = "/etc/missing.key"\n')
        self.ctl.run(f"systemctl reload {UNIT}", code=1)
        self.ctl.put(CONFIG, SETTINGS + '[http]\nmax_body = "8MiB"\n')
        self.assertIn("max_body changed", self.ctl.run(f"systemctl reload {UNIT} && p2p_admin logs --logger Config").out)
        self.assertEqual(self.show("MainPID"), pid)

    def test_journal_lines_carry_their_priority(self):
        self.addCleanup(self.restore)
        self.assertEqual(self.priority_of("tokens are signed"), "6")
        self.ctl.put(CONFIG, SETTINGS + "threads = 2\n")
        self.ctl.run(f"systemctl reload {UNIT}")
        self.assertEqual(self.priority_of("until the node is restarted"), "4")
        self.ctl.put(CONFIG, SETTINGS + "port = many\n")
        self.ctl.run(f"systemctl reload {UNIT}", code=1)
        self.assertEqual(self.priority_of("| ERROR | Config"), "3")
        self.ctl.run(f"systemctl restart {UNIT}", code=1)
        self.assertEqual(self.priority_of('"MESSAGE":"error: '), "3")
        self.restore()
        self.assertEqual(self.ctl.crashes(), "")
        self.addCleanup(setattr, self.ctl, "may_crash", True)
        self.ctl.run(f"systemctl kill --kill-who=main --signal=SEGV {UNIT}")
        self.assertEqual(self.priority_of("p2p_admin: SIGSEGV"), "3")
        wait_for("the harness to notice the crash", self.ctl.crashes)

    def test_an_out_of_memory_kill_stops_neither_the_node_nor_a_root_command(self):
        for unit in (UNIT, "p2p-admin-root@any"):
            self.assertEqual(self.show("OOMPolicy", unit), "continue")
        pid = self.show("MainPID")
        run = "p2p_admin run --node coordinator-8001 "
        self.ctl.run("systemctl start p2p-admin-root.socket")
        self.addCleanup(self.ctl.run, "systemctl stop p2p-admin-root.socket")
        with self.ctl.little_memory(500):
            self.assertIn("137", self.ctl.run(run + "-- 'tail /dev/zero; echo $?'").out)
            self.assertIn("137", self.ctl.run(run + "--as root -- 'tail /dev/zero; echo $?'").out)
            self.assertIn("out of memory", self.ctl.run(run + "--as root -- tail /dev/zero", code=7).err)
            self.assertNotIn("out of memory", self.ctl.run(run + "--as root -- 'kill -KILL $$'", code=7).err)
        self.assertEqual((self.show("MainPID"), self.show("ActiveState")), (pid, "active"))

    def test_the_node_reports_disks_that_its_sandbox_hides(self):
        # The node takes a file system for a disk when its device is a path.
        self.web.run("for disk in /home /home/user/data /srv; do mkdir -p $disk && "
                     "mount -t tmpfs -o size=20m,mode=700 /dev/disk-${disk##*/} $disk; done; "
                     "head -c 19M /dev/zero >/home/full; systemctl restart p2p-admin@worker")
        wait_for("the worker", lambda: self.ctl.succeeds("p2p_admin call system.ping --node web-1"))
        disks = self.info("web-1")["disk_usage"]
        self.assertLessEqual({"/", "/home", "/home/user/data", "/srv"}, set(disks))
        self.assertEqual(disks["/home"], {"total": 20 << 20, "used": 19 << 20, "free": 1 << 20})
        self.assertEqual(disks["/home/user/data"]["used"], 0)
        self.assertNotIn("p2p-admin-disks@", self.web.run("journalctl").out)
        self.ctl.run("p2p_admin run --node web-1 -- test ! -e /home/full")

    def test_the_node_reports_a_new_host_name_without_a_restart(self):
        self.web.run("hostname renamed.example.org")
        self.assertEqual(self.info("web-1")["hostname"], "renamed.example.org")
        wait_for("the list of nodes", lambda: "renamed.example.org" in self.ctl.run("p2p_admin nodes -o json").out, 30)


if __name__ == "__main__":
    unittest.main(verbosity=2)
