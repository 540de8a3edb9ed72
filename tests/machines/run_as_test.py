"""`run --as` with the packaged node and the root socket."""

import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

SLOW_PACKAGE = """
mkdir -p /root/slow/DEBIAN && cd /root/slow/DEBIAN
printf 'Package: slow\\nVersion: 1\\nArchitecture: all\\nMaintainer: test\\nDescription: waits\\n' > control
printf '#!/bin/sh\\ntouch /run/configuring\\nuntil test -e /run/continue; do sleep 0.1; done\\necho configured\\n' > postinst
chmod 755 postinst && dpkg-deb --build .. /root/slow.deb
"""


class RunAs(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web = cls.shared().cluster(workers=1)

    def on_web(self, words, **more):
        return self.ctl.run(f"p2p_admin run -q --node web-1 {words}", **more)

    def test_the_sandbox_suggests_as_and_root_has_the_real_file_system(self):
        self.assertEqual(self.on_web("-- touch /etc/app.conf", code=7).err.count("--as root"), 1)
        self.on_web("--as root --stdin -- 'cat > /etc/app.conf; cp /etc/app.conf /home/'", stdin="new\n")
        self.assertEqual((self.web.read("/etc/app.conf"), self.web.read("/home/app.conf")), ("new\n", "new\n"))

    def test_an_account_has_its_groups_and_its_home(self):
        self.web.run("useradd --create-home --groups adm shop")
        self.assertEqual(self.on_web("--as shop --raw --script -", stdin="id -Gn; echo $HOME").out, "shop adm\n/home/shop\n")

    def test_input_does_not_change_the_umask(self):
        self.assertEqual(self.on_web("--raw --stdin -- umask", stdin="").out, self.on_web("--raw -- umask").out)

    def test_a_context_sets_the_default_account(self):
        self.web.put("/root/token", self.ctl.run("p2p_admin token issue -q --role admin").out, 0o600)
        self.web.put("/root/ca.pem", self.ctl.run("cat $(find /var/lib/p2p_admin -name ca.pem | head -1)").out)
        self.web.run(f"p2p_admin context add ctl --coord {self.ctl.address}:8001 --ca /root/ca.pem --token-file /root/token")
        self.web.run("p2p_admin context use ctl --as nobody")
        for option, account in ("", "nobody"), ("--as root", "root"), ("--as ''", "p2p_admin"):
            self.assertEqual(self.web.run(f"p2p_admin run --node web-1 --raw {option} -- id -un").out, account + "\n")

    def test_without_the_root_socket_the_error_says_how_to_enable_it(self):
        self.web.run("systemctl stop p2p-admin-root.socket")
        self.addCleanup(self.web.run, "systemctl start p2p-admin-root.socket")
        self.assertRegex(self.on_web("--as root -- touch /root/ran", code=7).err, "not run: .*the root socket is off")
        self.assertFalse(self.web.succeeds("test -e /root/ran"))

    def test_a_revocation_ends_the_command_also_after_a_restart_of_its_node(self):
        token = self.ctl.run("p2p_admin token issue -q --role admin").out.strip()
        self.ctl.run(f"P2P_API_TOKEN={token} p2p_admin run --node web-1 --as nobody --detach -- sleep 600")
        wait_for("the command to run", lambda: self.web.succeeds("pgrep --uid nobody sleep"))
        self.web.run("systemctl restart p2p-admin@worker; pgrep --uid nobody sleep")
        self.ctl.run(f"p2p_admin token revoke {token}")
        wait_for("the command to end", lambda: not self.web.succeeds("pgrep --uid nobody sleep"), 30)

    def test_a_package_installation_survives_a_restart_of_the_node(self):
        self.web.run(SLOW_PACKAGE)
        run = self.ctl.start("p2p_admin run --node web-1 --as root -- dpkg --install /root/slow.deb",
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        wait_for("dpkg to run", lambda: self.web.succeeds("test -e /run/configuring"))
        self.web.run("systemctl stop p2p-admin@worker; touch /run/continue")
        wait_for("dpkg to end", lambda: self.web.succeeds("dpkg --status slow | grep -q 'ok installed'"))
        self.web.run("systemctl start p2p-admin@worker")
        said = run.communicate(timeout=60)[0]
        self.assertEqual(run.returncode, 0, said)
        self.assertIn("web-1 | configured\n", said)
        wait_for("its unit to end", lambda: not self.web.run("systemctl list-units --plain --no-legend 'p2p-admin-root@*'").out)

    def test_a_job_upgrades_the_node_that_stores_it(self):
        pid = "systemctl show --property MainPID p2p-admin@coordinator"
        before = self.ctl.run(pid).out
        upgrade = ("dpkg --force-unsafe-io --install /var/cache/p2p-admin.deb"
                   " && systemctl restart p2p-admin@coordinator && echo upgraded")
        self.assertIn("| upgraded\n", self.ctl.run(f"p2p_admin run --role coordinator --as root -- '{upgrade}'").out)
        self.assertNotEqual(self.ctl.run(pid).out, before)
        wait_for("all nodes to be alive", lambda: ": 2 alive" in self.ctl.run("p2p_admin nodes", code=None).out)


if __name__ == "__main__":
    unittest.main()
