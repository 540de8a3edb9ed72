"""Services for several nodes: rollouts in steps, failures, nodes that are off, a coordinator that restarts. Each node has a
services folder of its own, as on machines of their own."""

import json
import os
import pty
import select
import subprocess
import time
import unittest

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.deployed_service import BROKEN, SOURCE
from testbed.local.node import PROGRAM, Node, environment
from testbed.local.programs import program_files
from testbed.wire import LOOP, expect_status, free_ports, until


class Deploy(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.nodes = [self.node("coordinator", "c1")]
        for name in ("w1", "w2"):
            self.nodes.append(self.node("worker", name, "--coord", f"{LOOP}:{self.nodes[0].port}"))
        self.wait_all_see(self.nodes)
        self.first = self.nodes[0]

    def node(self, role, name, *args, port=0, services=None):
        services = self.folders.path / f"services-{services or name}"
        services.mkdir(exist_ok=True)
        flags = ["--state-dir", self.folders.state, "--services-dir", services, "--node-id", name, *args]
        node = Node(role, folders=self.folders, flags=False, args=flags, port=port, env=self.env)
        self.addCleanup(node.close)
        return node

    def folder(self, text, name="greeter"):
        folder = self.folders.path / "work" / name
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "main.py").write_text(text)
        return folder

    def start_program(self, *words, at=None, terminal=None):
        return subprocess.Popen(
            [str(PROGRAM), *map(str, words), "--coord", f"{LOOP}:{(at or self.first).port}"],
            env=environment(self.folders, P2P_STATE_DIR=str(self.folders.state)),
            cwd=self.folders.path,
            stdin=terminal or subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=terminal or subprocess.PIPE,
            text=True,
        )

    def program(self, *words, at=None, code=0):
        process = self.start_program(*words, at=at)
        out, err = process.communicate(timeout=180)
        logs = "\n".join(node.log()[-2500:] for node in self.nodes)
        expect_status(process.returncode == code, f"{words}\n{out}\n{err}\n{logs}")
        return out

    def wait_version(self, node, word, seconds=60):
        self.assertEqual(node.wait_call("greeter/version", wanted=word, seconds=seconds), word)

    def deployment(self, node=None):
        return (node or self.first).get("/deployments/greeter").json

    def deploy(self, word, *options, code=0):
        """In one batch."""
        folder = self.folder(SOURCE.format(word=word))
        return self.program("deploy", folder, "--batch", "100%", "--healthy-for", "100ms", *options, code=code)

    def installed(self, name):
        return self.folders.path / f"services-{name}" / "greeter"

    def wait_versions(self, *words):
        """Until the folders of c1, w1 and w2 have these versions; None: no folder."""

        def version(name):
            try:
                return (self.installed(name) / "main.py").read_text().split('"')[-2]
            except FileNotFoundError:
                return None

        until(lambda: tuple(map(version, ("c1", "w1", "w2"))) == words, lambda: json.dumps(self.deployment()), 60)

    def answer(self, reply, *words):
        """Runs the program on a terminal. Returns its exit status and what it asked."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, reply.encode() + b"\n")
        process = self.start_program(*words, terminal=theirs)
        process.communicate(timeout=180)
        asked = b""
        while select.select([ours], [], [], 0)[0]:  # one read may get only the echo
            asked += os.read(ours, 65536)
        return process.returncode, asked.decode()

    def test_a_copy_leaves_a_drained_node_without_a_failed_call_and_outlives_a_dead_one(self):
        self.deploy("one", "--copies", "1", "--role", "worker", "--replace-after", "1s")
        self.wait_versions(None, "one", None)
        self.wait_version(self.first, "one")
        self.assertEqual(json.loads((self.folders.state / "cluster.json").read_text())["format"], 4)
        epoch = self.deployment()["nodes"][0]["epoch"]
        drain = self.start_program("drain", "w1")
        while drain.poll() is None:
            self.assertEqual(self.first.call("greeter/version"), "one")
        self.assertIn("greeter is now on w2\nw1 accepts no new calls", drain.communicate()[0])
        self.assertFalse(self.installed("w1").exists())

        self.program("drain", "w2", "--accept", "outage", code=7)
        self.assertIn("greeter: 0 of 1 copy running; too few", self.start_program("status").communicate()[0])
        self.kill(self.nodes[2])
        self.program("resume", "w1")
        self.wait_version(self.first, "one")
        self.assertGreater(self.deployment()["nodes"][0]["epoch"], epoch)
        until(lambda: "1 of 1 copy" in self.program("deploy", "ls"), self.first.log)

        (self.folder("") / "service.toml").write_text("exclusive = true\n")
        self.deploy("two", "--copies", "2", code=2)
        unread = self.first.post("/deployments", {"service": "greeter", "package": "0" * 64})
        self.assertIn("no reachable node has it", unread.json["detail"])

    def test_a_number_of_copies_is_interchangeable_and_all_is_not(self):
        source = SOURCE.replace("public=True", "public=True, idempotent=True")
        folder = self.folder(source.replace('"{word}"', 'str(1 // ("services-c1" not in __file__))'))
        for copies, is_retried in (("3", True), ("all", False)):
            self.program("deploy", folder, "--copies", copies, "--batch", "100%", "--healthy-for", "0s")
            until(lambda want=is_retried: all((self.first.rpc("greeter/version").status == 200) == want for _ in range(3)),
                  self.first.log)

    def test_removals_are_refused_until_they_are_accepted_and_are_undone_by_a_rollback(self):
        self.deploy("one")
        narrower = ("deploy", self.folder(SOURCE.format(word="two")), "--node", "w1", "--healthy-for", "100ms")
        before = self.deployment()["at"]
        for words, question in (narrower, "accepts removal:greeter"), (("deploy", "rm", "greeter"), "removing it from 3 nodes"):
            code, asked = self.answer("n", *words)
            self.assertNotEqual(code, 0)
            self.assertIn(question + ". Continue?", asked)
        for options in [], ["--yes"], ["--dry-run"], ["--accept", "removal:other"]:
            self.program(*narrower, *options, code=1)
        body = {"service": "greeter", "package": self.deployment()["package"], "select": {"nodes": ["w1"]}}
        refused = self.first.post("/deployments", body)
        self.assertEqual((refused.status, [risk["accept"] for risk in refused.json["risks"]]), (409, ["removal:greeter"]))
        self.assertEqual(self.deployment()["at"], before)
        self.assertEqual(self.answer("y", *narrower)[0], 0)
        self.wait_versions(None, "two", None)
        self.program("deploy", "watch", "work/greeter")
        self.program("deploy", "rollback", "greeter/")
        self.wait_versions("one", "one", "one")

    def test_a_service_can_be_deployed_again_while_its_removed_copy_still_stops(self):
        stopping, released = self.folders.path / "stopping", self.folders.path / "released"
        slow = SOURCE.format(word="one") + f"""
    async def cleanup(self):
        import asyncio, pathlib
        pathlib.Path("{stopping}").touch()
        while not pathlib.Path("{released}").exists():
            await asyncio.sleep(0.05)
"""
        (self.folder(slow) / "service.toml").write_text('[timeouts]\nstop = "60s"\n')
        self.program("deploy", self.folder(slow), "--node", "w1", "--healthy-for", "0s")
        removal = self.start_program("deploy", "rm", "greeter", "--yes")
        self.addCleanup(removal.communicate, timeout=180)
        until(stopping.exists, self.nodes[1].log, 60)
        again = self.start_program("deploy", self.folder(SOURCE.format(word="two")), "--node", "w1", "--healthy-for", "0s")
        until(lambda: self.nodes[1].log().count(" is installed") == 2, self.nodes[1].log, 60)
        released.touch()
        printed = again.communicate(timeout=180)
        self.assertEqual(again.returncode, 0, printed)
        self.wait_version(self.nodes[1], "two")

    def test_an_update_without_selectors_keeps_its_machines(self):
        self.deploy("one", "--node", "w1")
        self.deploy("two")
        self.wait_versions(None, "two", None)
        self.deploy("three", "--same-nodes")
        body = {"service": "greeter", "package": self.deployment()["package"], "dry_run": True}
        self.assertEqual(self.first.post("/deployments", body).json["select"], {"nodes": ["w1"]})
        for unclear in None, {}, {"nodes": ["*", "!w9"]}:
            self.assertEqual(self.first.post("/deployments", body | {"select": unclear}).status, 422, unclear)
        self.deploy("four", "--node", "*")
        self.wait_versions("four", "four", "four")

    def test_a_second_rollback_must_name_its_version(self):
        self.deploy("one", "--node", "w1")
        first = self.deployment()["package"]
        self.deploy("two")
        self.program("deploy", self.folder(BROKEN), "--healthy-for", "0s", code=7)
        failed = self.deployment()["rollout"]["package"]
        self.assertIn(f"the rollout of {failed[:7]} was undone", self.program("deploy", "ls"))
        self.assertEqual([self.deployment()["recent"][0][key] for key in ("package", "outcome")], [failed, "rolled_back"])
        self.assertFalse(self.deployment()["can_roll_back"])
        self.program("deploy", "rollback", "greeter", code=1)
        self.assertEqual(self.first.post("/deployments/greeter/rollback", {}).json["reason"], "rolled_back")
        self.wait_versions(None, "two", None)
        self.program("deploy", "rollback", "greeter", "--to", first[:7])
        self.wait_versions(None, "one", None)

    def test_settings_that_no_node_would_load_are_refused_also_in_a_dry_run(self):
        folder = self.folder(SOURCE.format(word="one"))
        for settings, mistake in ('relaod = "stop-first"', "relaod"), ("[health", "service.toml:1"), ("#" * 70_000, "64 KiB"):
            (folder / "service.toml").write_text(settings + "\n")
            for options in ["--dry-run"], []:
                process = self.start_program("deploy", folder, *options)
                self.assertIn(mistake, process.communicate(timeout=60)[1])
                self.assertEqual(process.returncode, 2)
        body = {"service": "greeter", "package": "0" * 64, "service_toml": "relaod = 1", "dry_run": True}
        self.assertEqual(self.first.post("/deployments", body).json["reason"], "invalid_settings")
        self.assertEqual(self.first.get("/deployments").json["total"], 0)

    def test_too_few_copies_and_a_disabled_one_are_no_success(self):
        self.deploy("one", "--copies", "3", "--role", "worker", code=7)
        self.assertRegex(self.deployment()["unmet"][0], "2 of 3 copies running")
        self.program("deploy", "scale", "greeter", 2, "--healthy-for", "0s")
        self.program("service", "disable", "greeter", "--node", "w2", "--yes")
        self.deploy("two", code=7)
        self.wait_versions(None, "two", "two")
        self.program("service", "enable", "greeter", "--node", "w2")
        until(lambda: self.deployment()["unmet"] == [], self.deployment, 60)

    def test_a_dry_run_prints_the_batches_and_changes_nothing(self):
        out = self.deploy("one", "--dry-run")
        self.assertIn("batch 1  c1, w1, w2\n", out)
        self.assertEqual(self.first.get("/deployments").json["total"], 0)
        self.assertEqual([path.name for path in (self.folders.state / "packages").iterdir()], [])
        self.deploy("one")
        self.deploy("two")
        table = (self.folders.state / "deployments.json").read_text()
        plan = json.loads(self.deploy("three", "--node", "w1", "--accept", "removal", "--dry-run", "-o", "json"))
        self.assertEqual(plan["rollout"]["removes"], ["c1", "w2"])
        self.assertIn("batch 1  c1, w1, w2\n", self.program("deploy", "rollback", "greeter", "--dry-run"))
        self.assertIn("from 3 nodes: c1, w1, w2", self.program("deploy", "rm", "greeter", "--dry-run"))
        self.assertEqual((self.folders.state / "deployments.json").read_text(), table)

    def test_an_unreadable_deployment_is_reported_and_stays_installed_until_it_is_removed(self):
        file = self.folders.state / "deployments.json"

        def set_level(level):
            table = json.loads(file.read_text())
            table["version"] += 1
            for row in table["deployments"]:
                if row["service"] != "other":
                    row["min_level"] = level
            draft = file.with_suffix(".draft")
            draft.touch(0o600)
            draft.write_text(json.dumps(table))
            draft.replace(file)
            return table["deployments"]

        self.deploy("one")
        sole = self.folder(SOURCE.format(word="sole"), "sole")
        (sole / "service.toml").write_text("exclusive = true\n")
        self.program("deploy", sole, "--copies", "1", "--node", "w1", "--healthy-for", "100ms")
        rows = set_level(999)
        self.assertEqual(list(self.first.get("/deployments").json["skipped"]), ["greeter", "sole"])
        until(lambda: "deployment greeter: " in self.start_program("status").communicate(timeout=30)[0], "the problem", 30)
        self.assertEqual(self.deployment()["reason"], "skipped_row")
        self.deploy("two", code=1)
        # Another service comes and goes, so the nodes have had the time for a removal.
        self.program("deploy", self.folder(SOURCE, "other"), "--node", "w1", "--healthy-for", "100ms")
        self.program("deploy", "rm", "other")
        until(lambda: not self.installed("w1").with_name("other").exists(), "the removal", 60)
        self.assertEqual(json.loads(file.read_text())["deployments"][:2], rows)
        self.wait_versions("one", "one", "one")
        self.wait_version(self.first, "one")
        self.assertNotEqual(self.nodes[1].rpc("sole/version").status, 200)
        self.program("deploy", "rm", "greeter")
        set_level(1)
        self.nodes[1].wait_call("sole/version", wanted="sole", seconds=60)
        self.wait_versions(None, None, None)

    def test_what_is_left_out_of_the_package_is_named(self):
        for name in ("main.py~", "today.log"):
            (self.folder("") / name).touch()
        self.assertIn("package: 1 file; left out: main.py~, today.log\n", self.deploy("one", "--dry-run"))
        plan = json.loads(self.deploy("one", "--dry-run", "-o", "json"))
        self.assertEqual((plan["file_count"], plan["left_out"]), (1, ["main.py~", "today.log"]))

    def test_a_canary_leaves_the_other_nodes_alone(self):
        self.deploy("one")
        self.deploy("two", "--canary", code=2)
        self.assertNotIn("remove", self.deploy("two", "--canary", "--node", "w1"))
        self.assertEqual([node.call("greeter/version") for node in self.nodes], ["one", "two", "one"])
        wanted = [node["wanted"] == self.deployment()["package"] for node in self.deployment()["nodes"]]
        self.assertEqual(wanted, [True, False, True])
        self.assertRegex(self.program("deploy", "ls"), r"(?s)3 of 3 nodes +canary.*greeter on w1: canary")
        self.program("deploy", "rollback", "greeter")
        self.wait_versions("one", "one", "one")

    def test_a_rollback_to_a_version_that_no_longer_starts_stops_after_one_batch(self):
        obstacle = self.folders.path / "migrated"
        source = SOURCE.format(word="one") + f"\nimport os\nassert not os.path.exists({str(obstacle)!r})\n"
        (self.folder(source) / "service.toml").write_text('reload = "stop-first"\n')
        self.program("deploy", self.folder(source), "--batch", "100%", "--healthy-for", "100ms")
        self.deploy("two", code=1)
        self.deploy("two", "--accept", "outage:greeter")
        obstacle.touch()
        at_once = self.start_program("deploy", "rollback", "greeter", "--batch", "100%", "--dry-run")
        self.assertIn("all copies at once leaves a gap", at_once.communicate(timeout=60)[1])
        self.program("deploy", "rollback", "greeter", "--batch", "some", code=2)
        self.assertIn("to resume it", self.program("deploy", "rollback", "greeter", code=7))
        self.assertEqual([node.call("greeter/version") for node in self.nodes[1:]], ["two", "two"])
        self.assertIn('"two"', (self.installed("w1") / "main.py").read_text())
        obstacle.unlink()
        self.program("deploy", "rollback", "greeter", "--max-failures", 1, "--batch", 2)
        self.assertEqual([node.call("greeter/version") for node in self.nodes], ["one"] * 3)

    def test_a_version_that_fails_when_its_machine_returns_is_rolled_back(self):
        self.deploy("one", "--node", "w2")
        self.nodes[2].stop()
        self.wait_status(self.first, self.nodes[2], "left")
        self.assertIn("is on trial", self.program("deploy", self.folder(BROKEN), "--node", "w2", code=7))
        self.assertIn("is on trial", self.program("deploy", "ls"))
        self.nodes[2] = self.node("worker", "w2", "--coord", f"{LOOP}:{self.first.port}")
        until(lambda: self.deployment()["rollout"]["status"] == "rolled_back", self.deployment, 60)
        self.wait_versions(None, None, "one")
        self.assertRegex(self.program("deploy", "ls"), "greeter on w2: rolled_back: .*nothing_of_this_name")

    def deploy_program(self, port, prelude="", start="3s", code=0):
        """Deploys to w2 a server that runs the shell commands of `prelude` first."""
        folder = self.folders.path / "work/greeter"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "web.py").write_text(program_files()["web.py"])
        (folder / "run.sh").write_text(f"{prelude}\nexec python3 web.py\n")
        (folder / "service.toml").write_text(
            f'stateful = false\ntimeouts.start = "{start}"\ntimeouts.stop = "3s"\n'
            f'[program]\nrun = ["sh", "run.sh"]\nport = {port}\ncheck = "/"\nlinger = "0s"\n')
        return self.program("deploy", folder, "--node", "w2", "--healthy-for", "0s", code=code)

    def stop_w2(self):
        self.nodes[2].stop()
        self.wait_status(self.first, self.nodes[2], "left")

    def start_w2(self):
        self.nodes[2] = self.node("worker", "w2", "--coord", f"{LOOP}:{self.first.port}", port=self.nodes[2].port)

    def status(self):
        return self.start_program("status").communicate(timeout=60)[0]

    def test_the_first_failed_start_ends_a_trial_also_after_another_restart_of_its_node(self):
        port, = free_ports(1)
        self.deploy_program(port)
        self.stop_w2()
        starts = self.folders.path / "starts"
        self.assertIn("is on trial", self.deploy_program(port, f"trap '' TERM; echo >>{starts}; exec sleep 60", "5s", code=7))
        self.start_w2()
        until(starts.exists, self.deployment, 60)
        self.assertIn("greeter: it is deployed, but runs on no node", self.status())
        self.kill(self.nodes[2])
        self.start_w2()
        until(lambda: "greeter: it is deployed, but runs on no node" in self.status(), self.status, 30)
        until(lambda: self.deployment()["rollout"]["status"] == "rolled_back", self.deployment, 90)
        self.assertEqual(self.nodes[2].service("greeter")["status"], "running")
        self.assertEqual(starts.read_text().count("\n"), 2, "one start by each process of the node")

    def test_status_recommends_no_command_for_a_program_that_needs_longer_to_load(self):
        port, = free_ports(1)
        loading = self.folders.path / "loading"
        self.deploy_program(port, f"while [ -e {loading} ]; do sleep 0.1; done")
        self.stop_w2()
        loading.touch()
        self.start_w2()
        text = "runs on no node yet: it is starting on w2 (initialize, attempt 3, for up to "
        self.assertNotIn("fix:", until(lambda: text in (page := self.status()) and page, self.status, 60))
        loading.unlink()
        until(lambda: self.nodes[2].service("greeter")["status"] == "running", self.status, 60)
        self.assertNotIn("service_restarting", self.status())

    def test_a_restart_that_fails_says_that_the_old_version_was_restarted(self):
        port, = free_ports(1)
        once = self.folders.path / "once"
        self.deploy_program(port, f"if rm {once}; then exit 1; fi")
        before = self.nodes[2].service("greeter")["process"]["pid"]
        once.touch()
        restart = self.start_program("service", "restart", "greeter", "--node", "w2")
        self.assertIn("the old version was restarted, because", "".join(restart.communicate(timeout=60)))
        self.assertNotEqual(restart.returncode, 0)
        self.assertNotEqual(self.nodes[2].service("greeter")["process"]["pid"], before)

    def test_a_machine_that_was_shut_down_is_pending(self):
        self.nodes[2].stop()
        self.wait_status(self.first, self.nodes[2], "left")
        self.assertIn("pending: w2", self.deploy("one", code=7))
        self.assertIn("pending: w2", self.deploy("two", "--require-all", code=7))
        self.assertIn("pending: w2", self.program("deploy", "rollback", "greeter", code=7))
        self.assertIn("greeter on w2: pending", self.program("deploy", "ls"))
        self.assertIn("pending: w2", self.program("deploy", "rm", "greeter", code=7))
        self.assertNotIn("pending", self.deploy("one", "--status", "alive"))

    def test_a_machine_that_is_off_neither_takes_the_service_away_nor_loses_it_unannounced(self):
        self.deploy("one")
        self.nodes[2].stop()
        self.wait_status(self.first, self.nodes[2], "left")
        before = self.deployment()["at"]
        self.deploy("two", "--node", "w2", code=1)
        self.deploy("two", "--node", "w2", "--canary", code=1)
        self.assertEqual(self.deployment()["at"], before)
        self.deploy("two", "--status", "alive", code=1)
        out = self.deploy("two", "--status", "alive", "--accept", "removal", "--dry-run")
        self.assertIn("pending: w2 (off; the service is removed when the node reconnects)", out)
        self.assertNotIn("it is updated when", out)
        out = self.program("deploy", self.folder(BROKEN), "--node", "w*", "--accept", "removal", "--max-failures", 1, code=7)
        self.assertIn("failed on every node that was tried", out)
        self.assertEqual(self.deployment()["rollout"]["status"], "rolled_back")
        self.wait_versions("one", "one", "one")

    def test_edited_files_are_reported_until_the_next_deployment_restores_them(self):
        key = self.folder("") / "key"
        key.touch(mode=0o600)
        self.deploy("one")
        self.assertEqual((self.installed("w1") / "key").stat().st_mode & 0o777, 0o600)
        (self.installed("w1") / "main.py").write_text(SOURCE.format(word="edited"))
        (self.installed("w1") / "orders.db").write_text("orders")
        note = "greeter on w1: files differ from the deployed version: main.py"
        until(lambda: note in self.program("deploy", "ls"), lambda: self.program("deploy", "ls"), 60)
        self.assertIn("files differ", self.program("status"))
        self.assertIn("edited by hand (and saves them in services/.deploy/kept) on 1 node: w1", self.deploy("one"))
        self.wait_version(self.nodes[1], "one")
        self.assertEqual((self.installed("w1") / "orders.db").read_text(), "orders")
        self.assertNotIn("differ", self.program("deploy", "ls"))

    def test_a_node_whose_retry_succeeds_is_no_longer_listed_as_failed(self):
        obstacle = self.folders.path / "services-w1" / ".deploy"
        obstacle.touch()
        self.deploy("one", "--no-rollback", code=7)
        self.assertIn("failed", self.program("deploy", "ls"))
        obstacle.unlink()
        self.wait_version(self.nodes[1], "one")
        until(lambda: "failed" not in self.program("deploy", "ls"), lambda: self.program("deploy", "ls"), 60)

    def test_every_node_knows_of_a_change_as_soon_as_it_was_made(self):
        self.deploy("one")
        body = {"service": "greeter", "package": self.deployment()["package"], "dry_run": True}
        self.assertEqual(self.nodes[1].post("/deployments", body).status, 200)
        self.program("deploy", "rm", "greeter")
        self.assertIsNone(self.deployment(self.nodes[2])["package"])

    def test_a_morning_with_three_nodes(self):
        out = self.program("deploy", self.folder(SOURCE.format(word="one")), "--batch", 1, "--healthy-for", "1s")
        self.assertIn("3 nodes in 3 steps", out)
        self.assertIn("runs on 3 nodes", out)
        for node in self.nodes:
            self.assertEqual(node.call("greeter/version"), "one")
        first = self.deployment()["package"]

        # A version that does not start stops at the first node, which returns to the one before.
        out = self.program("deploy", self.folder(BROKEN), "--batch", 1, "--healthy-for", "1s", at=self.nodes[1], code=7)
        self.assertIn("nothing_of_this_name", out)
        self.assertIn("rollout stopped: 1 of 3 nodes failed", out)
        self.assertIn("rolled back on 1 node", out)
        self.assertEqual(self.deployment()["package"], first)
        for node in self.nodes:
            self.assertEqual(node.call("greeter/version"), "one")

        self.program("deploy", self.folder(SOURCE.format(word="two")), "--batch", "100%", "--healthy-for", "1s")
        self.assertEqual(self.nodes[2].call("greeter/version"), "two")
        self.program("deploy", "rollback", "greeter")
        for node in self.nodes:
            self.wait_version(node, "one")
        table = self.program("deploy", "ls", at=self.nodes[2])
        self.assertRegex(table, rf"greeter +{first[:7]} +3 of 3 nodes")

        self.program("deploy", "rm", "greeter", "--yes")
        for node in self.nodes:
            until(lambda node=node: node.service("greeter") is None, lambda node=node: node.log()[-2000:], 60)
        actions = [record["action"] for record in self.first.audit()]
        for action in ("deploy", "deploy.end", "deploy.rollback", "deploy.remove", "service.install"):
            self.assertIn(action, actions)

    def test_a_node_that_was_off_follows_when_it_returns(self):
        off = self.nodes[2]
        self.kill(off)
        self.wait_status(self.first, off, "dead")
        out = self.program("deploy", self.folder(SOURCE.format(word="one")), "--healthy-for", "1s", code=7)
        self.assertIn("pending: w2", out)
        back = self.node("worker", "w2", "--coord", f"{LOOP}:{self.first.port}", port=off.port)
        self.nodes[2] = back
        self.wait_version(back, "one")

    def test_a_restart_of_the_coordinator_does_not_end_a_rollout(self):
        port = self.first.port
        watching = self.start_program(
            "deploy", self.folder(SOURCE.format(word="one")), "--batch", 1, "--healthy-for", "4s"
        )
        until(lambda: self.deployment().get("rollout", {}).get("step") == 2, lambda: json.dumps(self.deployment()), 60)
        self.kill(self.first)
        self.first = self.nodes[0] = self.node("coordinator", "c1", port=port)
        out, err = watching.communicate(timeout=120)
        self.assertEqual(watching.returncode, 0, out + err + self.first.log()[-3000:])
        self.assertIn("runs on 3 nodes", out)

    def test_a_folder_that_was_put_there_by_hand_is_not_touched(self):
        mine = self.folders.path / "services-w1" / "greeter"
        mine.mkdir()
        (mine / "main.py").write_text(SOURCE.format(word="mine"))
        self.wait_version(self.nodes[1], "mine")
        new = self.folder(SOURCE.format(word="one"))
        self.program("deploy", new, "--healthy-for", "1s", code=1)
        self.assertEqual(self.nodes[1].call("greeter/version"), "mine")
        self.program("deploy", new, "--replace", "--healthy-for", "1s")
        self.assertEqual(self.nodes[1].call("greeter/version"), "one")

    def test_nodes_with_one_services_folder_get_it_together(self):
        beside = self.node("worker", "w3", "--coord", f"{LOOP}:{self.first.port}", services="w2")
        self.nodes.append(beside)
        self.wait_all_see(self.nodes)
        new = self.folder(SOURCE.format(word="one"))
        out = self.program("deploy", new, "--node", "w2", "--node", "w1", "--batch", 1, "--healthy-for", "1s")
        self.assertIn("2 nodes in 2 steps", out)
        self.wait_version(beside, "one")
        # w3 is not chosen, but must not take it away from w2.
        time.sleep(8)
        self.assertEqual(self.nodes[2].call("greeter/version"), "one")
        self.assertIsNone(self.first.service("greeter"))

    def test_selectors_without_a_node_end_with_8(self):
        new = self.folder(SOURCE.format(word="one"))
        self.program("deploy", new, "--node", "db-*", code=8)
        self.program("deploy", new, "--node", "db-*", "--allow-empty")
        self.program("deploy", new, "--node", "db-1", code=5)
        self.assertEqual(self.first.get("/deployments").json["total"], 0)

    def test_wrong_requests_are_refused_with_what_is_expected(self):
        for body, expected in (
            ({}, "service"),
            ({"service": "system", "package": "0" * 64}, "service"),
            ({"service": "greeter", "package": "7f3a91c"}, "package"),
            ({"service": "greeter", "package": "0" * 64, "batch": "many"}, "batch"),
            ({"service": "greeter", "package": "0" * 64, "sort": 1}, "sort"),
        ):
            answer = self.first.post("/deployments", body)
            self.assertEqual(answer.status, 422 if answer.status == 422 else 400, answer)
            self.assertIn(expected, answer.json["detail"])
        self.assertEqual(self.first.get("/deployments/nothing").status, 404)
        self.assertEqual(self.first.get("/deployments", role="viewer").status, 403)
        body = {"service": "greeter", "package": "0" * 64}
        self.assertEqual(self.first.post("/deployments", body, role="operator").status, 403)


if __name__ == "__main__":
    unittest.main()
