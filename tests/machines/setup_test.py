"""`setup`, and `doctor` and `config check` on machines with the package."""

import json
import unittest

from testbed.systemd.machines import MachinesTest

CONFIG = "/etc/p2p_admin/config.toml"
AS_NOBODY = "setpriv --reuid=nobody --regid=nogroup --clear-groups env HOME=/nonexistent"
OWN_SETTINGS = '# Kept by the administrator.\n[log]\nlevel = "info"  # not more\n\n[join]\ncoordinators = ["old:1"]  # ours\n'
CLOSE_PORT = "nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; " \
             "add rule inet wall in tcp dport 8001 reject with tcp reset'"


def main_pid(machine, role):
    return machine.run(f"systemctl show --value --property=MainPID p2p-admin@{role}").out


def doctor(machine, prefix="", code=0):
    """The lines of `doctor` by the name of their check."""
    checks = json.loads(machine.run(f"{prefix} p2p_admin doctor -o json", code=code).out)["checks"]
    return {check["check"]: f"{check['level']}: {check['text']} -> {check.get('repair', '')}" for check in checks}


class Setup(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.site = cls.shared()
        cls.ctl, = cls.site.add("ctl")
        cls.first = cls.ctl.run("p2p_admin setup coordinator")

    def token(self):
        return self.ctl.run("p2p_admin token join -q").out.strip()

    def joining(self, token, options=""):
        return f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token {token} {options}"

    def answers(self, node, options=""):
        return self.ctl.run(f"p2p_admin run -q --node {node} {options} -- 'echo $(id -un)@$(hostname)'").out

    def test_the_steps_that_a_coordinator_prints_lead_to_a_login_and_a_worker(self):
        self.assertIn(f"coordinator-8001 is running at {self.ctl.address}:8001", self.first.out)
        self.assertNotRegex(self.first.out + self.first.err, "p2p[jc]1")
        add_user, make_token, join = (line.removeprefix("  sudo ") for line in self.first.err.splitlines() if "  sudo " in line)
        new, = self.site.add("new")
        new.run(self.ctl.run(add_user.replace("NAME", "admin1")).out)
        new.run(join.replace("TOKEN", self.ctl.run(make_token).out.strip()))
        self.assertIn("root", new.run("p2p_admin run --node new -- p2p_as_root id -un").out)

        before = main_pid(self.ctl, "coordinator")
        self.assertEqual(json.loads(self.ctl.run("p2p_admin setup coordinator -o json").out)["root_socket"], False)
        self.assertIn("worker-8002 is running", self.ctl.run("p2p_admin setup worker").out)
        self.assertEqual(main_pid(self.ctl, "coordinator"), before)
        self.assertRegex(self.ctl.run("p2p_admin reboot --dry-run --batch 100%").out,
                         r"batch 1 .*new.*\nalone +worker-8002, .*\nlast +coordinator-8001")

    def test_a_worker_joins_keeps_its_settings_stores_no_token_and_can_be_set_up_again(self):
        web, = self.site.add("web")
        web.put(CONFIG, OWN_SETTINGS, 0o640)
        web.run(f"chgrp p2p_admin {CONFIG}")
        token = self.token()
        said = web.run(self.joining(token))
        self.assertIn("p2p_admin@web", self.answers("web"))   # at once: setup has waited
        kept = OWN_SETTINGS.replace("old:1", f"{self.ctl.address}:8001")
        self.assertEqual(web.read(CONFIG), kept + '\n[audit]\nservice_calls = "summary"\n')
        web.run(f"sed -i /^service_calls/d {CONFIG}")
        self.assertEqual(web.run(f"stat -c '%a %U %G' {CONFIG}").out, "640 root p2p_admin\n")
        self.assertNotIn(token[-20:], said.out + said.err + web.run("journalctl").out)
        web.run(f"grep -rsqF -D skip -e {token[-20:]} /etc /var/lib/p2p_admin /var/log /run /tmp /root", code=1)
        web.run("systemctl is-active p2p-admin-root.socket", code=3)

        before = main_pid(web, "worker")
        web.run(self.joining(token))   # which is spent
        web.run("p2p_admin setup worker --allow-root")
        settings = web.read(CONFIG)
        self.assertNotRegex(settings, "service_calls", "it is no new machine any more")
        for change in "--node-id other", f"--coord {self.ctl.address}:9", f"--coord {self.ctl.address}:9 --join-token {token}":
            self.assertIn("nothing was changed", web.run(f"p2p_admin setup worker {change}", code=None).err)
        self.assertEqual(web.read(CONFIG), settings)
        self.assertEqual(main_pid(web, "worker"), before)

        web.reboot()
        web.run("systemctl is-active p2p-admin@worker && systemctl is-active p2p-admin-root.socket")
        web.run("p2p_admin setup worker")
        self.assertIn("p2p_admin@web", self.answers("web"))

        web.run("systemctl stop p2p-admin@worker")
        self.ctl.run("p2p_admin forget web --remove --yes", code=None)   # 7 if machines of other tests are off
        web.run("p2p_admin setup worker --join-timeout 1s", code=3)
        web.run(self.joining(self.token()))
        self.assertIn("p2p_admin@web", self.answers("web"))

    def test_a_machine_that_cannot_join_says_why_and_stays_as_it_was(self):
        db, = self.site.add("db")
        shipped, revoked, token = db.read(CONFIG), self.token(), self.token()
        self.ctl.run(f"p2p_admin token revoke --yes {revoked}")
        for command, reason in {
            f"{AS_NOBODY} {self.joining(token)}": "needs root",
            "p2p_admin setup worker": "needs --coord and --join-token",
            self.joining("nonsense", "--allow-root"): "token",
            self.joining(revoked, "--allow-root"): "join token",
            self.joining(token, "--node-id 'Not Valid'"): "--node-id",
            f"p2p_admin setup worker --coord {self.ctl.address}:9 --join-token {token} --join-timeout 1s": "does not respond",
            "p2p_admin setup coordinator --listen 127.0.0.1": "no other machine can connect",
        }.items():
            with self.subTest(command):
                refused = db.run(command, code=None)
                self.assertNotEqual(refused.code, 0)
                self.assertIn(reason, refused.err)
        self.assertEqual(db.read(CONFIG), shipped)
        db.run("systemctl is-enabled p2p-admin@worker p2p-admin@coordinator p2p-admin-root.socket", code=1)

        db.put(CONFIG, '[log]\nfile = "/usr/node.log"\n')
        self.assertIn("/usr/node.log", db.run(self.joining(token, "--node-id db-1"), code=3).err)
        db.run(f"sed -i /^file/d {CONFIG} && {CLOSE_PORT}")
        self.assertIn("ufw allow 8001", db.run("p2p_admin setup worker --join-timeout 2s", code=3).err)
        db.run("nft flush ruleset && p2p_admin setup worker")
        self.assertIn("p2p_admin@db", self.answers("db-1"))

        self.assertIn("a worker", db.run("p2p_admin setup coordinator", code=None).err)
        self.assertIn("is the coordinator", self.ctl.run(self.joining(token), code=None).err)

    def test_a_change_that_was_interrupted_before_the_restart_is_applied_by_the_next_run(self):
        late, = self.site.add("late")
        late.run(self.joining(self.token()))
        before, change = main_pid(late, "worker"), f"p2p_admin setup worker --address {late.address} --allow-root"
        late.run("systemctl mask p2p-admin-root.socket")
        self.assertNotEqual(late.run(change, code=None).code, 0)
        self.assertEqual(main_pid(late, "worker"), before)
        late.run(f"systemctl unmask p2p-admin-root.socket && {change}")
        late.run(f"ss -Hltn | grep -F {late.address}:8001")

    def test_a_clone_gets_its_own_name(self):
        original, clone = self.site.add("original", "clone")
        original.run(self.joining(self.token()))
        original.run("systemctl stop p2p-admin@worker")
        files = original.run(f"tar -c /var/lib/p2p_admin {CONFIG} | base64").out
        clone.run("base64 -d | tar -x -C /", stdin=files)
        self.assertIn("belongs to another machine", clone.run("p2p_admin setup worker", code=3).err)
        clone.run(self.joining(self.token()))
        self.assertIn("p2p_admin@clone", self.answers("clone"))


class Doctor(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.site = cls.shared()
        cls.ctl, cls.web = cls.site.cluster(workers=1)

    def setUp(self):
        self.addCleanup(self.web.put, CONFIG, self.web.read(CONFIG))

    def test_a_healthy_machine_has_the_folders_of_the_package(self):
        lines = doctor(self.web)
        self.assertEqual([name for name, line in lines.items() if not line.startswith("ok")], ["program"], lines)
        self.assertIn("/etc/p2p_admin/services,", lines["services dir"])
        self.assertIn("/var/lib/p2p_admin, private to p2p_admin", lines["state dir"])
        self.assertIn("65536", lines["open files"])
        self.assertIn("ok: on", lines["root socket"])
        self.assertIn("the root socket is on", self.web.run("p2p_admin config check").err)
        self.assertIn("sudo p2p_admin doctor", doctor(self.web, AS_NOBODY, code=None)["configuration"])

    def test_a_stopped_node_and_a_new_machine_are_started_by_systemd(self):
        new, = self.site.add("new")
        lines = doctor(new, code=1)
        self.assertIn("p2p_admin setup", lines["unit"])
        self.assertIn("ok: off", lines["root socket"])
        self.assertEqual([name for name, line in lines.items() if line.startswith("fail")], ["node"])
        self.assertIn("the root socket is off", new.run("p2p_admin config check").err)
        new.run("systemctl enable p2p-admin@worker")
        self.assertIn("-> systemctl start p2p-admin@worker", doctor(new, code=1)["node"])

        new.run("systemctl disable p2p-admin@worker && systemctl start p2p-admin@coordinator")   # on loopback
        self.assertIn(f"running at {new.address}:8001", new.run("p2p_admin setup coordinator").out)

    def test_what_root_can_use_but_the_node_cannot_is_an_error(self):
        self.web.put("/etc/p2p_admin/secret", "0123456789abcdefghijklmnopqrstuvwxyzABCDEF", 0o600)
        self.web.run("mkdir -m 700 /srv/closed && mkdir -m 777 /srv/open && mkdir /home/services")
        for settings, reason in {
            '[auth]\nsecret_file = "/etc/p2p_admin/secret"': "Permission denied",
            '[services]\ndir = "/srv/closed"': "cannot read /srv/closed",
            '[services]\ndir = "/srv/open"': "/srv/open",
            '[services]\ndir = "/home/services"': "hides /home/services",
            '[log]\nfile = "/var/log/node.log"': "cannot write to /var/log",
        }.items():
            with self.subTest(settings):
                self.web.put(CONFIG, settings)
                self.assertIn(reason, self.web.run("p2p_admin config check", code=2).err)
                self.assertIn(reason, self.web.run("p2p_admin doctor", code=1).out)
        self.web.put(CONFIG, "", 0o600)
        self.assertIn("Permission denied", self.web.run("p2p_admin config check", code=2).err)

    def test_the_variables_of_the_unit_count(self):
        drop_in = "/etc/systemd/system/p2p-admin@worker.service.d/own.conf"
        self.web.put(drop_in, '[Service]\nEnvironment="SERVICES_DIR=/srv/our services" P2P_NODE_ID=web-1\n')
        self.addCleanup(self.web.run, f"rm {drop_in} && systemctl daemon-reload")
        self.web.run("mkdir '/srv/our services' && systemctl daemon-reload")
        self.assertIn("/srv/our services,", doctor(self.web)["services dir"])
        self.assertIn("P2P_NODE_ID", self.web.run("p2p_admin setup worker --node-id other", code=None).err)


if __name__ == "__main__":
    unittest.main()
