"""unit: units of systemd on the nodes, with a stand-in for systemctl."""

import os
import pathlib

from fleet import Fleet
from session import CliCase, StubNode, start
from testbed.local.node import Node, main

PROGRAMS = pathlib.Path(__file__).parents[1] / "guide/programs"


class Units(CliCase):
    options = {
        "env": {
            "PATH": f"{PROGRAMS}:{os.environ['PATH']}",
            "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service,web-*.service",
        }
    }

    def test_a_restart_ends_when_the_unit_runs(self):
        done = self.works("unit", "restart", "nginx", "--batch", "1")
        self.assertRegex(done.lines[0], rf"^{self.node.id}  ok .* active \(running\)$")
        self.assertEqual(done.lines[-1], "1 of 1 ok")

    def test_a_unit_that_fails_shows_why_and_its_log(self):
        for action in "restart", "status":
            done = self.cli("unit", action, "web-shop")
            self.assertEqual(done.code, 7, done)
            self.assertIn("web-shop.service has failed: its process exited with status 1", done.lines[0])
            self.assertEqual(done.lines[-2], f"{self.node.id}:")
            self.assertIn("shop.conf:3", done.lines[-1])

    def test_a_unit_that_is_not_allowed_names_the_line_that_allows_it(self):
        done = self.cli("unit", "stop", "ssh")
        self.assertEqual(done.code, 7, done)
        self.assertIn('services_allow = ["nginx.service", "web-*.service", "ssh.service"]', done.out)
        self.assertIn(f"hint:  {self.node.id}: p2p_admin config set system.services_allow="
                      f"'nginx.service,web-*.service,ssh.service' --node {self.node.id}", done.err)

    def test_units_are_listed_with_their_nodes(self):
        done = self.works("unit", "ls")
        self.assertRegex(done.lines[1], rf"^nginx.service +active \(running\) +{self.node.id} +A high performance")
        self.assertEqual(done.lines[-1], "2 units on 1 node")
        self.assertEqual(self.works("unit", "ls", "-o", "name").lines, ["nginx.service", "web-shop.service"])

    def test_a_list_that_a_node_has_cut_says_so(self):
        units = [{"name": "a.service", "active": "active", "sub": "running"}]
        rows = [{"node_id": "web-1", "success": True, "outcome": "ok", "result": {"services": units, "total": 1200}}]
        with StubNode(lambda *_: (200, {"nodes": [], "results": rows})) as node:
            self.assertIn("web-1: only 1 of 1200 units", self.works("unit", "ls", "-q", "--coord", node.at).err)

    def test_a_pause_may_be_zero_and_a_time_limit_may_not(self):
        self.works("unit", "reload", "nginx", "--batch-wait", "0s", "--timeout", "1m30s")
        self.assertIn("too short", self.cli("unit", "reload", "nginx", "--timeout", "0s").err)

    def test_a_selector_that_matches_no_node_ends_with_8(self):
        self.assertEqual(self.cli("unit", "restart", "nginx", "--role", "worker").code, 8)


class Batches(Fleet):
    """The first worker by name has a systemd on which every unit fails."""

    @classmethod
    def add(cls, role, args=()):
        path = f"{PROGRAMS}:{os.environ['PATH']}"
        name = ["--node-id", f"{role}-{'b' if 'zone=b' in args else 'a'}"]
        if "zone=a" in args:
            broken = cls.folders.path / "broken"
            broken.mkdir()
            program = broken / "systemctl"
            program.write_text(f'#!/bin/sh\nexec {PROGRAMS}/systemctl "$1" "$2" "$3" -- broken.service\n')
            program.chmod(0o755)
            path = f"{broken}:{path}"
        env = {"PATH": path, "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service"}
        node = Node(role, folders=cls.folders, args=[*args, *name], env=env)
        cls.addClassCleanup(node.close)
        return node

    def test_a_batch_ends_at_the_first_failure(self):
        done = self.cli("unit", "restart", "nginx", "--role", "worker", "--batch", "1")
        self.assertEqual(done.code, 7, done)
        self.assertRegex(done.lines[0], "^worker-a  failed .* has failed")
        self.assertRegex(done.lines[1], "^worker-b  cancelled")
        done = self.cli("unit", "restart", "nginx", "--role", "worker", "--batch", "1", "--max-failures", "1")
        self.assertRegex(done.lines[1], "^worker-b  ok .* active")

    def test_a_closed_pipe_hides_no_failure(self):
        with start(self.folders, "unit", "restart", "nginx", "-y", "--batch", "1", env=self.environment()) as process:
            process.stdout.close()
            self.assertEqual(process.wait(60), 7)

    def test_without_selectors_it_asks_before_it_acts_on_several_nodes(self):
        done = self.cli("unit", "restart", "nginx")
        self.assertEqual((done.code, done.out), (2, ""), done)
        self.assertIn("add --yes", done.err)


if __name__ == "__main__":
    main()
