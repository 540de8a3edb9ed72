"""backup and restore of a state directory, with good archives and bad ones."""

import io
import mmap
import os
import pathlib
import shutil
import subprocess
import tarfile
import unittest

from session import PROGRAM, CliCase, environment, run, start
from testbed.local.node import Folders, Node, main


def files_in(folder):
    """Each name below a folder with its mode and content."""
    return {str(path.relative_to(folder)): (path.lstat().st_mode, path.is_file() and path.read_bytes())
            for path in folder.rglob("*")}


def entry(name, kind=tarfile.REGTYPE, target=""):
    made = tarfile.TarInfo(name)
    made.type, made.linkname = kind, target
    return made


class Backup(CliCase):
    def setUp(self):
        self.other = Folders()
        self.addCleanup(self.other.close)
        self.archive = self.other.path / "backup.tar.gz"
        self.data = f"nodes/{self.node.port}/data/notes"

    def back_up(self, *words):
        return self.cli("backup", self.archive, "--state-dir", self.node.folders.state, *words)

    def restore(self, archive=None, *words):
        return run(self.other, "restore", archive or self.archive, "--state-dir", self.other.state, *words)

    def repacked(self, *more, without=None):
        """The backup as a plain tar archive, with further empty entries."""
        out = io.BytesIO()
        with tarfile.open(self.archive) as source, tarfile.open(fileobj=out, mode="w") as copy:
            for member in source:
                if member.name != without:
                    copy.addfile(member, source.extractfile(member) if member.isfile() else None)
            for member in more:
                copy.addfile(member)
        return out.getvalue()

    def test_a_node_starts_from_the_backup_of_a_running_one(self):
        state = self.node.folders.state
        for folder in ("build", f"nodes/{self.node.port}/data", self.data):
            (state / folder).mkdir(mode=0o700, exist_ok=True)
        for name in ("build/big.so", f"{self.data}/größe.txt"):
            (state / name).write_text("kept")
        (state / self.data / "near").symlink_to("größe.txt")
        (state / self.data / "far").symlink_to("../../node_id")
        self.addCleanup((state / self.data / "far").unlink)
        token = self.works("token", "issue", "-q").out.strip()
        done = self.back_up()
        self.assertEqual(done.code, 0, done)
        self.assertIn("notes/far: left out", done.err)
        self.assertEqual(self.archive.stat().st_mode & 0o777, 0o600)
        names = subprocess.run(["tar", "-tzf", self.archive], capture_output=True, text=True, check=True).stdout
        self.assertIn(f"p2p_admin/nodes/{self.node.port}/audit.jsonl", names)
        self.assertNotRegex(names, r"build|/run|\.lock|\.running")

        self.assertIn("next: p2p_admin coordinator --state-dir", self.restore().err)
        self.assertEqual((self.other.state / self.data / "near").read_text(), "kept")
        node = Node(folders=self.other)
        self.addCleanup(node.stop)
        self.works("whoami", env={"P2P_COORD": f"127.0.0.1:{node.port}", "P2P_API_TOKEN": token})

    def back_up_while(self, change, *words):
        """Runs `change` while the backup waits in the middle of the service's files. Returns the exit status and the errors."""
        command = [PROGRAM, "backup", "-", "--state-dir", self.node.folders.state, *words]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment(self.other)) as backup:
            beginning = backup.stdout.read(2**20)
            change()
            rest, errors = backup.stdout.read(), backup.stderr.read()
        self.archive.write_bytes(beginning + rest)
        return backup.returncode, errors.decode()

    def test_data_that_changes_while_it_is_copied_fails_the_backup_and_does_not_start_after_a_restore(self):
        home = self.node.folders.state / f"nodes/{self.node.port}"
        for folder in "data", "data/accounts", "names":
            (home / folder).mkdir(mode=0o700, exist_ok=True)
        data = home / "data/accounts"
        self.addCleanup(shutil.rmtree, data)
        (home / "names/ledger").touch(0o600)
        (home / "names/ledger").write_text("accounts\n")
        for name, content in ("index", b"1"), ("large", os.urandom(2**22)), ("rows", b"1"):
            (data / name).write_bytes(content)

        def write(*names):
            return lambda: [(data / name).write_text("2") for name in names]
        self.assertEqual(self.back_up_while(write("rows"))[0], 0)
        self.assertEqual(self.back_up_while(lambda: (write("journal")(), (data / "journal").unlink()))[0], 7)
        self.assertEqual(self.back_up_while(write("index", "rows"), "--accept", "data:ledger")[0], 0)
        code, errors = self.back_up_while(write("index", "rows"), "--accept", "data:other")
        self.assertEqual(code, 7)
        self.assertIn("p2p_admin service backup ledger", errors)
        self.assertEqual(run(self.other, "restore", "--dry-run", self.archive).code, 7)

        disabled = self.other.state / f"nodes/{self.node.port}/disabled"
        self.assertEqual((self.restore().code, disabled.read_text()), (7, "ledger\n"))
        self.assertEqual((self.restore(None, "--accept", "data:ledger").code, disabled.exists()), (0, False))

    def test_writes_to_mapped_pages_that_were_dirty_before_the_backup_are_noticed(self):
        data = self.node.folders.state / self.data
        for folder in data.parent, data:
            folder.mkdir(mode=0o700, exist_ok=True)
        self.addCleanup(shutil.rmtree, data)
        pages = []
        for name, content in ("index", b"1"), ("large", os.urandom(2**22)), ("rows", b"1"):
            (data / name).write_bytes(content)
            with open(data / name, "r+b") as file:
                pages.append(self.enterContext(mmap.mmap(file.fileno(), 1)))

        def write():
            for page in pages:
                page[0] ^= 1
        write()
        self.assertEqual(self.back_up_while(lambda: None)[0], 0)
        write()
        is_on_tmpfs = subprocess.check_output(["stat", "-f", "-c", "%T", data], text=True) == "tmpfs\n"
        self.assertEqual(self.back_up_while(write)[0], 0 if is_on_tmpfs else 7)

    def test_a_file_is_overwritten_only_with_force(self):
        self.archive.write_text("earlier")
        self.assertIn("already exists", self.back_up().err)
        self.assertEqual(self.archive.read_text(), "earlier")
        self.assertEqual(self.back_up("--force").code, 0)
        self.assertEqual(self.restore(None, "--dry-run").code, 0)
        self.assertEqual((files_in(self.other.state), list(self.other.path.glob("*partial*"))), ({}, []))

    def test_a_backup_can_be_piped_into_a_restore(self):
        subprocess.run(["sh", "-c", '"$0" backup - --state-dir "$1" | "$0" restore - --state-dir "$2"', PROGRAM,
                        self.node.folders.state, self.other.state], env=environment(self.other), capture_output=True, check=True)
        self.assertEqual(*((folder / "cluster.key").read_bytes() for folder in (self.other.state, self.node.folders.state)))

    def test_a_piped_archive_stays_off_the_disk_unless_it_is_very_large(self) -> None:
        self.back_up()
        for padding_mib, is_on_disk in ((2, False), (258, True)):
            with start(self.other, "restore", "-", "--state-dir", self.other.state, stdin=subprocess.PIPE, text=False) as process:
                process.stdin.writelines([self.repacked(), *[bytes(1 << 20)] * padding_mib])  # more than a pipe holds
                held = [os.readlink(fd) for fd in pathlib.Path(f"/proc/{process.pid}/fd").iterdir()
                        if fd.stat().st_size > 1 << 19]
                _, err = process.communicate(timeout=120)
            self.assertEqual([not name.startswith("/memfd:") for name in held], [is_on_disk])
            self.assertEqual((process.returncode, b"buffered" in err), (0, is_on_disk), err)

    def test_archives_of_tar_are_restored_and_the_replaced_state_is_kept(self):
        Node(folders=self.other).stop()
        earlier = (self.other.state / "cluster.key").read_bytes()
        (self.other.state / "cluster.key").chmod(0o644)  # no node starts with this
        for prefix in ("p2p_admin", "var/lib/p2p_admin", "."):
            subprocess.run(["tar", "-C", self.node.folders.state, "--transform", f"s,^\\.,{prefix},S", "-czf", self.archive, "."],
                           capture_output=True, check=False)
            done = self.restore()
            self.assertEqual(done.code, 0, done)
        self.assertIn(earlier, [key.read_bytes() for key in self.other.state.glob("replaced/*/state/cluster.key")])
        self.assertEqual((self.other.state / "cluster.key").read_bytes(), (self.node.folders.state / "cluster.key").read_bytes())
        Node(folders=self.other).stop()

    def test_nothing_is_restored_while_a_node_runs_or_into_a_folder_of_other_files(self):
        self.back_up()
        done = self.cli("restore", self.archive, "--state-dir", self.node.folders.state)
        self.assertIn(f"the node at port {self.node.port}", done.err)
        self.assertFalse((self.node.folders.state / "replaced").exists())
        (self.other.state / "letter.txt").write_text("mine")
        self.assertIn("is neither empty nor a state directory", self.restore().err)
        self.assertEqual(list(files_in(self.other.state)), ["letter.txt"])

    def test_a_bad_archive_changes_nothing(self):
        self.back_up()
        self.restore()
        before, packed, plain = files_in(self.other.state), self.archive.read_bytes(), self.repacked()
        data, outside = f"p2p_admin/{self.data}", str(self.other.home)
        huge = entry("p2p_admin/huge")
        huge.size = 1 << 50
        cases = {
            "empty": (b"", "damaged"),
            "text": (b"no archive\n" * 100, "damaged"),
            "cut": (packed[:len(packed) // 2], "damaged"),
            "cut in the checksum": (packed[:-3], "damaged"),
            "wrong checksum": (packed[:-8] + bytes([packed[-8] ^ 1]) + packed[-7:], "checksum"),
            "cut after an entry": (plain[:(len(plain.rstrip(b"\0")) + 511) // 512 * 512], "damaged"),
            "a key is missing": (self.repacked(without="p2p_admin/jwt/ed25519.seed"), "cannot be used"),
            "no state": (self.repacked(without="p2p_admin/cluster.json"), "no p2p_admin state directory"),
            "upwards": (self.repacked(entry("p2p_admin/../../home/x")), "leads out"),
            "absolute": (self.repacked(entry(outside + "/x")), "absolute"),
            "twice": (self.repacked(entry("p2p_admin/cluster.key")), "twice"),
            "link": (self.repacked(entry("p2p_admin/tls", tarfile.SYMTYPE, outside)), "is a link"),
            "below a link": (self.repacked(entry(data + "/l", tarfile.SYMTYPE, outside), entry(data + "/l/x")), "is a link"),
            "hard link": (self.repacked(entry(data + "/h", tarfile.LNKTYPE, "p2p_admin/cluster.key")), "hard link"),
            "pipe": (self.repacked(entry("p2p_admin/pipe", tarfile.FIFOTYPE)), "special file"),
            "huge": (huge.tobuf(tarfile.GNU_FORMAT) + plain, "more than"),
        }
        for name, (content, reason) in cases.items():
            with self.subTest(name):
                (self.other.path / "bad").write_bytes(content)
                done = self.restore(self.other.path / "bad")
                self.assertEqual(done.code, 2, done)
                self.assertIn(reason, done.err)
                self.assertEqual((files_in(self.other.state), files_in(self.other.home)), (before, {}))

    @unittest.skipIf(os.geteuid() != 0, "needs root")
    def test_root_leaves_all_files_to_the_owner_of_the_state_directory(self):
        self.back_up()
        self.other.path.chmod(0o755)
        os.chown(self.other.state, 64123, 64124)
        for _ in range(2):
            self.assertEqual(self.restore().code, 0)
        self.assertEqual(run(self.other, "backup", "again.tar.gz", "--state-dir", self.other.state).code, 0)
        self.assertEqual({(path.lstat().st_uid, path.lstat().st_gid) for path in self.other.state.rglob("*")}, {(64123, 64124)})
        self.assertEqual((self.other.path / "again.tar.gz").stat().st_uid, 0)


if __name__ == "__main__":
    main()
