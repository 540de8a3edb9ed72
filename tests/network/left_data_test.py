"""A copy stays with its files unless a request accepts their loss, and the cluster remembers which machines have data."""

import contextlib
import json
import re
import shutil
import signal
import unittest

from restores import back_up, restore
from testbed.network.bridge import done
from testbed.network.machines import NetworkCase, cluster
from testbed.network.quorum import QuorumCase
from testbed.wire import UnixConnection, exchange, until

# With `eager` in its folder, it writes a file as soon as it starts, as a database does.
PROGRAM = '[program]\nrun = ["sh", "-c", "[ ! -e eager ] || touch $DATA_DIR/schema; exec sleep 9999"]\n'
LEFT = r"(\w+): its data stays behind on ([^;]*), and no other copy gets it;.*service backup.*service restore"


def left_in(text):
    return sorted(re.findall(LEFT, text))


class DataCase(NetworkCase):
    """Commands run on `ctl`."""

    def folder(self, name, *files, settings=""):
        (folder := self.ctl.home / "work" / name).mkdir(parents=True, exist_ok=True)
        (folder / "service.toml").write_text(settings + PROGRAM)
        for file in files:
            (folder / file).touch()
        done("chown", "-R", f"{self.ctl.user}:{self.ctl.user}", folder.parent)
        self.addCleanup(self.ctl.ran, "deploy", "rm", name, "--yes")
        return folder

    def left(self, *args):
        """The services and machines that the command warns of. It must succeed."""
        ran = self.ctl.ran(*args)
        self.assertEqual(ran.returncode, 0, ran)
        return left_in(ran.stderr)

    def left_over_http(self, *args):
        """The same for the node's own response, which the command prints."""
        return left_in("\n".join(self.ctl.json(*args).get("warnings", [])))

    def deploy(self, folder, *flags):
        return self.left("deploy", folder, "--healthy-for", "0s", "--batch", "100%", *flags)

    def refused(self, risk, *args):
        ran = self.ctl.ran(*args)
        self.assertEqual(ran.returncode, 1, ran)
        self.assertRegex(ran.stderr, f"--accept \\S*{risk}")

    def holders(self, name):
        return self.ctl.json("deploy", "ls", name)["select"]["nodes"]

    def data(self, machine, name):
        return machine.state / "nodes/8001/data" / name

    def table(self):
        return json.loads(json.loads((self.ctl.state / "deployments.json").read_text())["table"])

    def wait_until_remembered(self, name, *nodes):
        until(lambda: [row.get("data_nodes") for row in self.table()["deployments"] if row["service"] == name] == [list(nodes)],
              self.table, 60)

    def wait_for_status(self, pattern):
        until(lambda: re.search(pattern, self.ctl.run("status")), lambda: self.ctl.run("status"), 60)


class Plans(DataCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("ctl", "web1", "web2"))
        cls.ctl, cls.web1, cls.web2 = net["ctl"], net["web1"], net["web2"]

    def test_plans_ask_live_machines_and_a_drain_leaves_the_copy_with_its_first_file(self):
        self.ctl.run("label", "web1", "app=books")
        books = self.folder("books")
        self.deploy(books, "--label", "app=books", "--copies", "1")
        self.ctl.run("label", "web2", "app=books")
        (moved := books.with_name("moved.toml")).write_text(
            'format = 1\n[deployments.books]\nfolder = "books"\nselect = { nodes = ["web2"] }\n')
        (empty := books.with_name("empty.toml")).write_text("format = 1\n[deployments]\n")
        outage, removal = ("--accept", "outage"), ("--accept", "removal")
        orders = self.data(self.web1, "books") / "orders"
        for plan in [("deploy", "rm", "books"), ("forget", "web1", "--remove", *outage), ("token", "join", "--replace", "web1"),
                     ("apply", empty, "--prune", *outage), ("apply", moved, *removal, "--accept", "data")]:
            with self.subTest(plan):
                orders.unlink(missing_ok=True)
                self.assertEqual(self.left(*plan, "--dry-run"), [])
                orders.touch()
                self.assertEqual(set(self.left(*plan, "--dry-run")), {("books", "web1")})
                self.assertEqual(self.left_over_http(*plan, "--dry-run")[0], ("books", "web1"))
        for risk, *plan in [("outage:books", "drain", "web1"), ("data:books", "deploy", books, "--node", "web2", *removal),
                            ("data:books", "deploy", "scale", "books", "2")]:
            with self.subTest(plan):
                orders.unlink()
                self.ctl.run(*plan, "--dry-run")
                orders.touch()
                self.refused(risk, *plan, "--dry-run")
        self.assertEqual(self.deploy(books, "--same-nodes"), [])

        self.addCleanup(self.ctl.ran, "resume", "web1")
        self.refused("outage:books", "drain", "web1")
        self.ctl.run("drain", "web1", *outage)
        self.ctl.run("resume", "web1")
        self.assertIn("books: stays with its data on web1", self.ctl.ran("label", "web1", "app-").stderr)
        self.assertEqual(self.holders("books"), ["web1"])
        self.assertFalse(self.data(self.web2, "books").exists())

        self.deploy(books, "--node", "web2", *removal, "--accept", "data:books")
        self.wait_for_status("problem.*books has moved without its data, which was left on web1")
        self.assertRegex(self.ctl.run("deploy", "ls", "books"), r"(?m)^data.nodes:? +web1$")
        self.assertTrue(orders.exists())

    def test_a_stateless_copy_moves_and_its_files_are_no_problem(self):
        cache = self.folder("cache", "eager", settings="stateful = false\n")
        self.deploy(cache, "--node", "web*", "--copies", "1")
        first, = self.holders("cache")
        self.wait_until_remembered("cache", first)
        self.addCleanup(self.ctl.run, "resume", first)
        self.assertEqual(self.left("drain", first), [])
        self.assertNotIn(first, self.holders("cache"))
        self.assertNotIn("its data", self.ctl.run("status"))

    def test_a_first_file_that_a_moved_copy_writes_at_its_stop_is_reported(self):
        script = 'trap "touch $DATA_DIR/dump; exit" TERM; while sleep 0.1; do :; done'
        ((late := self.folder("late")) / "service.toml").write_text(f"[program]\nrun = {json.dumps(['sh', '-c', script])}\n")
        self.deploy(late, "--node", "web*", "--copies", "1")
        first, = self.holders("late")
        self.addCleanup(self.ctl.run, "resume", first)
        self.ctl.run("drain", first)
        self.wait_for_status(f"problem.*late has moved without its data, which was left on {first}")

    def test_a_label_starts_no_copy_without_the_data(self):
        self.ctl.run("label", "web1", "db=yes")
        self.deploy(self.folder("every", "eager"), "--label", "db=yes", "--copies", "all")
        self.refused("data:every", "label", "web2", "db=yes")
        self.assertEqual(self.holders("every"), ["web1"])

    def test_a_restore_on_another_machine_moves_the_copy_from_one_that_is_off(self):
        self.deploy(self.folder("moving"), "--node", "web*", "--copies", "1", "--replace-after", "5s")
        old, new = (self.web1, self.web2) if self.holders("moving") == ["web1"] else (self.web2, self.web1)
        (self.data(old, "moving") / "orders").write_text("1000")
        self.wait_until_remembered("moving", old.name)
        self.ctl.run("service", "backup", "moving", archive := self.ctl.home / "work/moving.tar")
        self.assertIn("would start there without data", self.ctl.ran("service", "move", "moving", "--node", new.name).stderr)
        old.stop()
        try:
            self.wait_for_status(f"the data of moving is on {old.name}")
            self.assertEqual(self.holders("moving"), [old.name])
            self.ctl.run("service", "restore", "moving", archive, "--node", new.name, "--yes")
        finally:
            old.start("worker")
        self.assertEqual(self.holders("moving"), [new.name])
        self.assertEqual((self.data(new, "moving") / "orders").read_text(), "1000")
        until(lambda: self.ctl.ran("status", "--check").returncode == 0, lambda: self.ctl.run("status"), 60)

    def test_a_folder_that_its_service_has_emptied_is_no_loss_after_a_restart(self):
        self.deploy(self.folder("spool"), "--node", "web1")
        (item := self.data(self.web1, "spool") / "item").touch()
        self.wait_until_remembered("spool", "web1")
        item.unlink()
        self.assertEqual(self.left("deploy", "rm", "spool", "--dry-run"), [])
        self.deploy(self.folder("witness", "eager"), "--node", "web1")
        self.wait_until_remembered("witness", "web1")
        self.web1.stop()
        shutil.rmtree(self.data(self.web1, "witness"))
        self.web1.start("worker")
        self.wait_for_status("witness has started without its data")
        until(lambda: self.ctl.json("deploy", "ls", "spool")["nodes"][0]["running"], self.web1.text, 60)
        self.assertNotIn("spool has started", self.ctl.run("status"))

    def test_separate_files_are_a_problem_and_fewer_copies_keep_them(self):
        pair = self.folder("pair", "eager")
        self.deploy(pair, "--node", "web*", "--copies", "2")
        self.wait_until_remembered("pair", "web1", "web2")
        self.wait_for_status("problem.*the data of pair is split: its copies on web1.*web2")
        self.refused("data:pair", "deploy", "scale", "pair", "1")
        (_, dropped), = self.deploy(pair, "--same-nodes", "--copies", "1", "--accept", "data:pair")
        kept, = self.holders("pair")
        self.assertEqual({dropped, kept}, {"web1", "web2"})
        self.assertNotRegex(self.ctl.run("status"), "without its data|is split")
        until(lambda: [row["node_id"] for row in self.ctl.json("deploy", "ls", "pair")["nodes"] if row["running"]] == [kept],
              self.ctl.text, 60)
        self.assertEqual(self.left("deploy", "rm", "pair"), [("pair", kept)])
        for machine in self.web1, self.web2:
            self.assertTrue((self.data(machine, "pair") / "schema").exists())


class RestartedWriter(DataCase):
    """It counts the writes of the table, so it has a cluster in which no other test's services are still being removed."""

    def test_a_restarted_writer_remembers_a_machine_that_is_off_and_notices_its_new_disk(self):
        self.ctl, self.web2 = self.enterContext(cluster("ctl", "web2")).all.values()
        for name in "ledger", "intact":
            self.deploy(self.folder(name, "eager"), "--node", "web2")
            self.wait_until_remembered(name, "web2")
        version = self.table()["version"]
        self.web2.stop()
        self.ctl.stop(signal.SIGKILL)
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        both = [("intact", "web2"), ("ledger", "web2")]
        until(lambda: self.ctl.ran("forget", "web2", "--dry-run").returncode == 0, self.ctl.text, 60)
        self.assertEqual(self.left("forget", "web2", "--dry-run"), both)
        self.assertEqual(self.left("token", "join", "--replace", "web2"), both)
        self.assertEqual(self.left("deploy", "rm", "ledger", "--dry-run"), both[1:])
        with contextlib.closing(UnixConnection(str(self.ctl.state / "nodes/8001/run/api.sock"))) as node:
            token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
            response = exchange(node, "DELETE", "/admin/nodes/web2?dry_run=1", None, token)
        self.assertEqual(left_in("\n".join(response.json["warnings"])), both)

        shutil.rmtree(self.data(self.web2, "ledger"))
        self.web2.start("worker")
        self.wait_for_status("ledger has started without its data: its data folder on web2 was empty")
        self.assertTrue((self.data(self.web2, "ledger") / "schema").exists())
        self.assertNotIn("intact has started", self.ctl.run("status"))
        self.assertEqual(self.table()["version"], version + 1)


class Coordinators(DataCase, QuorumCase):
    def test_the_record_returns_after_a_restore_and_outlasts_the_writer(self):
        self.start_single("web1")
        self.ctl, web1 = self.hub, self.workers[0]
        self.deploy(self.folder("books"), "--node", "web1")
        back_up(self.hub)
        (self.data(web1, "books") / "orders").touch()
        self.wait_until_remembered("books", "web1")
        restore(self.hub)
        self.wait_until_remembered("books", "web1")

        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        web1.stop()
        writer = self.writer()
        writer.stop(signal.SIGKILL)
        self.ctl = self.others(writer)[0]
        until(lambda: self.writer(self.ctl) is not writer, self.logs, 60)
        self.assertEqual(self.left("forget", "web1", "--dry-run"), [("books", "web1")])
        shutil.rmtree(self.data(web1, "books"))
        web1.start("worker")
        self.wait_for_status("books has started without its data")


if __name__ == "__main__":
    unittest.main()
