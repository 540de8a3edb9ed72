"""Follows docs/guide/application.md with the page's own commands, and checks its claims on the machines.

pebble stands in for the certificate authority.
"""

import json
import re
import shlex
import subprocess
import unittest

from testbed.local.requester import Requester
from testbed.network.examples_kit import MARK, ODD_PASSWORD
from testbed.systemd import images
from testbed.systemd.application_guide import (AUTHORITY, DATABASE, DOMAIN, FOLDERS, PAGE, SECTIONS, enter_step, start_pebble,
                                               steps_of)
from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import EXAMPLES, blocks, enter, steps

DUMP = "/var/lib/p2p_admin-services/notes_worker@8001/latest.dump"
INSTALLED = "/etc/p2p_admin/services/notes_db"


class NewNotes(Requester):
    """Adds notes without a pause. It runs inside a machine, which knows the domain and the certificate authority."""

    def __init__(self, machine):
        super().__init__(f"https://{DOMAIN}/notes")
        self.machine = machine
        machine.put("/root/requester.py", (images.ROOT / "tests/testbed/local/requester.py").read_text())

    def results(self):
        command = f"SSL_CERT_FILE={AUTHORITY} exec python3 /root/requester.py {self.url}"
        with self.machine.start(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
            for line in process.stdout:
                yield json.loads(line)
                if self._ended.is_set():
                    return   # it ends when it cannot print


class Guide(MachinesTest):
    image = staticmethod(images.application_base)

    def setUp(self):
        self.ctl, *workers = self.machines().add("ctl", "db-1", "db-2", "web-1", "web-2")
        self.hosts = {"": self.ctl} | {worker.name: worker for worker in workers}
        self.ctl.run("p2p_admin setup coordinator")
        token = self.ctl.run("p2p_admin token join -q --uses 4").out
        for worker in workers:
            worker.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token-file -", token)
        self.ctl.run("tar -xC /root --no-same-owner", subprocess.check_output(["tar", "-cC", EXAMPLES, *FOLDERS, "shop_redis"]))
        self.hosts["web-1"].put("/root/ports.conf", (EXAMPLES / "notes_proxy/ports.conf").read_text())
        self.hosts["db-2"].run("systemd-sysusers --inline 'u other'")   # takes the uid that the database has on db-1
        self.authority = start_pebble(self.ctl, self.hosts["web-1"])

    def follow(self, *titles):
        for title in titles:
            for host, command, shown in steps_of(title):
                enter_step(self.hosts[host], re.sub(r"ACME_CA=\S+", f"ACME_CA={self.authority}", command), shown)

    def try_a_wrong_authority(self):
        """Caddy then listens without a certificate."""
        wrong = f"p2p_admin var set ACME_CA={self.authority}/wrong --node web-1 --for notes_proxy"
        self.ctl.run(wrong, code=7, seconds=300)
        wait_for("the earlier certificate", lambda: self.ctl.succeeds(f"curl -fsS https://{DOMAIN}/health"))

    def change_each_variable(self):
        """The page has changed DB_PASSWORD already. Clients that alone get a wrong password must notice it."""
        for name, machines in (("DB_PASSWORD", "app=notes"), ("REDIS_PASSWORD", "tier=web")):
            self.ctl.run(f"p2p_admin var set {name} --label {machines} --force --healthy-for 0s || [ $? = 7 ]", ODD_PASSWORD,
                         seconds=300)
            wait_for("a clean status", lambda: self.ctl.succeeds("p2p_admin status --check"), 120)
        wait_for("the application", lambda: self.ctl.succeeds(f"curl -fsS https://{DOMAIN}/health"))
        self.ctl.run("p2p_admin var set DB_PASSWORD --node web-1 --for notes --healthy-for 0s", "not-the-password", code=7,
                     seconds=300)
        for machine in self.hosts.values():
            self.assertNotIn(MARK, machine.run("ps -eww -o args; journalctl").out)

        self.ctl.run(f"echo {self.hosts['web-1'].address} other.example.com >>/etc/hosts")
        for domain in ("other.example.com", DOMAIN):
            self.ctl.run(f"p2p_admin var set DOMAIN={domain} --label tier=web --healthy-for 0s", seconds=300)
            wait_for(domain, lambda: self.ctl.succeeds(f"curl -fsS https://{domain}/notes/1"))

    def query(self, sql):
        command = shlex.quote(f"psql -Atc {shlex.quote(sql)} notes")
        return self.ctl.run(f"p2p_admin run --in notes_worker --raw -- {command}").out.split()

    def schedule(self, every_minute):
        for _, command, _ in steps_of("Run its commands"):
            if "--cron" in command:
                enter(self.ctl, re.sub("--cron '.*?'", "--cron '* * * * *'", command) if every_minute else command, "")

    def web_servers(self):
        return [self.hosts[name].run("pgrep gunicorn").out for name in ("web-1", "web-2")]

    def check_nightly_tasks(self):
        wait_for("the old note to be deleted", lambda: not self.query("SELECT id FROM notes_note WHERE text = 'old'"), 150)
        wait_for("a dump", lambda: "buy more milk" in self.hosts["web-2"].run(f"pg_restore -f - {DUMP}").out, 150)

    def change_the_schema(self):
        good, bad = (steps(block) for block in blocks("text", SECTIONS["Change the schema"]))
        with NewNotes(self.ctl) as requests:
            for _, command, shown in good:
                enter(self.ctl, command, shown)
            before = self.web_servers()
            for _, command, shown in bad:
                enter(self.ctl, command, shown)
            self.assertEqual(self.web_servers(), before)
        print(len(requests.responses), "requests succeeded")
        self.assertEqual(requests.failures, [])
        self.assertEqual(["title" in requests.responses[index] for index in (0, -1)], [False, True])
        self.assertEqual(self.query("SELECT name FROM django_migrations ORDER BY id"), ["0001_initial", "0002_title"])
        return set(map(str, requests.seen("id")))

    def lose_the_database(self):
        former, spare = self.hosts["db-1"], self.hosts["db-2"]
        last_start = f"stat -c %y {DATABASE}/postmaster.opts"
        uid, started = former.run(f"stat -c %u {DATABASE}").out, former.run(last_start).out
        former.run(f"test -e {INSTALLED}")
        former.power_off()
        self.follow("Lose the database's machine")
        self.assertNotEqual(spare.run(f"stat -c %u {DATABASE}").out, uid)
        former.boot()
        wait_for("db-1 to remove the service", lambda: former.succeeds(f"test ! -e {INSTALLED}"))
        self.assertEqual([machine.succeeds("pgrep postgres") for machine in (former, spare)], [False, True])
        self.assertEqual(former.run(last_start).out, started)

    def test_the_application_keeps_its_notes_through_migrations_and_the_loss_of_a_machine(self):
        files = "notes_db/service.toml", "notes/service.toml", "notes/worker.toml"
        self.assertEqual(blocks("toml", PAGE), [(EXAMPLES / name).read_text() for name in files])
        self.assertIn((EXAMPLES / "notes_proxy/Caddyfile").read_text(), blocks("text", PAGE))
        self.assertEqual(list(SECTIONS)[-3:], ["Change the schema", "Back up the database", "Lose the database's machine"])
        self.follow(*list(SECTIONS)[:-3])
        self.try_a_wrong_authority()
        self.change_each_variable()
        accounts = self.hosts["web-2"].run("ps -eo user:30,args | awk '/gunicor[n]|celer[y]/ { print $1 }' | sort -u").out
        self.assertRegex(accounts, r"\Ap2ps-\w+\np2ps-\w+\n\Z")

        self.query("INSERT INTO notes_note (text, created, words) VALUES ('old', '2000-01-01', 1)")
        self.schedule(every_minute=True)
        added = self.change_the_schema()
        self.check_nightly_tasks()
        self.schedule(every_minute=False)
        wait_for("the worker", lambda: not self.query("SELECT id FROM notes_note WHERE words IS NULL"))

        self.follow("Back up the database")
        self.lose_the_database()
        self.assertLessEqual(added, set(self.query("SELECT id FROM notes_note")))
        note = json.loads(self.ctl.run(f"curl -fsS https://{DOMAIN}/notes -d 'text=still works'").out)
        wait_for("the worker", lambda: self.query(f"SELECT words FROM notes_note WHERE id = {note['id']}") == ["2"])


if __name__ == "__main__":
    unittest.main()
