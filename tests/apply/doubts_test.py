"""`apply` reports no match while the coordinator's tables equal the file, but may not be in force."""

import contextlib
import json
import subprocess
import unittest

from testbed.network.apply_kit import FILE, REMAINS, ApplyCase, file_bytes
from testbed.wire import until

PROGRAM = '[program]\nrun = ["sleep", "3600"]\n'
SERVER = '[program]\nrun = ["sh", "-c", "exec python3 -m http.server $PORT"]\nport = "auto"\n'


@contextlib.contextmanager
def read_only(*folders):
    modes = {folder: folder.stat().st_mode for folder in folders}
    try:
        for folder, mode in modes.items():
            folder.chmod(mode & ~0o222)
        yield
    finally:
        for folder, mode in modes.items():
            folder.chmod(mode)


class DoubtCase(ApplyCase):
    def compared(self, text, *options):
        ran = self.ran_apply(text, "--check", "-o", "json", *options)
        return json.loads(ran.stdout or "{}") | {"status": ran.returncode}

    def wait_for_doubt(self, text, words, *options):
        def is_reported():
            plan = self.compared(text, *options)
            return words in json.dumps(plan.get("remaining")) and plan["status"] != 0 and not plan["matches"]
        until(is_reported, lambda: self.compared(text, *options), 30)

    def wait_for_match(self, text, *options):
        until(lambda: self.compared(text, *options)["status"] == 0, lambda: self.compared(text, *options), 60)


class Workers(DoubtCase):
    NAMES = "hub", "web"

    def setUp(self):
        self.web = self.net["web"]

    def restart(self):
        self.web.stop()
        self.web.start("worker")
        self.hub.wait_nodes(*self.NAMES)

    def deploy(self, name, settings):
        self.write(f"{name}/service.toml", settings)
        text = f'deployments.{name} = {{ folder = "{name}", select = {{ nodes = ["web"] }}, healthy_for_ms = 0 }}'
        self.apply(text)
        return text

    def test_a_machine_that_still_knows_a_removed_user_is_named_by_every_run(self):
        self.hub.run("user", "add", "leaver")
        self.web.stop()
        self.addCleanup(self.restart)
        self.hub.wait_nodes("hub")
        for _ in range(2):
            self.assertIn("machine web", self.apply("[users]", "--prune", code=REMAINS))
        self.check("[runbooks]")

    def test_a_variable_that_a_machine_cannot_save_is_not_said_to_have_reached_its_services(self):
        self.user.run("var", "set", "UNSAVED=1", "--node", "web", "--for", "reader")
        self.deploy("reader", 'vars = { VALUE = "UNSAVED" }\n' + PROGRAM)
        with read_only(self.web.state, *self.web.state.glob("nodes/*")):
            ran = self.user.ran("var", "set", "UNSAVED=2", "--node", "web", "--force")
        self.user.run("deploy", "rm", "reader", "--yes")
        self.user.run("var", "rm", "UNSAVED", "--node", "web", "--force", "--yes")
        self.assertEqual(ran.returncode, 7, ran)
        self.assertIn("may still have the old value", ran.stdout + ran.stderr)

    def test_users_labels_and_variables_that_a_machine_cannot_save_do_not_match(self):
        variable = 'vars.A = [{ labels = ["env=prod"], value = "a", healthy_for_ms = 0 }]'
        label, user = 'labels.web.env = "prod"', 'users.eve.role = "viewer"'
        self.apply(variable)
        with read_only(self.web.state, *self.web.state.glob("nodes/*")):
            self.ran_apply(f"{label}\n{user}", "--yes")
            for text, words in (user, "from memory only"), (variable, "cannot be saved"), (label, "inventory cannot be saved"):
                with self.subTest(text):
                    self.wait_for_doubt(text, words)
        self.wait_for_match("\n".join((label, user, variable)))

    def test_a_copy_that_has_not_been_removed_is_awaited(self):
        self.deploy("stuck", PROGRAM)
        with read_only(self.web.home / "services"):
            self.hub.ran("deploy", "rm", "stuck", "--yes")
            self.write(FILE, file_bytes("[deployments]"))
            with subprocess.Popen(self.hub.words("apply", FILE, "--check", "--prune"), cwd=self.hub.home, env=self.hub.env,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as check:
                first_line = check.stdout.readline()
                check.kill()
        self.assertRegex(first_line, "waiting for the removal of stuck|stuck on web: it has not been removed")

    def test_a_copy_that_is_still_starting_does_not_match(self):
        gate = self.web.home / "gate"
        text = self.deploy("slow", SERVER.replace("exec", f"while [ -e {gate} ]; do sleep 0.1; done; exec"))
        gate.touch()
        self.web.stop()
        self.web.start("worker", ready=False)
        self.wait_for_doubt(text, "it is still")
        gate.unlink()
        self.wait_for_match(text)

    def test_a_program_that_proxies_cannot_find_does_not_match(self):
        text = self.deploy("shop", SERVER)
        folder = self.web.state.with_name(self.web.state.name + "-endpoints")
        folder.mkdir(exist_ok=True)
        with read_only(folder):
            self.hub.run("config", "set", "endpoints.write=true", "--node", "web")
            self.wait_for_doubt(text, "proxies on web")
        self.hub.run("config", "unset", "endpoints.write", "--node", "web")
        self.wait_for_match(text)


class Coordinators(DoubtCase):
    NAMES, SPARE = ("hub",), ("standby",)

    def test_a_coordinator_that_is_cut_off_may_have_other_tables(self):
        standby, text = self.net["standby"], 'runbooks.disk.job.command = "df"'
        standby.start("coordinator", "--coord", self.hub.at, "--join-token",
                      self.hub.run("token", "join", "--coordinator", "-q").strip())
        self.hub.wait_nodes("hub", "standby")
        self.apply(text)
        self.net.unplug("standby")
        for machine in self.hub, standby:
            machine.wait_nodes(machine.name)
        changed = text.replace("df", "du")
        self.ran_apply(changed, "--yes")
        for self.user, known, other in (standby, text, "hub"), (self.hub, changed, "standby"):
            with self.subTest(other):
                self.assertIn(f"machine {other}", self.printed(self.ran_apply(known, "--check"), REMAINS))
        self.hub.ran("coordinators", "rm", "standby", "--yes")
        self.wait_for_match(changed)


if __name__ == "__main__":
    unittest.main()
