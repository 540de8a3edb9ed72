"""A store is converted in etcd, moves out of it and into it again, and the writer is killed on the way.

With P2P_LONG_TESTS=1 it is killed before and after each step, and the store exceeds both of its limits."""

import contextlib
import json
import signal
import sqlite3
import unittest
import zlib

from etcd_tap import encoded, etcd, etcd_response, keys_of, start_tapped
from testbed.network.quorum import IS_LONG, QuorumCase
from testbed.network.store_kit import allow_conversion, ask, deploy, forbid_conversion, is_converted, saved, writing
from testbed.wire import until


def clears(body):
    return "e/notes/" in keys_of(body, "request_delete_range")


def copies(body):
    return "e/notes/row/000300" in keys_of(body)


def completes(body):
    return "h/notes" in keys_of(body) and body["success"][0]["request_put"]["value"]


def writes_marker(body):
    return "d/store/notes" in keys_of(body)


def removes_coordinator(body):
    return "d/access" in keys_of(body)


def kill_after(machine, path, body):
    etcd_response(machine, path, body)
    machine.stop(signal.SIGKILL)


ALL_STEPS = [(step, arrives) for step in (clears, copies, completes, writes_marker) for arrives in (False, True)]


class Moves(QuorumCase):
    def test_no_confirmed_write_is_lost(self):
        self.tap = start_tapped(self, "web")
        self.web = self.net["web"]
        forbid_conversion(self.hub)
        deploy(self.hub, "--node", "web")
        for first in range(6):
            ask(self.web, "store_write", [("put", f"row/{first:04}{n:02}", n) for n in range(100)])
        self.rows = saved(self.hub)
        self.assertEqual(len(self.rows), 600)
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        self.kill_at(ALL_STEPS if IS_LONG else [(copies, True)], lambda: allow_conversion(*self.hubs))
        until(lambda: all(is_converted(each) and saved(each) == self.rows for each in self.hubs), self.logs)
        deploy(self.writer(), "--node", "web", name="large")
        ask(self.web, "store_put", "first", 1, name="large")
        writer, removed = self.shrink()
        if IS_LONG:
            self.exceed_limits(writer)
        self.grow(writer, removed)
        if IS_LONG:
            self.shrink(is_interrupted=True)

    def kill_at(self, steps, begin, observe=lambda body: None):
        """Kills the sender of each of these transactions in turn, before or after it arrives, and starts it again."""
        remaining, killed = list(steps), []

        def handle(machine, path, body):
            observe(body)
            if not remaining or not remaining[0][0](body):
                return etcd_response(machine, path, body)
            if remaining.pop(0)[1]:
                etcd_response(machine, path, body)
            machine.stop(signal.SIGKILL)
            killed.append(machine)
            return None
        with self.tap.using(handle):
            begin()
            for step in steps:
                until(lambda: killed, lambda s=step: f"{s}{self.logs()}", 180)
                machine = killed.pop(0)
                machine.node = machine.launch(("coordinator",), {})
        self.wait_for_all()

    def shrink(self, is_interrupted=False):
        large = saved(self.writer(), "large")
        with writing(self.web, f"out{is_interrupted}/") as results:
            if is_interrupted:
                self.kill_at([(removes_coordinator, False)],
                             lambda: self.writer().ran("coordinators", "rm", self.others(self.writer())[0].name, "--yes"))
            writer = self.writer()
            removed, standby = self.others(writer)
            until(lambda: len(results) > 10, self.logs)
            confirmed = {key for key, result in list(results.items()) if isinstance(result, list)}
            with self.tap.once(removes_coordinator, kill_after if is_interrupted else etcd_response):
                status = writer.ran("coordinators", "rm", removed.name, "--yes").returncode
            self.assertEqual(status in (0, 7), not is_interrupted, self.logs())
            writer.stop(signal.SIGKILL)
            self.assertLessEqual(confirmed, set(saved(standby)))
            writer.start("coordinator")
        self.assert_retires(removed)
        self.assertEqual([saved(each, "large") == large for each in (writer, standby)], [True, True])
        return writer, removed

    def exceed_limits(self, writer):
        writer.stop()
        value = json.dumps("x" * 680)
        size = len("000000") + len(value) + 33
        with contextlib.closing(sqlite3.connect(writer.state / "stores/large.db")) as database, database:
            database.execute("UPDATE state SET keys = keys + 50100, bytes = bytes + ?, number = number + 1, head = 'merged'",
                             (50100 * size,))
            database.execute("UPDATE state SET checksum = checksum + ?",
                             (sum(zlib.crc32(f"{n:06}v{value}".encode()) for n in range(50100)),))
            database.executemany("INSERT INTO entries SELECT ?, 'v', number, ?, 0, ? FROM state",
                                 [(f"{n:06}", size, value) for n in range(50100)])
        writer.start("coordinator")

    def grow(self, writer, third):
        large = saved(writer, "large")
        self.assertEqual(len(large), 50101 if IS_LONG else 1)
        third.forget_state()

        def delete_a_copied_key(body):
            if copies(body):
                key = min(self.rows)
                if not isinstance(ask(self.web, "store_delete", key), dict):
                    del self.rows[key]
        with writing(self.web, "in/"):
            self.kill_at(ALL_STEPS if IS_LONG else [(copies, True), (writes_marker, False)], lambda: self.add(third, writer),
                         delete_a_copied_key)
        self.assertLess(len(self.rows), 600, "writes continue during the copy")
        writer = self.writer()
        expected = saved(writer)
        self.assertEqual({key: row for key, row in expected.items() if key.startswith("row/")}, self.rows)
        for name, rows in (("notes", expected), ("large", large)):
            listed = etcd(writer, "kv/range", key=encoded(f"e/{name}/"), range_end=encoded(f"e/{name}0"), keys_only=True)
            self.assertEqual([each["key"] for each in listed["kvs"]], [encoded(f"e/{name}/{key}") for key in rows])
            for file in writer.state.glob(f"stores/{name}.db*"):
                file.unlink()
            until(lambda n=name, r=rows: ask(self.web, "scan_keys", name=n) == list(r), self.logs, 60)
            until(lambda n=name, r=rows: all(saved(each, n) == r for each in self.hubs), self.logs, 60)


if __name__ == "__main__":
    unittest.main()
