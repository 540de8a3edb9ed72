"""From 64 machines on, the inventory is a journal and the uses of a token are counted; from 1,000 on, lists have pages."""

import json
import shutil
import signal
import unittest

from testbed.network.quorum import QuorumCase, join_as, table_of
from testbed.wire import until


def journal_of(machine):
    return [json.loads(line) for line in (machine.state / "inventory.json").read_text().split("\n")[:-1]]


def entries_of(machine):
    return {row["name"]: row for line in journal_of(machine) for row in line["machines"]}


class LargeInventory(QuorumCase):
    def token(self, uses):
        return self.hub.run("token", "join", "--uses", uses, "-q").strip()

    def join(self, prefix, count, token, at=None):
        for n in range(count):
            self.assertEqual(self.join_status(f"{prefix}-{n}", token, at or self.hub), 200)

    def test_the_new_form_waits_for_all_coordinators_and_survives_a_failover(self):
        self.start_three()
        permit = (self.hub3.state / "format-4.allowed").rename(self.hub3.home / "permit")   # as after an upgrade
        token = self.token(90)
        self.join("a", 70, token)
        until(lambda: "a-69" in entries_of(self.hub3), self.logs)
        self.assertEqual(len(journal_of(self.hub3)), 1)
        self.assertEqual(json.loads((self.hub3.state / "cluster.json").read_text())["format"], 3)
        self.assertNotIn("token_series", table_of(self.hub))

        permit.rename(self.hub3.state / "format-4.allowed")
        writer = self.writer()
        until(lambda: all(entries_of(writer)[each.name].get("reads_journals") for each in self.hubs), self.logs)
        self.join("b", 10, token, writer)
        writer.stop(signal.SIGKILL)
        self.assertEqual(sum(row["uses"] for row in table_of(writer)["token_series"]), 10)
        other = self.others(writer)[0]
        until(lambda: self.writer(other) is not writer, self.logs, 60)
        self.join("c", 10, token, other)
        self.assertEqual(join_as("late", token, self.laptop, other).status, 401)
        writer.start("coordinator")
        until(lambda: all(len(entries_of(each)) == 93 for each in self.hubs), self.logs, 60)
        self.assertNotIn("had diverged", "".join(each.text() for each in self.hubs))

    def test_a_restore_revives_no_counted_use(self):
        self.start_single("web")
        token, backup = self.token(80), self.hub.home / "backup"
        self.join("a", 70, token)
        self.hub.stop(signal.SIGKILL)
        self.assertGreater(len(journal_of(self.hub)), 1)
        shutil.copytree(self.hub.state, backup, ignore=shutil.ignore_patterns("*.sock"))
        self.hub.start("coordinator")
        self.join("b", 10, token)
        self.assertEqual(len(entries_of(self.hub)), 82)
        until(lambda: table_of(self.workers[0]) == table_of(self.hub), self.logs, 60)
        self.workers[0].stop()
        self.hub.stop()
        shutil.copytree(backup, self.hub.state, dirs_exist_ok=True)
        self.hub.start("coordinator")
        self.join("again", 3, token)
        self.workers[0].start("worker")
        removed = until(lambda: table_of(self.hub)["removed_nodes"], self.logs, 60)
        self.assertEqual(sorted(row["node_id"] for row in removed), ["again-0", "again-1", "again-2"])
        self.assertEqual(join_as("late", token, self.laptop, self.hub).status, 401)

    def test_lists_have_all_machines(self):
        self.start_single()
        self.hub.run("user", "add", "eve")
        self.hub.run("allow", "eve", "unit:nginx", "--node", "a-*")
        self.hub.stop()
        (inventory,) = journal_of(self.hub)
        own = inventory["machines"][0]
        inventory["machines"] += [own | {"name": f"a-{n}", "port": 1, "state": "left", "tags": own["tags"] | {"role": "worker"}}
                                  for n in range(1100)]
        (self.hub.state / "inventory.json").write_text(json.dumps(inventory))
        self.hub.start("coordinator")

        def shape(*words):
            return [(row["node_id"], *row) for row in json.loads(self.hub.ran(*words, "-o", "json").stdout)["nodes"]]
        self.assertEqual(len(shape("status")), 1101)
        self.assertEqual(shape("nodes"), shape("nodes", "--node", "*"))
        names = self.hub.run("nodes", "--role", "worker", "--sort", "-node_id", "-o", "name").split()
        self.assertEqual(len(set(names)), 1100)
        self.assertEqual(names, self.hub.run("nodes", "--role", "worker", "--sort", "node_id", "-o", "name").split()[::-1])
        self.hub.run("forget", "a-0", "--yes")
        self.assertEqual(self.hub.run("nodes", "--role", "worker", "--sort", "-node_id", "-o", "name").split(), names[:-1])
        self.assertEqual(len(self.hub.ran("facts", "-o", "name").stdout.split()), 1100)
        self.assertRegex(self.hub.run("allow", "ls"), r"\b1,?099\b")
        self.assertEqual(len(json.loads(self.hub.run("allow", "ls", "-o", "json"))["rules"][0]["machines"]), 1099)


if __name__ == "__main__":
    unittest.main()
