"""cp in local mode, where all nodes share one file system. tests/machines/cp_test.py has nodes with disks of their own."""

import base64
import hashlib
import json
import os
import pathlib
import pwd
import shutil
import signal
import socket
import stat
import subprocess
import tempfile
import unittest
import urllib.parse

from fleet import Fleet
from random_trees import ACL, describe, make_tree
from session import start
from testbed.local.node import main
from testbed.wire import LOOP, until


def tree(root):
    """What is in a folder, by relative path."""
    def contents(path):
        return os.readlink(path) if path.is_symlink() else None if path.is_dir() else path.read_bytes()
    return {str(path.relative_to(root)): contents(path) for path in root.rglob("*")}


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


class Copying(Fleet):
    def setUp(self):
        os.umask(0o022)
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.place.chmod(0o755)
        self.here, self.there = self.place / "here", self.place / "there"
        self.here.mkdir()
        self.there.mkdir()
        self.file, self.copy, self.node = self.here / "app.conf", self.there / "app.conf", self.ids[0]
        self.file.write_text("port 80\n")

    def row(self, *words, code=0, **more):
        done = self.cli("cp", *words, "--node", self.node, "-o", "json", **more)
        self.assertEqual(done.code, code, done)
        return done.json["nodes"][0]

    def push(self, *words, **more):
        return self.row(self.file, f":{self.there}/", *words, **more)

    def test_two_sources_with_the_same_target_are_reported_and_the_first_one_is_kept(self):
        other = self.place / "other"
        other.mkdir()
        (other / "app.conf").write_text("port 81\n")
        self.assertEqual(self.row(f"{self.here}/", f"{other}/", f":{self.there}/", code=7)["status"], "failed")
        self.assertEqual(self.copy.read_text(), "port 80\n")

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_new_target_folder_gets_the_mode_of_its_source_and_the_wanted_owner(self):
        self.here.chmod(0o700)
        self.row(f"{self.here}/", f":{self.there}/new/", "--owner", "nobody")
        self.assertEqual((mode(self.there / "new"), (self.there / "new").owner()), (0o700, "nobody"))
        self.row(self.file, f":{self.there}/keys/", "--owner", "nobody")
        self.assertEqual((self.there / "keys").owner(), "nobody")

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_file_loses_its_set_user_id_bit_with_its_owner(self):
        for contents in "port 80\n", "port 81\n":
            self.copy.write_text(contents)
            os.chown(self.copy, pwd.getpwnam("nobody").pw_uid, -1)
            self.copy.chmod(0o4755)
            self.assertIn("mode 4755 -> 0755", self.push("--owner", "root")["files"][0]["detail"])
            self.assertEqual((mode(self.copy), self.copy.owner()), (0o755, "root"))

    def test_the_contents_of_a_private_folder_are_fetched_into_a_private_folder(self):
        self.here.chmod(0o700)
        self.row(f":{self.here}/", f"{self.there}/")
        self.assertEqual((mode(self.there / self.node), os.listdir(self.there / self.node)), (0o700, ["app.conf"]))

    def test_special_bits_of_a_source_are_not_copied_and_the_user_is_told(self):
        self.file.chmod(0o4755)
        (self.here / "spool").mkdir()
        (self.here / "spool").chmod(0o3755)
        pushed = self.works("cp", f"{self.here}/", f"{self.node}:{self.there}").out
        fetched = self.works("cp", f"{self.node}:{self.here}/", self.place).out
        for said, folder in (pushed, self.there), (fetched, self.place):
            self.assertIn("app.conf: new file, without the set-user-ID bit of its source", said)
            self.assertIn("spool: new folder, without the set-group-ID and sticky bits of its source", said)
            self.assertEqual((mode(folder / "app.conf"), mode(folder / "spool")), (0o755, 0o755))
        self.copy.unlink()
        self.assertEqual(self.push("--mode", "4755")["files"][0]["detail"], "new file")
        self.assertEqual(mode(self.copy), 0o4755)

    @unittest.skipUnless(shutil.which("rsync"), "needs rsync")
    def test_every_difference_from_rsync_is_reported_or_in_the_guide(self):
        for seed in range(int(os.environ.get("P2P_COPY_SEEDS", "8"))):
            with self.subTest(seed=seed):
                self.compare_with_rsync(self.place / str(seed), seed, is_upload=seed % 2 == 0, in_place=seed % 4 > 1)

    def compare_with_rsync(self, place, seed, is_upload, in_place):
        source = make_tree(place / "source", f"source {seed}")
        target, other = (make_tree(place / name, f"target {seed}") for name in ("cp", "rsync"))
        subprocess.run(["rsync", "-rl", "--checksum", "--sparse", *["--inplace"] * in_place, source, other], check=True)
        words = [source, f"{self.node}:{target}"] if is_upload else [f"{self.node}:{source}", target]
        words += ["-r", *["--in-place"] * in_place]
        before, planned = describe(place / "cp"), self.works("cp", *words, "--dry-run").out.splitlines()
        self.assertEqual(describe(place / "cp"), before)
        lines = self.works("cp", *words).out.splitlines()[:-1]
        self.assertLessEqual(set(lines), set(planned))
        reports = dict(line.split(": ", 2)[1:] for line in lines)
        ours, theirs = describe(place / "cp"), describe(place / "rsync")
        self.assertEqual(set(ours), set(theirs))
        for path, entry in ours.items():
            old, said, expected = before.get(path, {}), reports.get(f"{place}/cp/{path}", ""), theirs[path]
            if path.startswith("tree/") and old.get("names", 1) > entry.get("names", 1):
                self.assertIn("hard links", said, path)
            if "link" in old and entry != old:
                self.assertIn("in place of a link", said, path)
                behind = before.get(os.path.normpath(f"{path}/../{old['link']}"))
                if behind and "contents" in entry:  # in the guide: file in place of a link
                    self.assertEqual((entry["mode"] & ~behind["mode"], ACL in entry), (0, ACL in behind), path)
                    expected |= {"mode": expected["mode"] & behind["mode"], ACL: entry.get(ACL)}
            elif "contents" in old and "contents" in entry:  # in the guide: ACL of a replaced file
                expected |= {"mode": old["mode"], ACL: old.get(ACL)}
            self.assertEqual({ACL: None} | entry, {ACL: None} | expected, path)

    def test_a_file_that_its_validator_has_changed_is_not_installed(self):
        for command in "true >%s", "sed -i s/80/81/ %s":
            self.push("--validate", command, code=7)
            self.assertFalse(self.copy.exists())

    def test_only_a_valid_file_is_installed_and_each_old_one_is_kept(self):
        folder = self.there / "it's $odd"
        folder.mkdir()
        (folder / "app").write_text("old")
        (folder / "app").chmod(0o700)
        for words in (self.file, f":{folder}/app"), (f":{self.file}", folder / "app"):
            words, before = (*words, "--validate", "'%s'", "--backup"), tree(folder)
            self.file.write_text("#!/bin/sh\necho bad port; exit 3\n")
            for more in (), ("--dry-run",), ("--in-place",):
                self.assertIn("status 3: bad port", self.row(*words, *more, code=7)["files"][0]["detail"])
            self.file.write_text(f"#!/bin/sh\n#{str(len(before)) * 2_000_000}\n")
            self.row(*words, "--dry-run")
            self.assertTrue(tree(folder) == before)
            self.row(*words)
            self.assertTrue(tree(folder) == before | {"app": self.file.read_bytes(), f"app.~{len(before)}~": before["app"]})
        self.assertEqual(mode(folder / "app.~1~"), 0o700)
        self.assertIn("validate", str(self.coordinator.audit(starts=True)))

    def check_shared_target(self, words, first, later, old):
        for texts in ("one", "two"), ("old", "two"), ("one", "old"), ("longer", "LONGER"), ("longer", "longer"):
            for name, text in zip((first, later), texts):
                (self.here / name).parent.mkdir(parents=True, exist_ok=True)
                (self.here / name).write_text(text)
            if old:
                (self.there / first).write_text(old)
            else:
                shutil.rmtree((self.there / first).parent, ignore_errors=True)
            for more in ("--dry-run",), ():
                row = self.row(*words, *more, code=0 if texts[0] == texts[1] else 7)
                if texts[0] != texts[1]:
                    self.assertRegex(str(row), f"{self.there / later}: not written.* same file as {self.there / first},")
            self.assertEqual((self.there / first).read_text(), texts[0])

    def test_two_hard_links_are_not_written_with_different_contents(self):
        (self.there / "a").touch()
        os.link(self.there / "a", self.there / "b")
        for paths in (f"{self.here}/", f":{self.there}/"), (f":{self.here}/", f"{self.place}/"):
            self.check_shared_target((*paths, "--in-place", "--backup"), "a", "b", "old")
            self.assertEqual({path.read_text() for path in self.there.glob("*~")}, {"old"})
            self.there = self.there.rename(self.place / self.node)

    def test_two_links_to_one_file_are_not_written_with_different_contents(self):
        words = f"{self.here}/", f":{self.there}/", "--follow-links"
        (self.there / "b").symlink_to("a")
        self.check_shared_target(words, "a", "b", "old")
        (self.there / "c").mkdir()
        (self.there / "d").symlink_to("c")
        self.check_shared_target(words, "c/new/x", "d/new/x", None)
        (self.there / "a").unlink()
        (self.here / "b").write_text("dangling")
        for more in ("--dry-run",), ():
            self.row(*words, *more, code=7)
        (self.here / "a").unlink()
        (self.here / "a").symlink_to("app.conf")
        self.assertIn("same file", str(self.row(*words, code=7)))

    def test_a_copy_to_one_node_makes_one_request_before_its_channel(self):
        for number in range(300):   # more offers than fit into the request
            (self.here / str(number)).write_text(str(number))
        done = self.works("cp", f"{self.here}/", f":{self.there}/", "--node", self.node, "--verbose")
        self.assertEqual(done.err.count("GET /"), 1, done)
        self.assertEqual(tree(self.there), tree(self.here))

    def test_a_node_takes_valid_first_frames_from_the_request_and_says_so(self):
        offer = json.dumps({"op": "folder", "path": "early", "mode": 0o755}).encode()
        valid = base64.urlsafe_b64encode(b"M" + len(offer).to_bytes(4, "big") + offer).decode().rstrip("=")
        params = urllib.parse.quote(json.dumps({"to": str(self.there), "kind": "folder"}))
        token = self.coordinator.token("admin")
        for frames in (valid + "!", "A" * 8004, valid):
            with socket.create_connection((LOOP, self.coordinator.port), 60) as link, link.makefile("rb") as response:
                link.sendall(f"GET /channels/{self.node}/files?params={params} HTTP/1.1\r\nHost: {LOOP}\r\n"
                             f"Authorization: Bearer {token}\r\nConnection: Upgrade\r\nUpgrade: p2p-channel/1\r\n"
                             f"X-P2P-First-Frames: {frames}\r\n\r\n".encode())
                head = b"".join(iter(lambda: response.readline().strip(), b""))
                link.sendall(b"E\0\0\0\0")
                self.assertEqual(response.read()[-5:], b"E\0\0\0\0", head)
            self.assertEqual([b"x-p2p-first-frames" in head, (self.there / "early").exists()], [frames == valid] * 2)

    def test_a_failed_batch_stops_the_copy(self):
        done = self.cli("cp", self.file, f":{self.copy}", "--yes", "--batch", "2",
                        "--validate", f"cat %s >>{self.there}/log; false")
        self.assertEqual((done.code, tree(self.there)), (7, {"log": b"port 80\n" * 2}))
        self.assertIn("2 failed, 1 skipped", done.err)
        self.works("cp", self.file, f":{self.copy}", "--yes", "--batch", "10%")

    def test_links_at_the_target_are_followed_on_request(self):
        real = self.place / "real"
        real.mkdir()
        self.copy.symlink_to("../real/conf")
        self.push("--follow-links", code=7)
        (real / "conf").touch()
        (self.here / "sub").mkdir()
        (self.here / "sub/new").write_text("new")
        (self.there / "sub").symlink_to(real)
        self.row(f"{self.here}/", f":{self.there}", "--follow-links")
        self.assertEqual(tree(real), {"conf": b"port 80\n", "new": b"new"})
        self.row(f":{real}/new", self.copy, "--follow-links")
        self.assertEqual((real / "conf").read_text(), "new")
        self.assertEqual(self.cli("cp", f"{self.node}:{self.here}/", self.there, "--follow-links").code, 2)

    def test_a_dollar_sign_that_begins_no_variable_is_part_of_the_name(self):
        self.row(self.file, f":{self.there}/print$/")
        self.assertEqual(tree(self.there), {"print$": None, "print$/app.conf": b"port 80\n"})

    def test_a_target_is_not_taken_literally_by_mistake(self):
        for name in "$USER/", "*/conf/", "$USER/file", "${USER}/print$/":
            self.assertIn("--literal", self.row(self.file, f":{self.there}/{name}", code=7)["error"]["detail"])
        self.assertIn("no user", self.row(self.file, ":~nobody-here/", "--dry-run", code=7)["error"]["detail"])
        me = pwd.getpwuid(os.geteuid())
        self.row(self.file, f":~{me.pw_name}/{os.path.relpath(self.there, os.path.realpath(me.pw_dir))}/$a/", "--literal")
        self.assertEqual(tree(self.there), {"$a": None, "$a/app.conf": b"port 80\n"})

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_dry_run_fails_on_a_file_that_can_only_be_written_in_place(self):
        for folder_mode in 0o755, 0o777:
            self.there.chmod(folder_mode)
            self.copy.write_text("a longer old text")
            self.copy.chmod(0o666)
            for more in ("--dry-run",), ():
                self.push("--as", "nobody", *more, code=7)
                self.push("--as", "nobody", "--in-place", "--mode", "600", *more, code=7)
                self.push("--as", "nobody", "--in-place", *more)
            self.assertEqual(tree(self.there), tree(self.here))

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_lost_capabilities_are_reported(self):
        self.copy.touch()
        for more in ("--dry-run",), (), ("--owner", "nobody"):
            os.setxattr(self.copy, "security.capability", bytes([1, 0, 0, 2, 0, 4]) + bytes(14))
            self.assertIn("loses its capabilities", self.works("cp", self.file, f"{self.node}:{self.copy}", *more).out)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_the_link_of_another_user_does_not_choose_the_owner(self):
        (bait := self.copy.with_name("bait")).touch(0o640)
        self.copy.symlink_to(bait)
        for path in bait, self.copy:
            os.lchown(path, 65534, 65534)
        self.works("cp", self.file, f"{self.node}:{self.copy}")
        self.assertEqual((self.copy.lstat().st_uid, self.copy.lstat().st_mode & 0o077), (0, 0))

    def test_a_closed_input_replaces_nothing(self):
        self.copy.write_text("whole")
        with start(self.folders, "cp", "-", f"{self.node}:{self.copy}", env=self.environment(),
                   prepare=lambda: os.close(0)) as process:
            process.communicate(timeout=30)
        self.assertEqual((process.returncode, self.copy.read_text()), (7, "whole"))

    def test_input_that_ends_with_an_interrupt_replaces_nothing(self):
        self.copy.write_text("whole")
        with start(self.folders, "cp", "-", f":{self.copy}", "--node", self.node, env=self.environment(),
                   stdin=subprocess.PIPE) as process:
            process.stdin.write("half" * 100_000)
            process.stdin.flush()
            process.send_signal(signal.SIGINT)
            process.communicate(timeout=30)
        self.assertNotEqual(process.returncode, 0)
        self.assertEqual(self.copy.read_text(), "whole")

    def test_a_file_is_replaced_atomically_keeps_its_mode_and_is_then_skipped(self):
        self.copy.write_text("port 81\n")
        self.copy.chmod(0o640)
        with self.copy.open() as reader:
            row = self.push()
            self.assertEqual(reader.read(), "port 81\n")
        self.assertEqual((row["status"], row["files"][0]["sha256"]), ("changed", hashlib.sha256(b"port 80\n").hexdigest()))
        self.assertEqual((tree(self.there), mode(self.copy)), (tree(self.here), 0o640))
        inode, row = self.copy.stat().st_ino, self.push()
        self.assertEqual((row["status"], row["bytes"], self.copy.stat().st_ino), ("unchanged", 0, inode))
        self.assertEqual(self.push("--mode", "600")["files"][0]["detail"], "mode 0640 -> 0600")
        self.assertEqual(mode(self.copy), 0o600)

    def test_a_tree_with_odd_names_arrives_in_both_directions(self):
        (self.here / "a/empty").mkdir(parents=True)
        for name in ("with space", "line\nbreak", "100%25", "-n", "привет", os.fsdecode(b"\xff\xfe"), "x" * 255):
            (self.here / "a" / name).write_bytes(os.fsencode(name))
        (self.here / "nothing").touch(0o755)
        (self.here / "large").write_bytes(os.urandom(3_000_000))
        (self.here / "link").symlink_to("a")
        (self.here / "dangling").symlink_to("/no/such/file")
        self.row(self.here, f":{self.there}")
        self.assertEqual((tree(self.there / "here"), mode(self.there / "here/nothing")), (tree(self.here), 0o755))
        self.assertEqual(self.row(f"{self.here}/", f":{self.there}/here")["status"], "unchanged")
        self.works("cp", f":{self.there}/here", f"{self.place}/back/", "--role", "worker")
        for node in self.ids:
            self.assertEqual(tree(self.place / "back" / node / "here"), tree(self.here))

    def test_a_special_file_is_reported_and_the_rest_is_copied(self):
        os.mkfifo(self.here / "pipe")
        done = self.cli("cp", f"{self.here}/", f"{self.node}:{self.there}")
        self.assertEqual(done.code, 7, done)
        self.assertIn(f"{self.node}: {self.here}/pipe: not copied, because it is a named pipe", done.err)
        self.assertEqual(list(tree(self.there)), ["app.conf"])
        self.assertIn("not replaced", self.row(self.file, f":{self.here}/pipe", code=7)["files"][0]["detail"])

    def test_a_dry_run_shows_the_diff_and_writes_nothing(self):
        self.copy.write_text("port 81\x1b[2J\n")
        (self.here / "new").mkdir()
        (self.here / "new/file").write_text("a\n")
        before = tree(self.there)
        done = self.works("cp", f"{self.here}/", f":{self.there}", "--node", self.node, "--dry-run", "--diff", "--mode", "0640")
        self.assertIn(f"{self.node}: {self.copy}: contents, mode 0644 -> 0640\n@@ -1,1 +1,1 @@\n-port 81\\u001b[2J\n+port 80\n",
                      done.out)
        self.assertEqual(self.row(self.here, f":{self.there}/missing", "--dry-run")["changed"], 4)
        self.assertEqual((tree(self.there), mode(self.copy)), (before, 0o644))
        self.copy.write_text("port 81\n")
        self.assertEqual(self.push("--dry-run")["status"], "changed")
        self.assertIn("-port 81\n", self.push("--diff")["files"][0]["diff"])
        self.assertEqual(self.push("--dry-run")["status"], "unchanged")

    def test_standard_streams_are_copied_and_contents_reach_no_log(self):
        secret = os.urandom(8).hex()
        self.assertEqual(self.row("-", f":{self.copy}", "--diff", stdin=secret)["status"], "changed")
        self.assertEqual(self.row("-", f":{self.copy}", stdin=secret)["status"], "unchanged")
        self.assertEqual(self.works("cp", f"{self.node}:{self.copy}", "-").out, secret)
        self.works("cp", "-", f":{self.copy}", "--role", "worker", stdin=secret * 100_000)
        self.assertEqual(tree(self.there), {"app.conf": secret.encode() * 100_000})
        self.assertIn("MemTotal", self.works("cp", f"{self.node}:/proc/meminfo", "-").out)
        self.assertEqual(self.cli("cp", f"{self.node}:{self.there}", "-").code, 7)
        self.assertIn(str(self.copy), str(self.coordinator.audit(starts=True)))
        for path in self.folders.path.rglob("*"):
            self.assertFalse(path.is_file() and secret.encode() in path.read_bytes(), path)

    def test_a_glob_is_expanded_on_the_node_and_a_missing_file_fails(self):
        (self.here / "other.txt").touch()
        self.works("cp", f"{self.node}:{self.here}/*.conf", self.there)
        for missing in ("*.log", "missing"):
            self.assertEqual(self.row(f":{self.here}/{missing}", self.there, code=7)["failed"], 1)
        self.assertEqual(list(tree(self.there)), ["app.conf"])
        self.assertIn("there/no: ", self.row(self.file, f":{self.there}/no/such/", code=7)["error"]["detail"])

    def test_an_interrupted_copy_leaves_the_old_file_and_resumes(self):
        size = 400 << 20
        os.truncate(self.file, size)
        self.copy.write_text("old")
        with start(self.folders, "cp", self.file, f"{self.node}:{self.copy}", env=self.environment()) as process:
            until(lambda: any(part.stat().st_size for part in self.there.glob(".p2p-part-*")), "the copy has begun")
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(30), 130)
        part, = self.there.glob(".p2p-part-*")
        subprocess.run(["flock", part, "true"], check=True, timeout=60)  # the task has ended
        self.assertEqual(self.copy.read_text(), "old")
        self.assertLess(self.push()["bytes"], size)
        self.assertEqual((os.listdir(self.there), self.copy.stat().st_size), (["app.conf"], size))

    def test_a_terminal_shows_progress(self):
        screen = self.screen("cp", "-", f"{self.node}:{self.copy}")
        screen.type("abc\n")
        screen.wait_for(r"4 B, .*/s, 0 of 1 node done")
        screen.type("\x04")
        self.assertEqual((screen.end(), self.copy.read_text()), (0, "abc\n"))

    def test_unclear_arguments_change_nothing(self):
        target, node = f":{self.there}/", ("--node", self.node)
        for words in ((self.file, target), (self.file, self.there), (target, target, *node), ("-", target, *node),
                      (self.here / "missing", target, *node), (self.file, self.file, target, *node),
                      (self.file, target, "--mode", "u+x", *node), (self.file, self.node + target, *node),
                      (f":{self.file}", self.copy, "--role", "worker"), (f":{self.file}", "-", "--role", "worker")):
            self.assertEqual(self.cli("cp", *words).code, 2, words)
        self.assertEqual(self.cli("cp", self.file, target, "--node", "none-*").code, 8)
        self.assertIn("no user nobody-here", self.push("--owner", "nobody-here", code=7)["error"]["detail"])
        self.assertEqual(tree(self.there), {})
        self.assertEqual(len(self.works("cp", self.file, target, "--yes", "-o", "json").json["nodes"]), 3)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_files_are_opened_as_the_account_and_keep_their_owner(self):
        self.assertIn("denied", self.push("--as", "nobody", code=7)["files"][0]["detail"])
        self.push("--owner", "daemon:4321", "--mode", "0600")
        self.assertIn("denied", self.row(f":{self.copy}", self.here, "--as", "nobody", code=7)["files"][0]["detail"])
        os.setxattr(self.copy, "user.note", b"kept")
        self.file.write_text("port 443\n")
        self.push()
        facts, note = self.copy.stat(), os.getxattr(self.copy, "user.note")
        self.assertEqual((facts.st_uid, facts.st_gid, mode(self.copy), note, self.copy.read_text()),
                         (pwd.getpwnam("daemon").pw_uid, 4321, 0o600, b"kept", "port 443\n"))


if __name__ == "__main__":
    main()
