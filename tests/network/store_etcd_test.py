"""Converted stores with three coordinators: lost and late transactions, stale and damaged files, and a full etcd."""

import contextlib
import signal
import sqlite3
import unittest

from etcd_tap import encoded, etcd, etcd_response, keys_of, start_tapped
from testbed.network.quorum import QuorumCase
from testbed.network.store_kit import ask, deploy, saved
from testbed.wire import until


def puts(key):
    return lambda body: "e/notes/" + key in keys_of(body)


def timed_out(*_):
    return 503, {"message": "etcdserver: request timed out"}


def notes_of(machine):
    with contextlib.closing(sqlite3.connect(machine.state / "stores/notes.db")) as database:
        return dict(database.execute("SELECT name, text FROM notes"))


class Entries(QuorumCase):
    def test_no_fault_loses_repeats_or_revives_a_write(self):
        self.tap = start_tapped(self, "web")
        self.web = self.net["web"]
        deploy(self.hub, "--node", "web")
        ask(self.web, "store_put", "first", 1)
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        self.assertEqual(ask(self.web, "fill", "row/", 2500, 20), 2500)
        self.count_requests()
        self.lose_responses()
        self.delay_a_transaction()
        self.fail_the_file_after_a_commit()
        self.fill_half_of_the_quota()
        self.elect_a_follower_that_has_missed_deletions()
        self.elect_a_follower_with_a_damaged_file()
        self.keep_the_writer_from_saving()
        self.lose_the_store_in_etcd()

    def stored(self, key):
        return etcd(self.hub, "kv/range", key=encoded(key)).get("kvs", [None])[0]

    def count_requests(self):
        requests = []

        def record(machine, path, body):
            requests.append((machine, body))
            return etcd_response(machine, path, body)

        def is_frugal():
            requests.clear()
            writes = 0
            while any(sum(sender is each and "min_mod_revision" in body for sender, body in requests) < 2 for each in self.hubs):
                writes += ask(self.web, "put_each", "counted", 10, 1)
                self.assertLess(writes, 10_000)
            sent = [body for _, body in requests]
            self.assertEqual(sum("h/notes" in keys_of(body) for body in sent), writes)
            return sent.count({"key": encoded("writer")}) < writes and not any(keys_of(each, "request_range") for each in sent)
        with self.tap.using(record):
            until(is_frugal, "writes need no read of the term, and make no coordinator read the documents")

    def lose_responses(self):
        term = self.stored("writer")
        for key, response in (("closed", None), ("timed out", timed_out())):
            def lose(*request, response=response):
                etcd_response(*request)
                return response
            with self.tap.once(puts(key), lose):
                self.assertEqual(ask(self.web, "store_put", key, 1, "")["reason"], "outcome_unknown")
            self.assertEqual(ask(self.web, "store_get", key)[0], 1)
            self.assertEqual(self.stored("e/notes/" + key)["version"], "1", "etcd has written it once")
        self.assertEqual(self.stored("writer"), term, "the writer has not stepped down")

    def delay_a_transaction(self):
        with self.tap.once(puts("late"), timed_out) as caught:
            self.assertEqual(ask(self.web, "store_put", "late", 1)["reason"], "outcome_unknown")
        self.assertEqual(ask(self.web, "store_get", "late"), [None, ""])
        machine, transaction = caught[0]
        self.assertFalse(etcd(machine, "kv/txn", **transaction).get("succeeded"), "a read has shown that it did not happen")

    def fail_the_file_after_a_commit(self):
        writer = self.writer()
        with contextlib.closing(sqlite3.connect(writer.state / "stores/notes.db", isolation_level=None)) as database:
            database.execute("BEGIN IMMEDIATE")
            version = ask(self.web, "store_put", "unsaved", 1)
            until(lambda: "reading the commit from etcd again" in writer.text(), self.logs)
        self.assertEqual(ask(self.web, "store_get", "unsaved"), [1, version])
        self.assertEqual(saved(writer)["unsaved"], [version, 1])

    def fill_half_of_the_quota(self):
        def exaggerate(machine, path, body):
            status, document = etcd_response(machine, path, body)
            return status, document | ({"dbSizeInUse": str(1 << 30)} if path == "maintenance/status" else {})
        with self.tap.using(exaggerate):
            until(lambda: "etcd is too full" in self.hub.ran("status").stdout, self.logs)
            self.assertIn("half of its quota", ask(self.web, "store_put", "more", 1)["message"])
            ask(self.web, "store_delete", "closed")
            self.assertEqual([self.stored("e/notes/more"), self.stored("e/notes/closed")], [None, None])
            self.hub.run("user", "add", "eve")
        until(lambda: isinstance(ask(self.web, "store_put", "more", 1), str), self.logs)

    def replace_writer_by(self, follower):
        """The old writer cannot read its store meanwhile, so the follower has only etcd to learn from."""
        writer = self.writer(self.others(follower)[0])
        values_read = []

        def hide(machine, path, body):
            if machine is not follower and "h/notes" in keys_of(body) + keys_of(body, "request_range"):
                return timed_out()
            status, document = etcd_response(machine, path, body)
            if any(key.startswith("e/") for key in keys_of(body, "request_range")):
                values_read.extend(row for each in document.get("responses", ())
                                   for row in each["response_range"].get("kvs", ()) if "value" in row)
            return status, document
        keys = ask(self.web, "scan_keys")
        expected, notes = saved(writer), notes_of(writer)
        with self.tap.using(hide):
            self.assertEqual(ask(self.web, "store_put", "never", 1)["reason"], "outcome_unknown")
            follower.start("coordinator")
            self.wait_for_all()
            member = etcd(follower, "maintenance/status")["header"]["member_id"]
            etcd(self.writer(), "maintenance/transfer-leadership", targetID=member)
            self.assertEqual(ask(self.web, "scan_keys"), keys)
        until(lambda: self.writer() is follower, self.logs, 10)  # the others learn of it at their next poll of etcd
        self.assertEqual(saved(follower), expected)
        until(lambda: all(saved(each) == expected for each in self.hubs), self.logs)
        self.assertEqual([file for each in self.hubs for file in each.state.glob("superseded/*")], [], "nothing was lost")
        self.assertEqual(notes_of(follower), notes)
        return len(values_read)

    def elect_a_follower_that_has_missed_deletions(self):
        writer = self.writer()
        follower = self.others(writer)[0]
        until(lambda: saved(follower) == saved(writer), self.logs)
        follower.stop(signal.SIGKILL)
        self.assertEqual([ask(self.web, "delete_all", prefix) for prefix in ("row/0001", "row/0024")], [100, 100])
        ask(self.web, "fill", "row/", 30, 10)
        etcd(writer, "kv/compaction", revision=etcd(writer, "maintenance/status")["header"]["revision"], physical=True)
        self.assertIn(self.replace_writer_by(follower), range(30, 100), "only the newer entries are read")

    def elect_a_follower_with_a_damaged_file(self):
        follower = self.others(self.writer())[0]
        follower.stop()
        for file in follower.state.glob("stores/notes.[ds]*"):
            file.write_bytes(b"damaged!" * 1000)
        self.assertGreater(self.replace_writer_by(follower), 2300)

    def keep_the_writer_from_saving(self):
        writer = self.writer()
        with contextlib.closing(sqlite3.connect(writer.state / "stores/notes.db", isolation_level=None)) as database:
            database.execute("BEGIN IMMEDIATE")
            version = ask(self.web, "store_put", "handed over", 1)
            # Two attempts to save wait 10 s each for the lock, and only then is another writer elected.
            until(lambda: ask(self.web, "store_get", "handed over") == [1, version], self.logs, 60)
            until(lambda: self.writer() is not writer, self.logs, 10)
        until(lambda: all("handed over" in saved(each) for each in self.hubs), self.logs)

    def lose_the_store_in_etcd(self):
        writer = self.writer()
        good = saved(writer)
        etcd(writer, "kv/deleterange", key=encoded("h/notes"))
        self.assertEqual(ask(self.web, "store_put", "more", 2)["error"], "unavailable")
        self.assertEqual(ask(self.web, "store_get", "more")["reason"], "store_damaged")
        until(lambda: "missing in etcd" in writer.ran("status").stdout, self.logs)
        self.assertEqual([saved(each) for each in self.hubs], [good] * 3)
        writer.run("store", "rm", "notes", "--yes")
        version = ask(self.web, "store_put", "new", 1)
        until(lambda: all(saved(each) == {"new": [version, 1]} for each in self.hubs), self.logs)
        self.assertIsNone(self.stored("e/notes/more"))
        writer.run("store", "rm", "notes", "--yes")
        self.assertIsNone(self.stored("e/notes/new"))


if __name__ == "__main__":
    unittest.main()
