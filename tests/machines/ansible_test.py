"""The Ansible collection, with Debian's ansible-core and with the current one from conda-forge.

Ansible runs on the host, in the network of the coordinator's machine. Debian's uses the collection of the package, and the
other one installs it from a git URL. The playbooks are in ansible/.
"""

import json
import os
import random
import re
import shlex
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from testbed import TESTS
from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for

PLAYBOOKS = TESTS / "machines/ansible"
SECRET = "s3cret-of-the-vault"
SHOP_UNIT = """[Service]
ExecStartPre=/bin/sh -c 'echo start >>/srv/starts'
ExecStart=/bin/sleep infinity
[Install]
WantedBy=multi-user.target
"""
ONCE = "echo ran >>/srv/{0}; until [ -e /srv/{0}.go ]; do sleep 0.1; done; touch /srv/{0}.done"


def recap(output):
    """{"web-1": {"ok": 3, "changed": 0, ...}}"""
    return {host: {name: int(count) for name, count in re.findall(r"(\w+)=(\d+)", counts)}
            for host, counts in re.findall(r"^(\S+) +: (ok=.*)$", output, re.M)}


def results(output):
    """The output of each task, by its name."""
    return dict(re.findall(r"^TASK \[(.*?)\] \**\n(.*?)(?=^TASK|^PLAY)", output, re.M | re.S))


class Scenarios:
    """web-1 and web-2 have the label team=shop, and web-2 dials out. web-3 is off."""

    @classmethod
    def setUpClass(cls):
        cls.programs = cls.find_ansible()
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="p2p-ansible-test-")))
        cls.ctl, cls.web1, cls.web2, off = cls.shared().cluster(workers=3)
        wait_for("the facts of web-3", lambda: cls.ctl.succeeds("p2p_admin facts os.id --node web-3"))
        off.run("systemctl stop p2p-admin@worker")
        off.power_off()
        cls.ctl.run(f"p2p_admin hub add coordinator-8001 --address {cls.ctl.address}:8443", code=7)  # web-3 is off
        cls.web2.run(f"p2p_admin setup worker --hub {cls.ctl.address}:8443")
        cls.ctl.run("p2p_admin label web-1 web-2 team=shop")
        for machine in (cls.web1, cls.web2):
            machine.run("useradd -m -G sudo deploy && chpasswd", "deploy:pässword of deploy\nroot:password of root\n")
        home = cls.work / ("a home whose path is too long for a socket " * 3).replace(" ", "-")
        (home / "tmp").mkdir(parents=True)
        cls.environment = {
            "PATH": f"{cls.programs}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(home), "LANG": "C.UTF-8",
            "PYTHONDONTWRITEBYTECODE": "1", "P2P_API_TOKEN": cls.api_key("alice", "admin"),
            "ANSIBLE_INVENTORY": str(cls.inventory("p2p.yml")), "ANSIBLE_INVENTORY_UNPARSED_FAILED": "true",
            "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3", "ANSIBLE_COLLECTIONS_PATH": str(cls.work / "collections")}
        cls.install_collection(cls.work / "collections")
        (cls.work / "random.bin").write_bytes(random.Random(1).randbytes(3_000_000))

    @classmethod
    def install_from_git(cls, target):
        """From a repository with the files of this checkout, committed or not."""
        with tempfile.TemporaryDirectory() as repository:
            shutil.copytree(images.ROOT / "sdk", f"{repository}/sdk", symlinks=True, ignore=shutil.ignore_patterns("__pycache__"))
            for words in ("init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -q -m test"):
                subprocess.run(["git", *words.split()], cwd=repository, env=cls.environment, check=True)
            cls.ansible("ansible-galaxy", "collection", "install", f"git+file://{repository}#sdk/ansible",
                        ANSIBLE_COLLECTIONS_PATH=str(target))

    @classmethod
    def api_key(cls, user, role):
        return cls.ctl.run(f"p2p_admin user add {user} --role {role} --api-key -q").out.strip()

    @classmethod
    def inventory(cls, name, **options):
        path = cls.work / name
        path.write_text(json.dumps({"plugin": "p2p_admin.cluster.nodes", "coord": f"{cls.ctl.address}:8001", **options}))
        return path

    @classmethod
    def start(cls, *words, **environment):
        return subprocess.Popen([*cls.ctl.network.enter, *map(str, words)], env={**cls.environment, **environment}, cwd=cls.work,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    @classmethod
    def finish(cls, process, code):
        try:
            output = process.communicate(timeout=200)[0]
        finally:
            process.kill()
        assert process.returncode == code, f"{process.args} exited with {process.returncode}, not {code}\n{output[-8000:]}"
        return output

    @classmethod
    def ansible(cls, *words, code=0, **environment):
        return cls.finish(cls.start(*words, **environment), code)

    def playbook(self, name, *words, code=0):
        return self.ansible("ansible-playbook", PLAYBOOKS / name, "-e", f"work={self.work}", *words, code=code)

    def raw(self, hosts, line, *words, **options):
        return self.ansible("ansible", hosts, "-m", "raw", "-a", line, *words, **options)

    def brokers(self):
        return subprocess.run(["pgrep", "-f", f"broker.py .*{self.work}"], capture_output=True, text=True).stdout.split()

    def audit(self, machine, action):
        lines = machine.run("find /var/lib/p2p_admin -name audit.jsonl -exec cat {} +").out.splitlines()
        return [record for record in map(json.loads, lines) if record.get("action") == action]

    def make_shop(self):
        files = {"DEBIAN/control": "Package: shop\nVersion: 1.0\nArchitecture: all\nMaintainer: test\nDescription: test\n",
                 "lib/systemd/system/shop.service": SHOP_UNIT}
        for name, text in files.items():
            (self.work / "shop" / name).parent.mkdir(parents=True)
            (self.work / "shop" / name).write_text(text)
        subprocess.run(["dpkg-deb", "--build", self.work / "shop"], check=True, stdout=subprocess.DEVNULL)
        (self.work / "vault.yml").write_text(f"db_password: {SECRET}\n")
        (self.work / "vault-password").write_text("password of the vault\n")
        self.ansible("ansible-vault", "encrypt", "vault.yml", "--vault-password-file", "vault-password")

    def test_a_playbook_configures_the_machines_and_changes_nothing_on_its_second_run(self):
        self.make_shop()
        site = ("site.yml", "--vault-password-file", "vault-password")
        first = self.playbook(*site)
        self.check_shop()
        self.check_audit_of_one_play()
        second = self.playbook(*site)
        print(*(output[output.index("PLAY RECAP"):] for output in (first, second)), sep="", end="")
        self.assertEqual([counts["changed"] for counts in recap(first).values()], [12, 12])
        self.assertEqual([counts["changed"] for counts in recap(second).values()], [0, 0])

        checked = self.playbook(*site, "--check", "--diff", "--limit", "web-1", "-e", "greeting=Привет")
        self.assertIn("-greeting = Grüß Gott\n+greeting = Привет\n", checked)
        self.check_shop()
        for machine in (self.ctl, self.web1):
            ours = "/var/lib/p2p_admin /var/cache/p2p_admin /var/log/p2p_admin /run/p2p*"
            # Ansible's modules write their own arguments to the journal, as they do over SSH.
            journal = machine.run("journalctl -o verbose").out
            entries = [entry for entry in re.split(r"\n(?=\S)", journal) if "SYSLOG_IDENTIFIER=ansible" not in entry]
            for text in (SECRET, "/srv/index", "AnsiballZ", "/usr/bin/python3"):
                self.assertEqual(machine.run(f"grep -rlsF -D skip {text} {ours}", code=None).out, "", text)
            self.assertEqual([entry for entry in entries if SECRET in entry], [])
        wait_for("the brokers to exit", lambda: not self.brokers(), 10)

    def check_shop(self):
        for machine in (self.web1, self.web2):
            machine.run("dpkg -s shop && systemctl is-active shop && systemctl is-enabled shop")
            self.assertEqual(machine.read("/etc/shop.conf"),
                             f"host = {machine.name}\ngreeting = Grüß Gott\npassword = {SECRET}\n")
            self.assertEqual(machine.run("stat -c '%U %a' /etc/shop.conf /home/shop/password").out, "shop 600\nshop 600\n")
            self.assertEqual(machine.read("/srv/starts"), "start\nstart\n")
            self.assertEqual(machine.read("/srv/index"), f"argument-{SECRET}\n")
            self.assertEqual(machine.read("/srv/script-ran"), f"{machine.name}\n")
            data = (self.work / "random.bin").read_bytes()
            machine.run("cmp - \"/srv/данные 'ü'.bin\"", data)
            self.assertTrue((self.work / "fetched" / machine.name / "srv/данные 'ü'.bin").read_bytes() == data)
            self.ctl.run(f"test -d /srv/registered-{machine.name}")

    def check_audit_of_one_play(self):
        title = 'ansible play "Configure web" (site.yml)'
        ended = lambda: [record for record in self.audit(self.web1, "channel.exec") if "Configure web" in json.dumps(record)]
        self.assertEqual(len(wait_for("the channel to close", ended)), 1, "one channel serves the whole play")
        commands = json.dumps(self.audit(self.web1, "exec.command"), ensure_ascii=False)
        for name in ("Install the package (apt)", "Write the settings for {{ db_password }} (template)", "«данные» (copy)"):
            self.assertIn(name, commands)
        lines = self.ctl.run("p2p_admin audit --node web-1 --user alice").out.splitlines()
        self.assertEqual(len([line for line in lines if title in line]), 1, lines)

    def test_sudo_and_su_take_a_password_and_fail_without_the_right_one(self):
        tasks = results(self.playbook("become.yml"))
        self.assertEqual(self.web1.run("cd /root; ls by-* never", code=None).out, "by-su\nby-sudo\n")
        for program in ("sudo", "su"):
            self.assertIn(f"Incorrect {program} password", tasks[f"{program} with a wrong password"])
            self.assertIn(f"Missing {program} password", tasks[f"{program} without a password"])
        self.assertRegex(tasks["sudo with a prompt that Ansible does not know"], "(?s)UNREACHABLE.*has not started after 2 s")

    def test_a_reset_logs_in_again_and_a_play_continues_after_a_reboot(self):
        before = self.web2.boot_id()
        self.playbook("reboot.yml")
        self.assertNotIn("backup", self.web2.read("/home/deploy/groups-before"))
        self.assertIn("backup", self.web2.read("/home/deploy/groups-after"))
        self.assertNotEqual(self.web2.boot_id(), before)
        self.assertEqual(self.web2.read("/home/deploy/boot-id").strip(), self.web2.boot_id())

    def test_a_failed_transfer_names_its_cause_and_leaves_no_partial_file(self):
        self.web1.small_disk("/small", 1)
        self.addCleanup(self.web1.run, "umount /small")
        kept = self.work / "kept"
        kept.mkdir()
        (kept / "file").write_text("earlier")
        tasks = results(self.playbook("transfers.yml"))
        self.assertIn("cannot be written there: No space left on device", tasks["Copy to a full disk"])
        self.assertIn("cannot be read there: No such file", tasks["Fetch a missing file"])
        self.assertIn("cannot be read there: Input/output error", tasks["Fetch a file that cannot be read"])
        self.assertEqual({path.name: path.read_text() for path in kept.iterdir()}, {"file": "earlier"})
        self.assertEqual(self.web1.run("find /small -type f").out, "")

    def test_a_machine_that_is_off_is_unreachable_at_once(self):
        began = time.monotonic()
        output = self.raw("web-1,web-3", "hostname", "--timeout", 60, code=4)
        self.assertLess(time.monotonic() - began, 30)
        self.assertRegex(output, r"web-1 \| CHANGED.*\nweb-1\n")
        self.assertIn("web-3 | UNREACHABLE", output)

    def interrupt(self, name, action, code, task=None):
        """Calls `action` with Ansible's process while a task runs. The task must complete, and only once."""
        process = self.start("ansible", "web-1", *(task or ("-m", "shell", "-a", ONCE.format(name))), "--timeout", 5)
        self.addCleanup(process.kill)
        wait_for("the task", lambda: self.web1.succeeds(f"test -s /srv/{name}"), 45)
        action(process)
        output = self.finish(process, code)
        wait_for("the broker to exit", lambda: not self.brokers(), 10)
        self.web1.run(f"touch /srv/{name}.go")
        wait_for("the end of the task", lambda: self.web1.succeeds(f"test -e /srv/{name}.done"))
        self.assertEqual(self.web1.read(f"/srv/{name}"), "ran\n")
        self.assertNotRegex(output, f'"msg": .*/srv/{name}')   # elsewhere, Ansible itself quotes the task
        return output

    def test_the_broker_is_private_and_exits_when_ansible_is_killed(self):
        folders = []

        def kill(process):
            [link] = Path(self.environment["HOME"]).glob(".ansible/tmp/*/p2p-broker")
            folders.append(link.resolve().parent)
            self.assertEqual(folders[0].stat().st_mode & 0o777, 0o700)
            process.kill()
            process.wait()
        self.interrupt("killed", kill, code=-9)
        self.assertFalse(folders[0].exists())

    def test_a_task_with_temporary_files_is_unreachable_if_its_node_stops(self):
        """Ansible then also fails to remove those files, which must not replace the task's result."""
        self.addCleanup(wait_for, "web-1", lambda: self.ctl.succeeds("p2p_admin run --node web-1 -- true"))
        self.addCleanup(self.web1.run, "systemctl start p2p-admin@worker")
        (self.work / "stopped.sh").write_text(ONCE.format("stopped"))
        output = self.interrupt("stopped", lambda _: self.web1.run("systemctl stop p2p-admin@worker"), code=4,
                                task=("-m", "script", "-a", "stopped.sh"))
        self.assertRegex(output, "UNREACHABLE(?s:.*)may have run and is not repeated: the connection to web-1 through ")
        self.assertIn("Error deleting remote temporary files", output)

    def test_a_login_works_like_an_api_key(self):
        environment = {"XDG_CONFIG_HOME": str(self.work / "login"), "P2P_API_TOKEN": ""}
        login = shlex.split(self.ctl.run("p2p_admin user add eve --role admin -q").out)
        self.ansible(images.TREE / "p2p_admin", *login[1:], **environment)
        self.raw("web-1", "touch /srv/by-eve", "-i", self.inventory("login.p2p.yml", coord=None), **environment)
        self.web1.run("test -e /srv/by-eve")

    def test_a_task_for_the_control_node_does_not_run_on_a_machine(self):
        self.ansible("ansible-playbook", PLAYBOOKS / "local.yml", "-e", f"work={self.work}", PLACE="control")
        self.raw("web-3", "touch $PLACE", "-c", "local", PLACE=str(self.work / "by-option"))
        self.assertTrue((self.work / "by-option").exists())

    def test_the_inventory_warns_of_a_selector_that_matches_nothing(self):
        path = self.inventory("typo.p2p.yml", select={"node": "web-1,web-9"})
        output = " ".join(self.ansible("ansible-inventory", "-i", path, "--graph").split())
        self.assertEqual(re.findall(r"node '(\S+)' matches no machine", output), ["web-9"])

    def test_the_inventory_is_refused_if_its_selection_is_unclear(self) -> None:
        for select in ({"node": "!web2"}, {}, None):
            output = self.ansible("ansible-inventory", "-i", self.inventory("unclear.p2p.yml", select=select), "--graph", code=1)
            self.assertRegex(" ".join(output.split()), "exclude nothing|select: is empty")
            self.assertNotIn("web-1", output)

    def test_the_inventory_has_groups_and_facts_and_never_evaluates_a_fact(self):
        self.web1.put("/etc/p2p_admin/facts.d/site.json", '{"note": "{{ 6 * 7 }}", "list": ["{{ 6 * 7 }}"]}')
        self.ctl.run("p2p_admin facts local.site.note --node web-1 --refresh")
        self.ctl.run("p2p_admin label web-1 tier=a-b && p2p_admin label web-2 tier=a.b")
        self.addCleanup(self.ctl.run, "p2p_admin label web-1 web-2 tier-")
        path = self.inventory("workers.p2p.yml", select={"role": "worker"}, compose={"note": "p2p_facts['local.site.note']"},
                              keyed_groups=[{"key": "p2p_facts['os.id']", "prefix": "os"}], groups={"shop": "p2p_labels.team"})
        output = self.ansible("ansible-inventory", "-i", path, "--list", "--output", "list.json")
        self.assertIn("group label_tier_a_b", output)
        text = (self.work / "list.json").read_text()
        listed = json.loads(text)
        workers = ["web-1", "web-2", "web-3"]
        self.assertEqual(sorted(listed["_meta"]["hostvars"]), workers)
        self.assertEqual([listed[group]["hosts"] for group in ("role_worker", "os_debian", "label_team_shop", "status_alive")],
                         [workers, workers, workers[:2], workers[:2]])
        self.assertNotIn("packages.", text)
        self.assertNotIn(self.environment["P2P_API_TOKEN"], text)
        message = "{{ p2p_facts['local.site.note'] }} {{ p2p_facts['local.site.list'][0] }}"
        message += " {{ note }} {{ hostvars['web-1'].note }}"
        shown = self.ansible("ansible", "web-1", "-i", path, "-m", "debug", "-a", f'msg="{message}"')
        self.assertIn(" ".join(["{{ 6 * 7 }}"] * 4), shown)

    def test_a_misspelt_selector_lists_no_machine(self):
        path = self.inventory("typo.p2p.yml", selekt={"role": "worker"})
        output = self.ansible("ansible-inventory", "--graph", "-i", path, code=1)
        self.assertIn("selekt: unknown option", " ".join(output.split()))


@unittest.skipUnless(os.path.exists("/usr/bin/ansible"), "needs ansible-core")
class DebiansAnsible(Scenarios, MachinesTest):
    """Also has the tests that do not depend on Ansible's version."""

    @staticmethod
    def find_ansible():
        return "/usr/bin"

    @classmethod
    def install_collection(cls, target):
        subprocess.run(["dpkg-deb", "--extract", images.package(), cls.work / "package"], check=True)
        target.symlink_to(cls.work / "package/usr/share/ansible/collections")

    def test_the_collection_installs_from_a_git_url(self):
        self.install_from_git(self.work / "from-git")
        self.assertIn("\nweb-1\n", self.raw("web-1", "hostname", ANSIBLE_COLLECTIONS_PATH=str(self.work / "from-git")))

    def wait_for_web1(self):
        wait_for("web-1", lambda: self.ctl.succeeds("p2p_admin run --node web-1 -- true"))

    def test_a_task_runs_once_if_its_node_restarts(self):
        self.addCleanup(self.wait_for_web1)
        output = self.interrupt("restarted", lambda _: self.web1.run("systemctl restart p2p-admin@worker"), code=4)
        self.assertIn("may have run and is not repeated", output)

    def test_a_kept_channel_that_has_ended_is_replaced_before_the_next_task(self):
        (self.work / "pause.yml").write_text(json.dumps([{"hosts": "web-1", "gather_facts": False, "tasks": [
            {"raw": "echo 1 >>/srv/steps"},
            {"raw": f"cd {self.work}; touch paused; until [ -e resume ]; do sleep 0.1; done", "delegate_to": "localhost"},
            {"raw": "echo 2 >>/srv/steps"}]}]))
        process = self.start("ansible-playbook", "pause.yml")
        self.addCleanup((self.work / "resume").touch)
        wait_for("the pause", (self.work / "paused").exists, 45)
        self.web1.run("systemctl restart p2p-admin@worker")
        self.wait_for_web1()
        (self.work / "resume").touch()
        self.finish(process, 0)
        self.assertEqual(self.web1.read("/srv/steps"), "1\n2\n")

    def test_a_play_restarts_the_node_of_its_machine_with_an_async_task(self):
        pid = "systemctl show --value -p MainPID p2p-admin@worker"
        before = self.web1.run(pid).out
        (self.work / "restart.yml").write_text(json.dumps([{"hosts": "web-1", "gather_facts": False, "tasks": [
            {"shell": "sleep 3; systemctl restart p2p-admin@worker", "async": 60, "poll": 0},
            {"wait_for_connection": {"delay": 6}}, {"raw": f"{pid} >/srv/pid"}]}]))
        self.ansible("ansible-playbook", "restart.yml")
        self.assertNotIn(self.web1.read("/srv/pid"), (before, "0\n"))

    def test_a_rule_for_run_allows_its_account_on_its_machines_only(self):
        dan = {"P2P_API_TOKEN": self.api_key("dan", "viewer")}
        self.ctl.run("p2p_admin allow dan run --node web-1 --as deploy", code=7)   # web-3 cannot confirm it
        output = self.ansible("ansible", "label_team_shop", "-u", "deploy", "-m", "copy", "-a", "content=dan dest=~/by-dan",
                              code=4, **dan)
        self.assertRegex(output, r"(?s)web-2 \| UNREACHABLE.*no rule allows")
        self.assertEqual(self.web1.read("/home/deploy/by-dan"), "dan")
        self.assertIn("no rule allows", self.raw("web-1", "touch /root/by-dan", code=4, **dan))
        self.assertFalse(self.web2.succeeds("test -e /home/deploy/by-dan") or self.web1.succeeds("test -e /root/by-dan"))

    def test_the_sandbox_needs_no_root_socket(self):
        self.web2.run("systemctl stop p2p-admin-root.socket")
        self.addCleanup(self.web2.run, "systemctl start p2p-admin-root.socket")
        self.assertIn("root socket", self.raw("web-2", "true", code=4))
        self.assertIn("\np2p_admin\n", self.ansible("ansible", "web-2", "-a", "id -un", "-e", "p2p_sandbox=true"))

    def test_a_context_gives_the_cluster_and_the_account_and_its_protection_must_be_confirmed(self):
        config = self.work / "config"
        (self.work / "key").write_text(self.environment["P2P_API_TOKEN"])
        (self.work / "key").chmod(0o600)
        environment = {"XDG_CONFIG_HOME": str(config), "P2P_API_TOKEN": ""}
        self.ansible(images.TREE / "p2p_admin", "context", "add", "prod", "--coord", f"{self.ctl.address}:8001",
                     "--token-file", self.work / "key", "--as", "deploy", "--protected", **environment)
        words = ("web-1", "id -un", "-i", self.inventory("prod.p2p.yml", coord=None, context="prod"))
        self.assertIn("-e p2p_allow_protected=true", self.raw(*words, code=4, **environment))
        self.assertIn("\ndeploy\n", self.raw(*words, "-e", "p2p_allow_protected=true", **environment))

    def test_a_task_runs_once_if_its_connection_falls_silent(self):
        rules = "table inet cut { chain out { type filter hook output priority 0; ip daddr %s tcp sport 8001 drop; }; }"
        self.addCleanup(self.ctl.run, "nft delete table inet cut")
        output = self.interrupt("silent", lambda _: self.ctl.run("nft -f -", rules % self.ctl.address), code=4)
        self.assertIn("may have run and is not repeated: no response", output)


@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba, to install the current ansible-core from conda-forge")
class CurrentAnsible(Scenarios, MachinesTest):
    @staticmethod
    def find_ansible():
        with images.one_test_at_a_time() as folder:
            prefix = folder / "ansible-core"
            if not (prefix / "complete").exists():
                shutil.rmtree(prefix, ignore_errors=True)
                subprocess.run(["micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge", "ansible-core"],
                               check=True)
                (prefix / "complete").touch()
        return prefix / "bin"

    @classmethod
    def install_collection(cls, target):
        cls.install_from_git(target)


if __name__ == "__main__":
    unittest.main()
