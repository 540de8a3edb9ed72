"""`setup` with the SSH settings, lists of hosts and networks that people have, and its --dry-run and --replace."""

import json
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

PACKAGE = "--package /var/cache/p2p-admin.deb"
INTERACTIVE = """StrictHostKeyChecking accept-new
IgnoreUnknown UseKeychain
UseKeychain yes
Host web-*
  RemoteCommand bash -l
  RequestTTY force
  SessionType none
  StdinNull yes
  ForkAfterAuthentication yes
  PermitLocalCommand yes
  LocalCommand false; touch /root/local-command
  RemoteForward 2222 127.0.0.1:22
  ExitOnForwardFailure yes
  LogLevel QUIET
Host drops-twice
  ProxyCommand sh -c 'echo >>/root/dials; [ $(wc -l </root/dials) -le 2 ] || exec ssh -W 127.0.0.1:2222 -p 2222 10.77.0.2'
Host vm:101
  HostName 10.77.0.2
  Port 2222
"""
# What a dry run must leave as it is.
TRACES = "cat /etc/p2p_admin/config.toml; ls -A /var/lib/p2p_admin; ls -A /tmp /var/tmp | grep p2p-setup; dpkg -l p2p-admin; " \
         "systemctl show -p ActiveState,UnitFileState,MainPID p2p-admin@{worker,coordinator} p2p-admin-{root,launch}.socket"
SAME_DEFAULT_ROUTE = "ip link add nat0 type veth peer name nat1 && ip address add 10.0.2.15/24 dev nat0 && " \
                     "ip link set nat0 up && ip link set nat1 up && ip route replace default via 10.0.2.2"


def changes(document):
    return {(row["object"], row["member"]): (row["old"], row["new"]) for row in document["changes"]}


class SshHabits(MachinesTest):
    def setUp(self):
        site = self.machines()
        self.ctl, = site.add("ctl")
        self.web, = site.add("web-1", install=False)
        key = self.ctl.run("mkdir -p ~/.ssh && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cat ~/.ssh/*.pub").out
        self.ctl.put("/root/.ssh/config", INTERACTIVE)
        self.ctl.run(f"echo {self.web.address} web-1 >>/etc/hosts")
        self.web.put("/root/.ssh/authorized_keys", key)
        self.web.put("/root/.bashrc", "seq 30000; printf Welcome\n")
        self.web.run("echo Port 2222 >/etc/ssh/sshd_config.d/port.conf && systemctl start ssh")

    def dry_run(self, machine, command, code=0):
        def traces():
            return [each.run(TRACES, code=None).out for each in (self.ctl, self.web)]
        before = traces()
        document = json.loads(machine.run(f"p2p_admin setup {command} --dry-run -o json", code=code).out)
        self.assertEqual(traces(), before)
        return document

    def enrol(self, words, code=0):
        return self.ctl.run(f"p2p_admin setup worker --ssh {words}", code=code, seconds=300).out

    def unused_tokens(self):
        return [row["id"] for row in json.loads(self.ctl.run("p2p_admin token ls -o json").out)["tokens"] if row["uses_left"]]

    def node(self):
        return json.loads(self.ctl.run("p2p_admin nodes --node web-1 -o json").out)["nodes"][0]

    def test_a_machine_is_previewed_enrolled_and_replaced(self):
        ctl, web, config = self.ctl, self.web, "file /etc/p2p_admin/config.toml"
        self.assertEqual(changes(self.dry_run(ctl, "coordinator"))[config, "node.address"], (None, "0.0.0.0"))
        ctl.run("p2p_admin setup coordinator")
        ctl.put("/root/hosts", "\ufeff# new\r\nroot@web-[1-2]:2222\r\n!web-2\r\n")
        hosts = f"@/root/hosts {PACKAGE} --label env=prod --label team=shop"
        tokens = self.unused_tokens()
        bare, = self.dry_run(ctl, f"worker --ssh {hosts}")["machines"]
        self.assertEqual(changes(bare)["labels of web-1", "env"], (None, "prod"))
        self.assertEqual(self.unused_tokens(), tokens)

        web.install()   # now the machine's own program reports, and must agree
        installed, = self.dry_run(ctl, f"worker --ssh {hosts}")["machines"]
        self.assertEqual(installed["changes"], [row for row in bare["changes"] if row["object"] != "package p2p-admin"])
        self.assertIn("root@web-1:2222: enrolled as web-1", self.enrol(hosts))
        self.assertFalse(ctl.succeeds("test -e /root/local-command"))
        member, = self.dry_run(ctl, "worker --ssh vm:101 --allow-root")["machines"]
        self.assertEqual(changes(member), {("unit p2p-admin-root.socket", "enabled"): (False, True),
                                           ("unit p2p-admin-root.socket", "state"): ("inactive", "active")})
        moved = changes(self.dry_run(web, f"worker --coord {ctl.address}:8001,{ctl.address}:8009"))
        self.assertEqual(moved[config, "join.coordinators"][0], [f"{ctl.address}:8001"])
        self.assertEqual(moved["unit p2p-admin@worker", "state"], ("active", "restarted"))
        self.assertIn("already enrolled as web-1", self.enrol("drops-twice"))
        self.assertEqual(ctl.read("/root/dials"), "\n" * 3)

        web.run("systemctl stop p2p-admin@worker && mv /var/lib/p2p_admin /root/old && : >/etc/p2p_admin/config.toml")
        wait_for("web-1 is off", lambda: self.node()["status"] in ("left", "dead"))
        plain = f"vm:101 --coord {ctl.address}:8001"
        self.assertIn("add --replace web-1", self.dry_run(ctl, f"worker --ssh {plain}", code=7)["machines"][0]["error"])
        self.assertIn("add --replace web-1", self.enrol(plain, code=7))
        replace = "vm:101 --replace web-1 --label team=mail"
        replacing, = self.dry_run(ctl, f"worker --ssh {replace}")["machines"]
        self.assertEqual(changes(replacing)["labels of web-1", "team"], ("shop", "mail"))
        self.assertIn("vm:101: replaced web-1", self.enrol(replace))
        self.assertEqual(self.node()["labels"], {"env": "prod", "team": "mail"})
        self.assertIn("already enrolled as web-1", self.enrol(replace))
        web.run("mv /var/lib/p2p_admin/tls/node-{web-1,other}.pem")
        self.assertIn("under another name", self.enrol(replace, code=7))
        self.assertEqual(self.unused_tokens(), tokens)

    def test_a_coordinator_that_advertises_the_wrong_address_is_recognised(self):
        for machine in (self.ctl, self.web):
            machine.run(SAME_DEFAULT_ROUTE)
        self.ctl.run("p2p_admin setup coordinator")
        self.web.install()
        self.assertIn("--advertise", self.enrol("vm:101 --join-timeout 1s", code=7))
        repair = f"p2p_admin setup coordinator --advertise {self.ctl.address}:8001"
        out = self.enrol(f"vm:101 --coord {self.ctl.address}:8001 --join-timeout 2s", code=7)
        self.assertIn(repair, out)
        self.assertNotIn("firewall", out)
        self.assertIn(repair, self.web.run("p2p_admin doctor", code=1).out)
        self.ctl.run(repair)
        self.assertIn("enrolled as web-1", self.enrol("vm:101"))


if __name__ == "__main__":
    unittest.main()
