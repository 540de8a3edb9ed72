"""A service lists the machines and raises problems, on a worker and behind a hub."""

import os
import shutil
import signal
import unittest
import uuid

from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.receivers import receiver_on
from testbed.network.watcher_kit import SOURCE, ask, deploy, wait_running
from testbed.wire import until

SECRET, SETTINGS = "zq7-secret-word", 'vars = { word = "WORD" }\n'


class ServiceProblems(HubCase):
    @classmethod
    def setUpClass(cls):
        probes = {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
        cls.net = cls.enterClassContext(hub_cluster(hubs=(), edges=("edge",), workers=("web",), spare=("off",), env=probes))
        cls.ctl, cls.web, cls.edge = cls.net.ctl, cls.net["web"], cls.net.dial("edge")
        status, printed = cls.ctl.tool(None, "var", "set", "WORD", "--node", "*", "--for", "watcher", text=SECRET)
        assert status == 0, printed

    def deploy(self, *options, version=1):
        deploy(self.ctl, *options, settings=SETTINGS, version=version)

    def tearDown(self):
        self.ctl.ran("deploy", "rm", "watcher", "--yes")
        until(lambda: not self.listed(), self.listed, 60)

    def receiver(self):
        self.addCleanup(self.ctl.run, "notify", "rm", "ops")
        return receiver_on(self, [self.ctl], 9001, "ops", "--after", "1s")

    def listed(self):
        def complete():
            rows = self.ctl.ran_json("status")["problems"]
            return not any(row["code"] in ("node_silent", "node_missing") for row in rows) and [rows]
        return sorted(row["problem"] for row in until(complete, self.ctl.text, 90)[0] if row["kind"] == "raised")

    def catch_up(self, receiver, machine):
        """Until the receiver has everything that has happened so far."""
        ask(machine, "raise_problem", name=(name := uuid.uuid4().hex), text="a marker")
        receiver.wait("problem", subject=name)
        ask(machine, "clear_problem", name=name)

    def test_all_machines_are_listed_or_none(self):
        self.deploy("--node", "ctl,web,edge")
        self.web.stop()
        (off := self.net["off"]).joins(self.ctl)
        self.ctl.wait_nodes("ctl", "edge", "off")
        self.ctl.run("label", "off", "team=shop")
        off.stop(signal.SIGKILL)
        self.ctl.stop()
        until(lambda: ask(self.edge, "nodes")[0]["status"] != "alive", self.edge.text, 60)
        self.edge.stop()

        self.web.start("worker", ready=False)  # it has never heard of `off`
        wait_running(self.web)
        self.assertEqual(ask(self.web, "nodes")["error"], "unavailable")

        self.ctl.start("coordinator")
        self.edge.start("worker")
        self.ctl.wait_nodes("ctl", "edge", "web")
        expected = [("ctl", "coordinator", "alive", {}), ("edge", "worker", "alive", {}),
                    ("off", "worker", "dead", {"team": "shop"}), ("web", "worker", "alive", {})]
        for machine in self.edge, self.web, self.ctl:
            first = until(lambda: isinstance(rows := ask(machine, "nodes"), list) and rows, machine.text, 60)
            self.assertEqual([row["id"] for row in first], [row[0] for row in expected])
            self.assertEqual(first[2]["address"], off.address)
            until(lambda: [(row["id"], row["role"], row["status"], row["labels"]) for row in ask(machine, "nodes")] == expected,
                  lambda: ask(machine, "nodes"), 60)
        self.ctl.run("forget", "off")
        until(lambda: len(ask(self.edge, "nodes")) == 3, lambda: ask(self.edge, "nodes"), 90)

    def test_a_problem_outlasts_every_restart_until_it_is_cleared(self):
        self.deploy("--node", "web")
        ops = self.receiver()
        for name in "10.0.0.1", "10.0.0.2":
            self.assertIsNone(ask(self.web, "raise_problem", name=name, text="down"))
        ops.wait("problem", "watcher on web: 10.0.0.1: down", code="service_raised", service="watcher", nodes=["web"])
        ask(self.web, "raise_problem", name="10.0.0.1", text="still down")
        ops.wait("problem", subject="10.0.0.2")
        self.assertEqual([ask(self.web, "clear_problem", name="10.0.0.2") for _ in range(2)], [True, False])

        def restart_node(how):
            self.web.stop(how)
            self.web.start("worker")
        for restart in (lambda: restart_node(signal.SIGKILL), lambda: restart_node(signal.SIGTERM),
                        lambda: self.deploy("--node", "web", version=2), lambda: os.kill(pid, signal.SIGKILL),
                        lambda: self.web.run("service", "restart", "watcher")):
            pid = ask(self.web, "pid")
            restart()
            wait_running(self.web, other_than=pid)
            self.assertEqual(self.listed(), ["watcher on web: 10.0.0.1: still down"])
        ops.wait("resolved", subject="10.0.0.2")
        self.catch_up(ops, self.web)
        self.assertEqual([len(ops.events(event, subject="10.0.0.1")) for event in ("problem", "resolved")], [1, 0])

        for action in "disable", "enable":
            self.web.run("service", action, "watcher")
        self.assertEqual(self.listed(), [])
        ops.wait("resolved", subject="10.0.0.1")

    def test_a_damaged_file_resolves_nothing_until_it_is_removed(self):
        self.deploy("--node", "web")
        ops = self.receiver()
        for name in "lasting", "over":
            ask(self.web, "raise_problem", name=name, text="down")
        ops.wait("problem", subject="over")
        [hint] = until(lambda: {row["hint"] for row in self.ctl.ran_json("status")["problems"] if row["kind"] == "raised"},
                       self.ctl.text)
        self.assertIn("lasting: down", self.ctl.run(*hint.split()[1:]))
        self.web.stop()
        (file := self.web.state / "nodes/8001/raised-problems.json").write_text('{"problems": [')
        self.web.start("worker")
        wait_running(self.web)
        ops.wait("problem", "is unreadable", code="raised_problems_not_saved")
        self.catch_up(ops, self.web)
        ask(self.web, "raise_problem", name="lasting", text="down")
        self.assertEqual(ops.events("resolved", code="service_raised"), [])
        file.unlink()
        ops.wait("resolved", subject="over")
        until(lambda: file.exists() and "lasting" in file.read_text(), self.web.text)
        self.assertEqual((self.listed(), ops.events("resolved", subject="lasting")), (["watcher on web: lasting: down"], []))

    def test_a_problem_can_be_muted_and_a_move_does_not_resolve_it(self):
        self.deploy("--node", "web,edge")
        ops = self.receiver()
        self.ctl.run("notify", "mute", "--node", "edge", "--for", "1h")
        for machine in self.edge, self.web:
            ask(machine, "raise_problem", name="nginx", text="down")
        ops.wait("problem", subject="nginx", nodes=["web"])
        self.assertEqual(len(ops.events("problem", subject="nginx")), 1)
        self.ctl.run("notify", "unmute", "--node", "edge")
        ops.wait("problem", subject="nginx", nodes=["edge"])

        self.deploy("--node", "edge", "--accept", "removal")
        until(lambda: self.listed() == ["watcher on edge: nginx: down"], self.listed, 60)
        self.catch_up(ops, self.edge)
        self.assertEqual(ops.events("resolved", subject="nginx"), [])
        ask(self.edge, "clear_problem", name="nginx")
        ops.wait("resolved", subject="nginx", nodes=["edge"], withdrawn=None)
        ops.wait("resolved", "no longer checked", subject="nginx", nodes=["web"], withdrawn=True)

    def test_problems_are_bounded_masked_and_saved_when_the_disk_allows(self):
        self.deploy("--node", "web")
        for bad in ({"name": ""}, {"name": "a b"}, {"name": "n" * 129}, {"name": 1}, {"text": ""}, {"text": "я" * 251},
                    {"text": None}, {"level": 1}):
            self.assertEqual(ask(self.web, "raise_problem", **{"name": "n", "text": "t"} | bad)["error"], "invalid_params", bad)
        for method in "nodes", "clear_problem":
            self.assertEqual(ask(self.web, method, name="a b")["error"], "invalid_params")

        file = self.web.state / "nodes/8001/raised-problems.json"
        file.unlink(missing_ok=True)
        file.mkdir()
        self.assertIsNone(ask(self.web, "raise_problem", name=f"db/{SECRET}", text=f"{SECRET}\n<b>{{0}}\x1b[2J"))
        self.assertRegex("\n".join(self.listed()), r"(?s)cannot be saved.*watcher on web: db/\*\*\*: \*\*\* <b>\{0\}\\")
        self.assertNotIn("\x1b", self.ctl.ran("status").stdout)
        file.rmdir()
        until(lambda: len(self.listed()) == 1, self.listed, 60)
        self.assertNotIn(SECRET, file.read_text())

        for number in (*range(49), 0):
            self.assertIsNone(ask(self.web, "raise_problem", name=f"{number:0128}", text="я" * 250))
        self.assertEqual(ask(self.web, "raise_problem", name="more", text="t")["error"], "conflict")
        self.assertEqual(sum(text.endswith("я" * 250) for text in self.listed()), 49)
        self.assertIs(ask(self.web, "clear_problem", name=f"db/{SECRET}"), True)
        self.assertIsNone(ask(self.web, "raise_problem", name="more", text="t"))

    def test_the_problems_of_a_folder_that_was_removed_while_the_node_was_off_end(self):
        self.web.serve("by_hand", {"main.py": SOURCE + '    SERVICE_NAME = "watcher"\n'})
        wait_running(self.web)
        ask(self.web, "raise_problem", name="nginx", text="down")
        self.assertEqual(self.listed(), ["watcher on web: nginx: down"])
        self.web.stop()
        shutil.rmtree(self.web.home / "services/by_hand")
        self.web.start("worker")
        until(lambda: not self.listed(), self.listed, 60)


if __name__ == "__main__":
    unittest.main()
