"""`setup worker --ssh` by a user who has only SSH and sudo on the machines."""

import json
import unittest

from testbed.systemd.machines import MachinesTest

PACKAGE = "/var/cache/p2p-admin.deb"


class SshSetup(MachinesTest):
    def setUp(self):
        site = self.machines()
        self.ctl, = site.add("ctl")
        self.webs = site.add("web-1", "web-2", "web-3", "web-4", install=False)
        self.ctl.run("useradd -m ann")
        key = self.ann("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub").out
        for web in self.webs:
            web.run("useradd -m -p '*' ops && install -d -o ops ~ops/.ssh && install -o ops /dev/stdin ~ops/.ssh/authorized_keys"
                    " && systemctl start ssh", key)
            web.put("/etc/sudoers.d/ops", "ops ALL=(ALL) NOPASSWD: ALL\n", 0o440)
        self.ann("cat >.ssh/config", stdin="StrictHostKeyChecking accept-new\nUser ops\n" + "".join(
            f"Host {web.name}\n  HostName {web.address}\n" for web in self.webs))
        self.ctl.run("p2p_admin setup coordinator")
        self.ann(self.ctl.run("p2p_admin user add ann --role admin").out)

    def ann(self, line, **options):
        self.ctl.put("/home/ann/line", f"mkdir -p .ssh; {line}")
        return self.ctl.run("cd ~ann && runuser -u ann -- bash line", seconds=300, **options)

    def test_each_machine_is_reported_and_a_repetition_enrols_the_rest(self):
        first, second, third, fourth = self.webs
        enrol = f"p2p_admin setup worker --ssh web-1 web-2 web-3 web-4 --package {PACKAGE} --allow-root --label env=prod"
        self.assertRegex(self.ann("p2p_admin setup worker --ssh web-1", code=7).out, "not installed there; add --package")
        second.run("mv /etc/sudoers.d/ops /root")
        third.power_off()
        fourth.small_disk("/var/tmp", 1)
        out = self.ann(enrol, code=7).out
        for line in ("web-1: enrolled as web-1", "web-2: failed: sudo", "web-3: failed: ssh", "No space left", "1 of 4 machines"):
            self.assertIn(line, out)
        self.assertFalse(second.succeeds("command -v p2p_admin") or fourth.succeeds("ls -A /var/tmp | grep p2p"))
        first.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001,10.77.0.200:8001")   # a repetition keeps that
        pid = first.run("systemctl show -p MainPID p2p-admin@worker").out

        second.run("mv /root/ops /etc/sudoers.d")
        third.boot()
        third.run("systemctl start ssh")
        fourth.run("umount /var/tmp")
        rows = json.loads(self.ann(enrol + " -o json").out)["machines"]
        self.assertEqual({row["node_id"]: row["is_new"] for row in rows}, {web.name: web is not first for web in self.webs})
        self.assertEqual(first.run("systemctl show -p MainPID p2p-admin@worker").out, pid)
        self.ann("p2p_admin run --yes --label env=prod --as root -- touch /root/reached")
        for web in self.webs:
            self.assertTrue(web.succeeds("test -e /root/reached && systemctl is-enabled p2p-admin@worker"))
            self.assertFalse(web.succeeds("journalctl | grep p2pj1"))
        self.ann("printf 'Host silent\\n  ProxyCommand sh -c \"touch ~/dialled; sleep 60\"\\n' >>.ssh/config")
        interrupt = "set -m; p2p_admin setup worker --ssh silent --label env=prod & until [ -e dialled ]; do sleep 0.1; done; " \
                    "kill -INT $!; wait $!"
        self.assertIn("silent: failed: interrupted", self.ann(interrupt, code=130).out)
        self.assertEqual([row for row in json.loads(self.ann("p2p_admin token ls -o json").out)["tokens"]
                          if row["purpose"] == "join" and row["uses_left"] and row.get("labels")], [])
        self.assertIn("p2p_admin label web-1 team=shop",
                      self.ann("p2p_admin setup worker --ssh web-1 --label team=shop", code=7).out)


if __name__ == "__main__":
    unittest.main()
