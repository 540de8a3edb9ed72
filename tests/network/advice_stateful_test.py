"""`stateful = true` under the node's account: one process at a time, reported kills, and the advice of `status`."""

import shutil
import signal
import unittest
import warnings

import p2p_client as p2p
from advice_kit import AdviceCase
from testbed.network.machines import network_of
from testbed.wire import until

# Both hold a lock on their data for as long as they live, and record it if another process has that.
LOCKING = '''
import fcntl, os, time

def lock(folder):
    file = open(f"{folder}/starts", "a", buffering=1)
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        file.write("alone\\n")
    except BlockingIOError:
        file.write("shared\\n")
    return file
'''
PROGRAM = LOCKING + '''
import http.server, signal
held = lock(os.environ["DATA_DIR"])
signal.signal(signal.SIGTERM, lambda *_: (time.sleep(STOP), os._exit(0)))
assert VERSION > 0
http.server.HTTPServer((os.environ["HOST"], int(os.environ["PORT"])), http.server.SimpleHTTPRequestHandler).serve_forever()
'''
SERVICE = LOCKING + '''
import subprocess
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        self.held = lock(self.data_dir)

    async def cleanup(self):
        time.sleep(STOP)

    @service_method(public=True)
    async def version(self) -> int:
        return VERSION

    @service_method(public=True)
    async def detach(self) -> int:
        return subprocess.Popen(["sleep", "300"], start_new_session=True, pass_fds=[self.held.fileno()]).pid
'''


class Stateful(AdviceCase):
    def ship(self, name, version, *flags, source=SERVICE, stop=0.5, top="", code=0):
        folder = self.folder(name, version)
        (folder / "main.py").unlink()
        (folder / ("web.py" if source is PROGRAM else "main.py")).write_text(f"VERSION, STOP = {version}, {stop}\n{source}")
        program = '[program]\nrun = ["python3", "web.py"]\nport = "auto"\ncheck = "/"\nlinger = 0\n' if source is PROGRAM else ""
        (folder / "service.toml").write_text(f"stateful = true\n{top}\n{program}")
        ran = self.ctl.ran("deploy", folder, "--healthy-for", "0s", *flags)
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout + ran.stderr

    def install(self, name, *flags, **options):
        self.ship(name, 1, *flags, **options)
        self.addCleanup(self.ctl.run, "deploy", "rm", name)
        until(lambda: f"data_nodes: {self.web1.name}" in " ".join(self.data_nodes(name)), self.status)

    def data_nodes(self, name):
        self.ctl.run("deploy", "rm", name, "--dry-run")
        changes = self.ctl.ran_json("service", "move", name, "--node", "ctl", "--dry-run")["changes"]
        return [f"data_nodes: {node}" for row in changes if row["member"] == "data_nodes" for node in row["old"]]

    @staticmethod
    def data(name, machine):
        return machine.state / "nodes/8001/data" / name

    def starts(self, name):
        return (self.data(name, self.web1) / "starts").read_text().split()

    def lose_data(self, name):
        self.web1.stop()
        shutil.rmtree(self.data(name, self.web1))
        self.web1.start("worker")

    def test_data_split_ends_when_the_service_states_that_its_files_are_disposable(self):
        folder = self.folder("split", 1)
        (folder / "main.py").write_text(f"VERSION, STOP = 1, 0\n{SERVICE}")
        (folder / "service.toml").write_text("")
        self.ctl.run("deploy", folder, "--node", "ctl,web1", "--healthy-for", "0s")
        self.addCleanup(self.ctl.run, "deploy", "rm", "split", "--yes")
        advice = self.see("data_split", "split")
        (folder / "service.toml").write_text("stateful = false\n")
        self.follow(advice, "deploy", FOLDER=folder)
        self.assert_ended("split")

    def test_a_program_with_an_automatic_port_is_alone_in_every_kind_of_restart(self):
        self.ctl.run("var", "set", "MODE=1", "--plain", "--node", "ctl,web1", "--for", "auto", "--yes")
        options = {"source": PROGRAM, "top": 'vars = { MODE = "MODE" }'}
        self.install("auto", "--node", "web1", **options)
        self.ship("auto", 2, "--same-nodes", **options)
        self.ctl.run("deploy", "rollback", "auto")
        self.ship("auto", 3, "--canary", "--node", "web1", **options)
        self.ctl.run("service", "restart", "auto", "--node", "web1")
        self.ctl.run("var", "set", "MODE=2", "--plain", "--node", "ctl,web1", "--for", "auto", "--yes", "--healthy-for", "0s")
        self.assertEqual(self.starts("auto"), ["alone"] * 6)
        self.ship("auto", 0, "--same-nodes", code=7, **options)
        before = len(self.starts("auto"))
        self.web1.stop(signal.SIGKILL)
        self.web1.start("worker")
        until(lambda: len(self.starts("auto")) > before, self.web1.text)
        self.assertEqual(set(self.starts("auto")), {"alone"})

    def test_a_service_waits_for_a_process_that_has_survived_a_crash_of_its_node(self):
        self.install("orphan", "--node", "web1")
        self.ship("orphan", 2, "--same-nodes")
        pid = self.web1.json("call", "orphan.detach", "--target", "local")
        self.web1.stop(signal.SIGKILL)
        self.web1.start("worker", ready=False)
        try:
            until(lambda: f"previous start still run: sleep (pid {pid})" in self.web1.text(), self.web1.text, 60)
            self.assertEqual(self.starts("orphan"), ["alone"] * 2)
        finally:
            self.web1.tool("kill", pid)
        self.assert_answers("orphan", 2, self.web1)
        self.assertEqual(self.starts("orphan"), ["alone"] * 3)

    def test_stateful_copy_killed_is_also_reported_by_the_command_that_causes_the_stop(self):
        killed = "did not stop within 1s and was killed"
        self.ctl.run("var", "set", "PACE=1", "--plain", "--node", "ctl,web1", "--for", "slow", "--yes")
        options = {"source": PROGRAM, "stop": 60, "top": 'vars = { PACE = "PACE" }\ntimeouts.stop = "1s"'}
        self.install("slow", "--node", "web1", **options)
        self.assertIn(killed, self.ship("slow", 2, "--same-nodes", code=7, **options))
        for words in (("var", "set", "PACE=2", "--plain", "--node", "ctl,web1", "--for", "slow", "--yes", "--healthy-for", "0s"),
                      ("service", "restart", "slow", "--node", "web1"), ("service", "disable", "slow", "--node", "web1")):
            ran = self.ctl.ran(*words)
            self.assertEqual((ran.returncode, killed in ran.stdout + ran.stderr), (7, True), ran)
        self.assertNotIn(killed, self.ctl.run("service", "enable", "slow", "--node", "web1"))
        self.see("stateful_copy_killed", "slow", shows="")
        self.install("sleepy", "--node", "web1", stop=60, top='timeouts.stop = "1s"')
        self.assertIn(killed, self.ship("sleepy", 2, "--same-nodes", code=7, top='timeouts.stop = "1s"'))
        self.assertEqual(set(self.starts("slow") + self.starts("sleepy")), {"alone"})

    def test_stateful_data_missing_ends_when_the_loss_is_accepted(self):
        self.install("lost", "--node", "web1")
        self.assertIn("has files", self.ctl.run("service", "accept-loss", "lost", "--node", "web1", code=1))
        self.lose_data("lost")
        advice = self.see("stateful_data_missing", "lost", shows="")
        self.assertFalse((self.data("lost", self.web1) / "starts").exists())
        self.assertEqual({fix for row in self.listed("lost") for fix in row.fixes}, set(advice.fixes))
        self.follow(advice, "accept-loss")
        self.assert_fixed("lost", 1, self.web1)

    def test_stateful_data_missing_ends_when_a_backup_is_restored(self):
        self.install("saved", "--node", "web1")
        self.ctl.run("service", "backup", "saved", "saved.tar")
        self.lose_data("saved")
        self.follow(self.see("stateful_data_missing", "saved", shows=""), "restore", FILE="saved.tar")
        self.assert_fixed("saved", 1, self.web1)
        self.assertEqual(self.starts("saved"), ["alone"] * 2)

    def test_stateful_copy_away_ends_on_another_machine_with_or_without_a_backup(self):
        self.install("kept", "--node", "web1")
        self.install("given", "--copies", "1", "--node", "web1,web2")
        self.ctl.run("service", "backup", "kept", "kept.tar")
        self.assert_answers("kept", 1, self.web1)
        self.web1.stop(signal.SIGKILL)
        try:
            self.follow(self.see("stateful_copy_away", "kept", having="web1", shows=""), "restore", FILE="kept.tar", NODE="web2")
            self.follow(self.see("stateful_copy_away", "given", having="web1", shows=""), "move", NODE="web2")
            self.assert_fixed("kept", 1, self.web2)
            self.assert_fixed("given", 1, self.web2)
        finally:
            self.web1.start("worker")
        until(lambda: not any((self.web1.home / "services" / name).exists() for name in ("kept", "given")), self.web1.text)
        self.assertEqual((self.starts("kept"), self.starts("given")), (["alone"] * 2, ["alone"]))
        self.assertEqual((self.data("kept", self.web2) / "starts").read_text().split(), ["alone"] * 2)

    def test_a_move_is_refused_until_the_machine_has_the_variables_and_can_be_undone(self):
        self.ctl.run("var", "set", "KEY=1", "--plain", "--node", "ctl,web1", "--for", "keyed", "--yes")
        self.install("keyed", "--node", "web1", top='vars = { KEY = "KEY" }')
        move = "service", "move", "keyed", "--node"
        for flags in ["--dry-run"], []:
            self.assertIn("no value of the variable KEY", self.ctl.run(*move, "web2", *flags, code=1))
        self.assertIn("nothing was changed", self.ctl.run(*move, "web1"))
        self.assertEqual(self.starts("keyed"), ["alone"])
        self.ctl.run("var", "set", "KEY=1", "--plain", "--node", "web2", "--for", "keyed", "--yes")
        self.ctl.run(*move, "web2")
        advice = self.see("stateful_data_missing", "keyed", having="--node web1", shows="")
        self.assertNotIn("outdated", self.follow(advice, "move"))
        self.assert_fixed("keyed", 1, self.web1)

    def test_a_copy_that_was_disabled_for_its_move_starts_when_it_returns(self):
        self.install("back", "--node", "web1")
        for wait in True, False:
            self.ctl.run("service", "disable", "back", "--node", "web1")
            self.ctl.run("service", "backup", "back", "back.tar")
            self.ctl.run("service", "restore", "back", "back.tar", "--node", "web2")
            self.assertNotIn("service enable", self.status())
            if wait:
                until(lambda: not (self.web1.home / "services/back").exists(), self.web1.text)
                until(lambda: "back" not in (self.web1.state / "nodes/8001/disabled").read_text(), self.web1.text)
                until(lambda: self.ctl.ran("service", "move", "back", "--node", "web1", "--dry-run").returncode == 0, self.status)
            self.ctl.run("service", "move", "back", "--node", "web1")
            self.assert_fixed("back", 1, self.web1)
            until(lambda: not (self.web2.home / "services/back").exists(), self.web2.text)

    def test_an_administrator_starts_a_copy_whose_machine_has_booted_without_a_coordinator(self):
        plan = self.ship("night", 1, "--copies", "1", "--node", "web1,web2", "--dry-run", source=PROGRAM)
        self.assertIn("night is stateful, so its old version stops", plan)
        self.assertNotRegex(plan, "fixed port|empty DATA_DIR")
        self.install("night", "--node", "web1", source=PROGRAM)
        self.web1.stop()
        self.ctl.stop()
        try:
            self.web1.start("worker", ready=False)
            fix = "fix: p2p_admin service restart night --node web1"
            until(lambda: fix in self.web1.ran("status").stdout, lambda: self.web1.ran("status"), 18)
            self.assertIn("no writer has confirmed", self.web1.ran("status").stdout)
            self.assertEqual(self.starts("night"), ["alone"])
            self.web1.run(*fix.split()[2:])
            self.assertEqual(self.starts("night"), ["alone"] * 2)
        finally:
            self.ctl.start("coordinator")
        self.assert_ended("night")

    def test_the_plan_of_apply_knows_that_a_copy_cannot_leave_its_data(self):
        self.install("pinned", "--node", "web1")
        file = self.ctl.home / "pinned.toml"
        file.write_text('format = 1\n[deployments.pinned]\nfolder = "work/1/pinned"\nselect = { nodes = ["web2"] }\n')
        ran = self.ctl.ran("apply", file, "--dry-run")
        self.assertEqual(ran.returncode, 7, ran)
        self.assertIn("would stay behind", ran.stdout)

    def test_no_plan_takes_a_copy_away_from_its_data(self):
        self.ctl.run("label", "--node", "web1", "db=yes", "--yes")
        self.install("fixed", "--copies", "1", "--label", "db=yes")
        self.assertIn("its data on web1 would stay behind", self.ship("fixed", 2, "--node", "web2", code=1))
        self.ctl.run("label", "--node", "web2", "db=yes", "--yes")
        ran = self.ctl.ran("label", "--node", "web1", "db=no", "--yes")
        self.assertIn("fixed: stays with its data on web1", ran.stderr)
        self.ship("fixed", 2, "--label", "db=yes")
        self.assert_answers("fixed", 2, self.web1)
        self.assertFalse((self.web2.home / "services/fixed").exists())

    def test_lint_refuses_a_reload_that_would_overlap(self):
        self.ctl.run("lint", self.folder("linted", settings="stateful = true\n"))
        ran = self.ctl.ran("lint", self.folder("linted", settings='stateful = true\nreload = "overlap"\n'))
        self.assertNotEqual(ran.returncode, 0)
        self.assertIn("stateful: the node must start the service in a separate process", ran.stdout + ran.stderr)

    def test_the_python_client_moves_a_copy_and_accepts_the_loss(self):
        self.install("client", "--node", "web1")
        with network_of(self.ctl), p2p.Cluster(environ={"HOME": str(self.ctl.home)}) as client:
            with warnings.catch_warnings(record=True) as said:
                warnings.simplefilter("always")
                client.move_copy("client", "web2", source="web1")
                self.see("stateful_data_missing", "client", having="web2", shows="")
                client.accept_loss("client", "web2")
        self.assertIn("no data is copied from web1", str(said[0].message))
        self.assert_fixed("client", 1, self.web2)


if __name__ == "__main__":
    unittest.main()
