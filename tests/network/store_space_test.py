"""A large store on a disk that is nearly or completely full."""

import contextlib
import os
import tarfile
import tempfile
import unittest

from testbed.network.machines import Machines, NetworkCase, done
from testbed.network.store_kit import ask, deploy
from testbed.wire import until


@contextlib.contextmanager
def space_left(machine, size):
    filler, disk = machine.home / "filler", os.statvfs(machine.home)
    with filler.open("wb") as file, contextlib.suppress(OSError):
        for offset in range(0, disk.f_bavail * disk.f_frsize - size, 4096):
            os.posix_fallocate(file.fileno(), offset, 4096)
    try:
        yield
    finally:
        filler.unlink()


class Space(NetworkCase):
    def test_a_store_is_read_and_emptied_without_room_for_a_copy(self):
        net = self.enterContext(Machines("hub", "web"))
        hub, web = net["hub"], net["web"]
        done("mount", "-t", "tmpfs", "-o", f"size=100m,mode=700,uid={hub.user},gid={hub.user}", "tmpfs", hub.home)
        self.addCleanup(done, "umount", "--lazy", hub.home)
        self.addCleanup(hub.stop)
        hub.tool("mkdir", "services")
        hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        web.joins(hub)
        hub.wait_nodes("hub", "web")
        deploy(hub, "--node", "web")
        self.assertEqual(ask(web, "fill", "private/", 40, 250_000), 40)
        snapshot = hub.state / "stores/notes.snapshot"

        hub.stop()
        snapshot.unlink(missing_ok=True)
        with space_left(hub, 0):
            hub.start("coordinator")
            self.assertEqual(ask(web, "store_keys"), [f"private/{n:06}" for n in range(40)])
            self.assertRegex(hub.ran("store", "ls").stdout, "notes +40 .* ok")
            self.assertEqual(ask(web, "store_put", "more", "x" * 250_000)["reason"], "disk_full")
            self.check_backup(hub, 10_000_000)
            hub.stop()
        with space_left(hub, 12 << 20):
            hub.start("coordinator")
            until(lambda: "less room than twice the size" in hub.ran("status").stdout, hub.text)
            self.assertFalse(snapshot.exists())
        until(lambda: snapshot.exists() and "snapshot" not in hub.ran("status").stdout, hub.text)

        with space_left(hub, 1 << 20):
            hub.run("store", "rm", "notes", "--yes")
            until(lambda: snapshot.stat().st_size < 100_000, hub.text)
        left = b"".join(file.read_bytes() for file in hub.state.glob("stores/notes.*"))
        self.assertLess(len(left), 200_000)
        self.assertNotRegex(left, b"private/|x{20}")

    def check_backup(self, machine, least_size):
        with tempfile.TemporaryDirectory() as folder:
            os.chown(folder, machine.user, machine.user)
            machine.run("backup", folder + "/state.tar.gz")
            with tarfile.open(folder + "/state.tar.gz") as archive:
                size, = (each.size for each in archive if each.name.endswith("stores/notes.db"))
        self.assertGreater(size, least_size)


if __name__ == "__main__":
    unittest.main(verbosity=2)
