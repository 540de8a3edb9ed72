"""logs --journal with a scripted journalctl. tests/machines/journal_test.py has the real one."""

import pathlib
import unittest

from session import StubNode, run, start
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until

# That of systemd 239. With --follow it writes entries as fast as they are read.
JOURNALCTL = r"""#!/bin/sh
entry() { printf '__CURSOR=s=1;i=%x;t=0\n__REALTIME_TIMESTAMP=1798319369123456\nMESSAGE=%s %s\n\n' "$1" "$1" "$padding"; }
case "$*" in *--namespace*) echo "journalctl: unrecognized option '--namespace=*'" >&2; exit 1 ;; esac
echo "Hint: You are currently not seeing messages from other users and the system." >&2
entry 1
case "$*" in *--follow*) ;; *) exit ;; esac
echo $$ >"${0%/*}/pid"
padding=$(printf %08000d 0) n=1
while n=$((n + 1)); do entry $n; done
"""


class Journal(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folders = Folders()
        cls.addClassCleanup(cls.folders.close)
        cls.programs = cls.folders.path / "programs"
        cls.programs.mkdir()
        cls.node = Node(folders=cls.folders, env={"PATH": str(cls.programs)})
        cls.addClassCleanup(cls.node.close)
        cls.env = {"P2P_COORD": f"{LOOP}:{cls.node.port}"}

    def install(self):
        program = self.programs / "journalctl"
        program.write_text(JOURNALCTL)
        program.chmod(0o755)
        self.addCleanup(program.unlink)

    def logs(self, *words):
        return run(self.folders, "logs", *words, env=self.env)

    def test_a_machine_without_a_journal_is_named(self):
        done = self.logs("--journal")
        self.assertEqual((done.code, done.out), (7, ""))
        self.assertEqual(done.err, f"not included: {self.node.id}: the machine has no journal: journalctl is not installed\n")

    def test_a_part_of_the_journal_is_shown_with_a_warning(self):
        self.install()
        done = self.logs("--journal", "-o", "json")
        self.assertEqual((done.code, done.json["entries"][0]["timestamp"]), (7, "2026-12-26T21:09:29.123456Z"))
        self.assertIn(f"incomplete: {self.node.id}: the node may read only its own user's part", done.err)

    def test_a_slow_reader_makes_journalctl_wait_and_misses_nothing(self):
        self.install()
        with start(self.folders, "logs", "--journal", "-f", env=self.env) as process:
            try:
                numbers = [process.stdout.readline().split(" | ")[4].split()[0] for _ in range(2)]
                child = pathlib.Path("/proc", (self.programs / "pid").read_text().strip())
                sizes = []
                until(lambda: sizes.append((child / "io").read_text()) or sizes[-5:] == [sizes[-1]] * 5, "journalctl waits")
                numbers += [process.stdout.readline().split(" | ")[4].split()[0] for _ in range(1200)]
            finally:
                process.kill()
        self.assertEqual(numbers, [str(n + 1) for n in range(1202)])
        until(lambda: not child.exists(), "journalctl has ended")

    def test_it_requires_the_admin_role(self):
        self.assertEqual(self.node.get("/cluster/journal", role="operator").status, 403)
        self.assertEqual(self.node.rpc("system/read_journal", role="operator").status, 403)

    def test_wrong_options_are_refused(self):
        for words, text in ((["--priority", "loud"], "priority: expected"), (["--unit", "a b"], "unit: expected"),
                            (["--journal", "--level", "warn"], "use --priority"), (["--until", "1h"], "only to the journal"),
                            (["--journal", "-f", "--until", "1h"], "until: not valid")):
            done = self.logs(*words)
            self.assertEqual((done.code, done.out), (2, ""), done)
            self.assertIn(text, done.err)

    def test_an_unreachable_machine_is_named_once(self):
        account = {"node_id": "web-2", "outcome": "unreachable", "error": {"message": "web-2: cannot connect"}}
        with StubNode(lambda *_: (200, {"entries": [], "nodes": [account], "next_cursor": None})) as stub:
            done = self.logs("--journal", "--coord", stub.at)
        self.assertEqual((done.code, done.err), (7, "not included: web-2: cannot connect\n"))

    def test_a_lost_connection_while_following_gives_no_advice_about_calls(self):
        row = b'{"node": "web-2", "outcome": "unreachable", "reason": "web-2: the method may have run"}\n'
        with StubNode(lambda *_: (200, row, {"Content-Type": "application/x-ndjson"})) as stub:
            done = self.logs("--journal", "-f", "--coord", stub.at)
        self.assertIn("--- web-2 is not followed for now: it cannot be reached ---\n", done.err)


if __name__ == "__main__":
    main()
