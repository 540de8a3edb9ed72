"""A service has filled its disk: a backup leaves it running, and a command in its environment can free the disk."""

import contextlib
import os
import unittest

from testbed.network.machines import Machines, NetworkCase, done
from testbed.wire import until


class ServiceOnFullDisk(NetworkCase):
    def check_full_disk(self, fill: str) -> None:
        ctl = self.enterContext(Machines("ctl"))["ctl"]
        (disk := ctl.state.parent).mkdir(parents=True)
        done("mount", "-t", "tmpfs", "-o", f"size=40m,nr_inodes=3000,mode=700,uid={ctl.user}", "tmpfs", disk)
        self.addCleanup(done, "umount", "--lazy", disk)
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        (folder := ctl.home / "db").mkdir()
        (folder / "service.toml").write_text('stateful = true\n[program]\nrun = ["sh", "db.sh"]\n')
        (folder / "db.sh").write_text('echo $$ >"$DATA_DIR/pid"; exec sleep infinity\n')
        (folder / "clean.sh").write_text('pwd; rm -r "$DATA_DIR/exports"\n')
        ctl.run("deploy", "db", "--node", "ctl", "--healthy-for", "0s")
        data = ctl.state / "nodes/8001/data/db"
        until(lambda: any(ctl.state.glob("nodes/8001/jobs/.spare-*-3")), "the reserve", 60)
        pid = int((data / "pid").read_text())
        (exports := data / "exports").mkdir()
        os.chown(exports, ctl.user, ctl.user)
        with contextlib.suppress(OSError):
            for number in range(3000):
                (exports / str(number)).write_bytes(bytes(1 << 20) if fill == "bytes" else b"")

        refused = ctl.ran("service", "backup", "db", "db.tar")
        self.assertRegex(refused.stderr, "could not be started again: the disk of .* is full")
        self.assertNotEqual(refused.returncode, 0)
        ctl.run("service", "backup", "db", "db.tar", "--live")
        used = ctl.run("run", "--in", "db", "--raw", "--", "sh clean.sh").strip()
        self.assertFalse(exports.exists())
        until(lambda: not os.path.exists(os.path.dirname(used)), f"{used} is deleted", 30)
        os.kill(pid, 0)
        ctl.run("service", "backup", "db", "db.tar")

    def test_without_free_bytes(self) -> None:
        self.check_full_disk("bytes")

    def test_without_free_inodes(self) -> None:
        self.check_full_disk("inodes")


if __name__ == "__main__":
    unittest.main()
