"""Whatever a node sends, a download writes only verified files, and only into its target."""

import hashlib
import os
import pathlib
import random
import socket
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[1]))
from p2p_client import Channel, ConnectionLost, Forbidden, P2PError
from p2p_client.copying import _local_target
from p2p_client.download import Receiver
from p2p_client.replacing import WriteOptions
from p2p_client.target_folder import TargetFolder
from p2p_client.waiting import run_blocking
from p2p_client.wire import Wire


def file(path, content=b"new", hashed=None):
    return [{"op": "file", "id": 1, "path": path, "mode": 0o644, "size": len(content)}, {"op": "begin", "id": 1}, content,
            {"op": "end", "size": len(content), "sha256": hashlib.sha256(hashed or content).hexdigest()}]


class Download(unittest.TestCase):
    def setUp(self):
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.target, self.outside = self.place / "target", self.place / "outside"
        self.enterContext(mock.patch("os.fsync"))  # slow
        self.outside.mkdir()
        (self.outside / "x").write_text("old")

    def receive(self, script, source="/d/", node="web-1", ends=True, **options):
        ours, theirs = socket.socketpair()
        with Channel(Wire(ours, "web-1"), bytearray()) as channel, Channel(Wire(theirs, "client"), bytearray()) as sender:
            for each in script:
                (sender.send_data if isinstance(each, bytes) else sender.send_message)(each)
            if ends:
                sender.send_end()
            theirs.shutdown(socket.SHUT_WR)
            entries = []
            target = TargetFolder(str(self.target), node, True, WriteOptions(**options))
            run_blocking(Receiver(channel, entries, print, [source], target, "").receive())
        return [entry.outcome for entry in entries]

    def assert_contained(self):
        self.assertLessEqual(set(os.listdir(self.place)), {"target", "outside"})
        self.assertEqual([(path.name, path.read_text()) for path in self.outside.iterdir()], [("x", "old")])
        self.assertEqual([name for _, _, names in os.walk(self.place) for name in names if name.startswith(".p2p")], [])

    def test_only_a_dollar_sign_that_begins_a_variable_is_refused(self):
        self.assertEqual(_local_target(f"{self.target}/print$", True, {}), f"{self.target}/print$")
        self.assertRaisesRegex(P2PError, "not expanded", _local_target, f"{self.target}/$USER/print$", True, {})

    def test_paths_that_were_not_requested_are_refused(self):
        for path in ("../../outside/x", str(self.outside / "x"), "a/../../x", ".", "a//b", ""):
            self.assertRaises(Forbidden, self.receive, file(path))
        for source, path in (("/etc/motd", ".bashrc"), ("/etc/*", ".bashrc"), ("/etc/*.log", "run.sh")):
            self.assertRaises(Forbidden, self.receive, file(path), source)
        self.assertRaises(Forbidden, self.receive, [{"op": "link", "path": "motd", "text": "/etc/shadow"}], "/etc/motd")
        for node in ("..", "../outside"):
            self.assertEqual(self.receive([{"op": "folder", "path": "a"}], node=node), ["failed"])
        self.assertFalse(self.target.exists())

    def test_a_file_is_written_in_place_in_a_folder_that_is_not_writable(self):
        self.receive(file("x", b"a longer text"), node="")
        (self.target / "x").chmod(0o666)
        for folder, mode in (self.place, 0o755), (self.outside, 0o777), (self.target, 0o555):
            folder.chmod(mode)
        self.enterContext(mock.patch("p2p_client.target_folder._STAGING_FOLDER", str(self.outside)))
        if os.geteuid() == 0:
            os.seteuid(65534)
            self.addCleanup(os.seteuid, 0)
        self.assertEqual(self.receive(file("x"), node="", in_place=True, validate="grep new %s"), ["changed"])
        self.assertEqual((self.target / "x").read_text(), "new")
        self.assert_contained()

    def test_a_link_is_never_followed(self):
        script = [{"op": "link", "path": "a", "text": str(self.outside)}, {"op": "folder", "path": "a"}, file("a/x")[0],
                  {"op": "link", "path": "b", "text": str(self.outside / "x")}, *file("b")]
        self.assertEqual(self.receive(script), ["changed", "failed", "failed", "changed", "changed"])
        self.assertEqual((self.target / "web-1/b").read_text(), "new")
        self.assert_contained()

    def test_the_old_file_stays_after_a_wrong_hash_or_a_lost_connection(self):
        self.receive(file("a", b"first"))
        self.assertEqual(self.receive(file("a", hashed=b"other")), ["failed"])
        self.assertRaises(ConnectionLost, self.receive, file("a")[:3], ends=False)
        self.assertEqual((self.target / "web-1/a").read_text(), "first")
        self.assert_contained()

    def test_a_large_file_resumes_after_a_lost_connection(self):
        self.enterContext(mock.patch("p2p_client.download.MIN_RESUMED_BYTES", 4))
        for offset, content in ((3, b"abcdef"), (0, b"changed")):
            offer, begin, _, end = file("a", content)
            self.assertRaises(ConnectionLost, self.receive, [offer, begin, b"abc"], ends=False)
            with mock.patch.object(Channel, "queue_message", autospec=True, side_effect=Channel.queue_message) as sent:
                self.assertEqual(self.receive([offer, begin | {"offset": offset}, content[offset:], end]), ["changed"])
            self.assertEqual(sent.call_args.args[1],
                             {"op": "want", "id": 1, "offset": 3, "part_sha256": hashlib.sha256(b"abc").hexdigest()})
            self.assertEqual((self.target / "web-1/a").read_bytes(), content)
            self.assert_contained()

    def test_the_contents_of_a_private_folder_stay_private(self):
        self.receive([{"op": "folder", "mode": 0o700}, *file("a")])
        self.assertEqual((self.target / "web-1").stat().st_mode & 0o777, 0o700)

    def test_random_messages_stay_inside_the_target(self):
        paths = ["a", "b", "a/x", "b/x", "a/b", "a/b/x"]
        for seed in range(200):
            chance, script = random.Random(seed), []
            for path in chance.choices(paths, k=4):
                link = {"op": "link", "path": path, "text": chance.choice((str(self.outside), "../../outside/x"))}
                script += chance.choice((file(path), [link], [{"op": "folder", "path": path}], chance.sample(file(path), 2)))
            try:
                self.receive(script, node=f"node-{seed // 4}")
            except P2PError:
                pass
        self.assert_contained()
