"""A node's history: what it measures, its file, and `history`."""

import csv
import struct
import tarfile
import time
import zlib

from session import run
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import main
from testbed.wire import LOOP, until

WEEK, RECORD = 7 * 24 * 60, 76


def record(minute, cpu):
    """The format of the file, written independently of the program."""
    body = struct.pack("<HHI16f", 1, 60_000, minute, cpu, cpu, *[50.0] * 4, *[123456789012.0] * 10)
    return body + struct.pack("<I", zlib.crc32(body))


def known(values):
    return [value for value in values if value is not None]


class History(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.first = self.coordinator()
        self.second = self.worker(self.first)
        self.wait_all_see([self.first, self.second])
        self.file = self.folders.state / "nodes" / str(self.second.port) / "history"
        until(lambda: self.file.exists() and self.file.stat().st_size == WEEK * RECORD, "the file is allocated")

    def cli(self, *words):
        return run(self.folders, *words, env={"P2P_COORD": f"{LOOP}:{self.first.port}"})

    def history(self, query=""):
        return self.first.get(f"/cluster/nodes/{self.second.id}/history{query}", role="viewer")

    def restart(self):
        self.second = self.worker(self.first, port=self.second.port)
        until(lambda: self.history().status == 200, "the node is back")

    def test_what_a_node_measures_survives_a_restart_and_is_in_a_backup(self):
        def measured():
            series = self.history().json["series"]
            return known(series["cpu_percent"]["avg"]) and series

        before = until(measured, "the first values")
        memory = self.second.call("system/get_system_metrics")["memory_percent"]
        self.assertAlmostEqual(known(before["memory_percent"]["avg"])[-1], memory, delta=15)
        self.second.stop()
        self.wait_status(self.first, self.second, "left")
        self.assertEqual(self.history().code, "node_unreachable")
        archive = self.folders.path / "backup.tar.gz"
        self.assertEqual(self.cli("backup", archive, "--state-dir", self.folders.state).code, 0)
        with tarfile.open(archive) as backup:
            name = next(name for name in backup.getnames() if name.endswith(f"{self.second.port}/history"))
            self.assertEqual(backup.extractfile(name).read(), self.file.read_bytes())
        self.restart()
        after = self.history().json["series"]
        for name, series in before.items():
            self.assertGreaterEqual(max(known(after[name]["max"])), 0.999 * max(known(series["max"])), name)

    def test_a_week_keeps_its_peak_its_gaps_and_its_damage_in_every_form(self):
        now = int(time.time() // 60)
        data = bytearray(WEEK * RECORD)
        for ago in range(10, WEEK - 10):
            if not 3000 <= ago < 4000:
                at = (now - ago) % WEEK * RECORD
                data[at:at + RECORD] = record(now - ago, 97.0 if ago == 5000 else 2.0)
        data[(now - 20) % WEEK * RECORD + 9] ^= 1
        self.file.write_bytes(data)

        minutes = self.history("?since=7d&until=5m&step=1m").json
        self.assertEqual(len(known(minutes["series"]["cpu_percent"]["max"])), WEEK - 20 - 1000 - 1)
        self.assertEqual((minutes["damaged_records"], minutes["clamped"]), (1, False))
        done = self.cli("history", self.second.id, "--since", "30d", "--until", "5m")
        self.assertRegex(done.out, r"\ncpu +2% +2% +97% +▁+█▁+ +▁+ ?\n", done)
        self.assertIn("for 7 days", done.err)
        self.assertIn("damaged records in the history file are shown as gaps: 1", done.err)
        done = self.cli("history", self.second.id, "--since", "7d", "--until", "5m", "--step", "1d", "-o", "csv")
        self.assertEqual([float(row[2]) for row in list(csv.reader(done.lines))[1:] if row[2]].count(97), 1, done)

        for query in ("?step=90s", "?since=soon", "?until=9d", "?sinse=1h"):
            self.assertEqual(self.history(query).status, 400, query)
        self.assertEqual(self.first.get("/cluster/nodes/nobody/history").code, "node_not_found")
        self.assertEqual(self.first.request("GET", f"/cluster/nodes/{self.first.id}/history").status, 401)

    def test_a_file_that_cannot_be_written_is_a_problem_until_it_can(self):
        self.second.stop()
        self.file.unlink()
        self.file.mkdir(mode=0o700)
        self.second = self.worker(self.first, port=self.second.port)
        until(lambda: f"{self.second.id}: the history cannot be saved" in self.cli("status").out, self.second.log)
        self.file.rmdir()
        until(lambda: "history" not in self.cli("status").out, self.second.log)
        self.assertEqual(self.file.stat().st_size, WEEK * RECORD)


if __name__ == "__main__":
    main()
