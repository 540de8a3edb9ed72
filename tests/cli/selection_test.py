"""Selectors, and machines that are off: which nodes `unit`, `broadcast`, `logs` and the lists really reach."""

import os
import pathlib
import socket
import unittest
import urllib.parse

from screen import Screen
from session import StubNode, run
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until

PROGRAMS = pathlib.Path(__file__).parents[1] / "guide/programs"


class Machines(unittest.TestCase):
    """The coordinator `ctl` and workers, each with a systemctl that records its actions."""

    names = ()

    @classmethod
    def setUpClass(cls):
        cls.folders = Folders()
        cls.addClassCleanup(cls.folders.close)
        cls.actions = cls.folders.path / "actions"
        cls.ctl = cls.add("coordinator", "ctl")
        options = "--coord", f"{LOOP}:{cls.ctl.port}", "--tag", "zone=a"
        cls.workers = {name: cls.add("worker", name, *options) for name in cls.names}
        until(lambda: len(cls.ctl.get("/methods/system/ping").json["nodes"]) == len(cls.names) + 1, "all can be called", 60)

    @classmethod
    def add(cls, role, name, *args):
        program = cls.folders.path / name / "systemctl"
        program.parent.mkdir()
        program.write_text(f'#!/bin/sh\n[ "$3" != stop ] || echo {name} >>{cls.actions}\necho ActiveState=inactive\n')
        program.chmod(0o755)
        env = {"PATH": f"{program.parent}:{PROGRAMS}:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "*"}
        node = Node(role, folders=cls.folders, args=[*args, "--node-id", name], env=env)
        cls.addClassCleanup(node.close)
        return node

    def setUp(self):
        self.env = {"P2P_COORD": f"{LOOP}:{self.ctl.port}"}
        self.actions.write_text("")

    def cli(self, *words):
        return run(self.folders, *words, env=self.env)

    def stop(self, *options):
        self.actions.write_text("")
        return self.cli("unit", "stop", "nginx", *options)

    def stopped(self):
        return sorted(self.actions.read_text().split())


class Selectors(Machines):
    names = ("web-1", "web-2", "web-10")

    def test_every_command_and_the_api_read_a_selector_in_the_same_way(self):
        for selector, meant in {
            "web-[1-10]": ["web-1", "web-10", "web-2"],
            "web-[1,10]": ["web-1", "web-10"],
            "web-[12]": ["web-1", "web-2"],
            "WEB-2,ctl": ["ctl", "web-2"],
            "\ufeffweb-2\r, ctl \r\nweb-1\r": ["ctl", "web-1", "web-2"],
            "web-*,!web-[2:10]": ["web-1"],
            "web-*,!WEB-1,!web-2.example.com": ["web-10"],
        }.items():
            if "example" in selector and "." in socket.gethostname():
                continue  # these nodes are known to be in another domain
            with self.subTest(selector):
                self.assertEqual((self.stop("--node", selector).code, self.stopped()), (0, meant))
                self.assertEqual(sorted(self.cli("broadcast", "system.ping", "--node", selector, "-o", "name").lines), meant)
                self.assertEqual(sorted(self.cli("nodes", "--node", selector, "-o", "name").lines), meant)
                rows = self.cli("logs", "--node", selector, "-o", "json").json["nodes"]
                self.assertEqual(sorted(row["node_id"] for row in rows), meant)
                rows = self.ctl.get("/cluster/nodes?node=" + urllib.parse.quote(selector)).json["nodes"]
                self.assertEqual(sorted(row["node_id"] for row in rows), meant)

    def test_a_file_lists_nodes_to_select_or_to_exclude(self):
        hosts = self.folders.path / "hosts.txt"
        hosts.write_bytes("\ufeffweb-1 \r\n\r\n# ctl, web-10\r\n\tweb-2 # ctl\r\n".encode())
        self.assertEqual((self.stop("--node", f"@{hosts}").code, self.stopped()), (0, ["web-1", "web-2"]))
        self.assertEqual((self.stop("--node", f"web-*,!@{hosts}").code, self.stopped()), (0, ["web-10"]))

    def test_an_empty_or_unreadable_list_selects_nothing(self):
        hosts = self.folders.path / "empty.txt"
        for content in b"", b"# web-1\r\n \r\n", b"! web-1", "web-1".encode("utf-16"):
            hosts.write_bytes(content)
            for mark in "@", "!@":
                self.assertEqual((self.stop("--yes", "--node", f"{mark}{hosts}").code, self.stopped()), (2, []), content)
        for text in "", "\ufeff\r, ", ",!web-1", "!", "@missing":
            self.assertEqual((self.stop("--yes", "--node", text).code, self.stopped()), (2, []), text)
            self.assertFalse(self.ctl.get("/cluster/nodes?node=" + urllib.parse.quote(text)).json.get("nodes"), text)

    def test_an_empty_selector_is_refused_by_every_command(self):
        for option in "--node", "--label", "--tag", "--where", "--service", "--role", "--status":
            self.assertEqual((self.stop("--yes", option, "").code, self.stopped()), (2, []), option)
            for words in ("nodes",), ("broadcast", "system.ping"), ("service", "reload", "system"):
                self.assertEqual(self.cli(*words, option, "").code, 2, (words, option))
        self.assertEqual(self.cli("call", "system.ping", "--target", "").code, 2)

    def test_an_ambiguous_range_is_refused(self):
        done = self.stop("--node", "!web-[1-25]")
        self.assertEqual((done.code, self.stopped()), (2, []), done)
        self.assertIn("write [1:25]", done.err)
        self.assertEqual(self.ctl.get("/cluster/nodes?node=web-%5B1-25%5D").status, 400)

    def test_what_matches_nothing_is_named_even_with_quiet(self):
        done = self.stop("-q", "--node", "web-[1:3],db-*")
        self.assertEqual((done.code, self.stopped()), (0, ["web-1", "web-2"]), done)
        self.assertEqual(done.err.splitlines(), [
            "note: --node 'web-[1:3]': no node matches web-3", "note: --node 'db-*' matches no node"])

    def test_an_exclusion_that_excludes_nothing_is_refused(self):
        mark = self.folders.path / "mark"
        for selector in ("--node", "web-*,!wbe-2"), ("--tag", "!zone=b"), ("--label", "!env=prod"):
            self.assertEqual((self.stop("--yes", *selector).code, self.stopped()), (2, []), selector)
            for words in (("run", "--yes", *selector, "--", "touch", str(mark)), ("broadcast", "system.ping", *selector),
                          ("cp", "--yes", *selector, __file__, f":{mark}"), ("service", "reload", "system", *selector),
                          ("nodes", *selector), ("logs", *selector), ("reboot", "--dry-run", *selector)):
                done = self.cli(*words)
                self.assertEqual((done.code, mark.exists()), (2, False), done)
                self.assertIn("would exclude nothing", done.err)
        self.assertIn("did you mean '!web-2'?", self.stop("--node", "!wbe-2").err)

    def test_an_older_node_is_not_sent_an_exclusion_that_excludes_nothing(self):
        rows = [{"node_id": "ctl", "self": True, "status": "alive", "metadata": {"protocol_level": 17}}]
        with StubNode(lambda *_: (200, {"nodes": rows})) as older:
            self.assertEqual(self.cli("broadcast", "system.ping", "--node", "!clt", "--coord", older.at).code, 2)
            self.assertEqual([path for verb, path, _ in older.seen if verb == "POST" and path != "/auth/token"], [])

    def test_a_dry_run_prints_the_batches_and_changes_nothing(self):
        done = self.stop("--dry-run", "--batch", "75%")
        self.assertEqual((done.code, done.lines[:2]), (0, ["batch 1  ctl, web-1, web-10", "batch 2  web-2"]), done)
        self.assertEqual(self.stopped(), [])
        done = self.stop("--dry-run", "--role", "worker", "--batch", "2", "-o", "json")
        self.assertEqual((done.json["batches"], self.stopped()), ([["web-1", "web-10"], ["web-2"]], []))


class MachinesThatAreOff(Machines):
    names = ("a-dead", "b-left", "web-1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.workers["b-left"].stop()
        cls.workers["a-dead"].signal(9)
        until(lambda: len(cls.ctl.get("/cluster/nodes?status=dead&status=left").json["nodes"]) == 2, "two are off", 60)

    def test_they_are_named_and_do_not_stop_the_batches(self):
        for selectors, live in ((), ["ctl", "web-1"]), (("--role", "worker"), ["web-1"]):
            done = self.stop("--yes", "--batch", "1", *selectors)
            self.assertEqual((done.code, self.stopped()), (7, live), done)
            self.assertRegex(done.out, r"a-dead +dead .* is off \(dead\); last seen")
            self.assertRegex(done.out, r"b-left +dead .* is off \(left\); last seen")

    def test_commands_that_only_look_account_for_them_too(self):
        for words in ("unit", "status", "nginx"), ("unit", "ls"), ("audit", "verify"):
            done = self.cli(*words)
            self.assertEqual(done.code, 7, done)
            self.assertIn("b-left", done.out + done.err)

    def test_status_takes_off_and_lists(self):
        for status in "off", "dead, left":
            self.assertEqual(sorted(self.cli("nodes", "--status", status, "-o", "name").lines), ["a-dead", "b-left"])
        self.assertEqual(self.cli("nodes", "--status", ",").code, 2)

    def test_status_alive_opts_out(self):
        self.assertEqual((self.stop("--status", "alive").code, self.stopped()), (0, ["ctl", "web-1"]))

    def test_a_dry_run_lists_them_apart(self):
        done = self.stop("--dry-run", "--batch", "50%")
        self.assertEqual(done.lines[:3], ["batch 1  ctl", "batch 2  web-1", "off      a-dead, b-left"])

    def test_a_broadcast_that_leaves_one_out_is_not_complete(self):
        done = self.cli("broadcast", "system.ping", "-q", "--node", "!a-dead")
        self.assertEqual((done.code, done.err), (7, "not included: b-left: left the cluster\n"), done)
        for options, code in ((("--node", "!b-left"), 7), (("--node", "b-*"), 7), (("--status", "alive"), 0),
                              (("--first", "1"), 0), (("--min-ok", "1"), 0), (("--node", "*", "--quorum", "2"), 0)):
            self.assertEqual(self.cli("broadcast", "system.ping", *options).code, code, options)
        for select, is_complete in ({"nodes": "!a-dead"}, False), ({"status": "alive"}, True):
            answer = self.ctl.post("/admin/broadcast", {"method": "system/ping", "select": select})
            self.assertIs(answer.json["complete"], is_complete, answer)

    def test_a_confirmed_broadcast_does_not_forget_one_that_has_left(self):
        screen = Screen(self.folders, "broadcast", "system.execute_command", "command=true", "--node", "!a-dead", env=self.env)
        self.addCleanup(screen.close)
        screen.wait_for(r"Continue\?")
        screen.type("y\n")
        self.assertEqual(screen.end(), 7, screen.text)


if __name__ == "__main__":
    main()
