"""An administrator frees a disk that another program keeps full, and the traffic of services never fills one."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import unittest

from testbed.network.machines import IP, Machines, NetworkCase, done
from testbed.wire import until

# Takes every block, or every inode, as soon as it is free.
FILLER = """
import itertools, os, sys
out, failures = os.open("blocks", os.O_WRONLY | os.O_CREAT), 0
for number in itertools.count():
    try:
        os.mknod(str(number)) if sys.argv[1] == "inodes" else os.write(out, bytes(1024 if failures else 1 << 20))
    except OSError:
        if (failures := failures + 1) == 10:
            print("full", flush=True)
"""
# Says whether an abstract socket keeps the connection of a user.
VISITOR = """
import os, select, socket, sys
os.setuid(int(sys.argv[1]))
visit = socket.socket(socket.AF_UNIX)
visit.connect((chr(0) + sys.argv[2]).ljust(108, chr(0)))
print("closed" if select.select([visit], [], [], 2)[0] and not visit.recv(1) else "open")
"""
HEAD = "import asyncio, os\nfrom service_framework import BaseService, service_method\nclass Run(BaseService):\n"
STOCK = HEAD + """
    @service_method(public=True)
    async def count(self) -> int:
        return 1
"""
SHOP = HEAD + """
    async def initialize(self):
        self.left = 0
        self.every(0.1, self.work)

    async def work(self):
        while self.left:
            await asyncio.gather(*(self.proxy.stock.count() for _ in range(50)))
            self.left -= 50

    @service_method(public=True)
    async def order(self, calls: int = 0) -> int:
        self.left += calls
        return self.left

    @service_method(public=True)
    async def ask(self) -> int:
        return await self.proxy.stock.count()
"""


class DiskReserve(NetworkCase):
    def start(self, *mount, env=None):
        """The only coordinator, with its state on that file system."""
        self.disk = self.hub.state.parent
        self.disk.mkdir(parents=True)
        done("mount", *mount, self.disk)
        self.addCleanup(done, "umount", "--lazy", self.disk)
        os.chown(self.disk, self.hub.user, self.hub.user)
        self.disk.chmod(0o700)
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub", env=env)
        until(lambda: self.spares() >= 24, self.hub.text)

    def setUp(self):
        net = self.enterContext(Machines("hub", "web"))
        self.hub, self.web = net["hub"], net["web"]

    def spares(self):
        return len(list(self.hub.state.glob("nodes/*/jobs/.spare-file-*")))

    def records(self, text):
        lines = [line for file in self.hub.state.glob("nodes/*/audit*.jsonl") for line in file.read_text().splitlines()]
        return [json.loads(line) for line in lines if text in line]

    @contextlib.contextmanager
    def filling(self, what="blocks"):
        junk = self.disk / "junk"
        junk.mkdir()
        os.chown(junk, self.hub.user, self.hub.user)
        with subprocess.Popen([sys.executable, "-c", FILLER, what], cwd=junk, stdout=subprocess.PIPE) as filler:
            try:
                self.assertEqual(filler.stdout.readline(), b"full\n")
                yield
            finally:
                filler.kill()
        self.hub.run("run", "--node", "hub", "--", f"rm -r {junk}")
        self.assertFalse(junk.exists())

    def administer(self, mark):
        hub, script = self.hub, self.hub.home / "script.sh"
        script.write_text(f"echo {mark}-$((6 * 7))\n")
        script.chmod(0o644)
        run = "run", "--node", "hub"
        for words in (*run, "--script", script), (*run, "--stdin", "--", "sh"), ("shell", "hub"):
            code, said = hub.tool(hub.program, *words, text=script.read_text())
            self.assertEqual(code, 0, said)
            self.assertIn(f"{mark}-42", said)
        for files, count in ("recordings/*.cast", 1), ("jobs/*.rows", 2):
            self.assertEqual(sum(f"{mark}-42" in file.read_text() for file in hub.state.glob("nodes/*/" + files)), count)

    def check_freeing(self, what="blocks"):
        until(lambda: self.spares() == 96, self.hub.text)
        with self.filling(what):
            self.administer("first")
            self.hub.stop()
            self.hub.start("coordinator")
            self.administer("second")
            self.assertLess(self.spares(), 96)
            self.assertEqual(len(self.hub.json("jobs")["jobs"]), 4)
        self.assertEqual(len(self.records("system/start_command")), 5)
        self.hub.run("audit", "verify")

    def start_on_image(self, kind, mib):
        if not shutil.which(f"mkfs.{kind}") or not os.path.exists("/dev/loop-control"):
            self.skipTest(f"mkfs.{kind} and loop devices are needed")
        image = self.hub.home / "image"
        done("truncate", "-s", f"{mib}M", image)
        done(f"mkfs.{kind}", "-q", image)
        self.start("-o", "loop", image)

    def test_tmpfs_can_be_freed_and_gets_its_reserve_back(self):
        self.start("-t", "tmpfs", "-o", "size=48m", "tmpfs")
        self.check_freeing()
        until(lambda: self.spares() == 96, self.hub.text)

    def test_ext4_can_be_freed(self):
        self.start_on_image("ext4", 64)
        self.check_freeing()

    def test_xfs_can_be_freed(self):
        self.start_on_image("xfs", 300)
        self.check_freeing()

    def test_a_disk_without_inodes_can_be_freed(self):
        self.start("-t", "tmpfs", "-o", "size=48m,nr_inodes=1000", "tmpfs")
        self.check_freeing("inodes")
        with self.filling("inodes"):
            shell = self.enterContext(subprocess.Popen(self.hub.words("shell", "hub"), env=self.hub.env, text=True,
                                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            print("echo open", file=shell.stdin, flush=True)
            self.assertIn("open", shell.stdout.readline())
            file = max((path.stat() for path in self.hub.state.glob("nodes/*/run/shells/*.sock")), key=lambda s: s.st_mtime)
            name = "p2p_admin/{}/{}/{}.{}".format(file.st_dev, file.st_ino, *divmod(file.st_mtime_ns, 10**9))
            for user, outcome in (self.web.user, "closed\n"), (self.hub.user, "open\n"):
                self.assertEqual(done(IP, "netns", "exec", self.hub.space, sys.executable, "-c", VISITOR, user, name), outcome)
            shell.communicate("exit\n", 30)

    def start_services(self, env=None):
        for machine, name, code in (self.hub, "stock", STOCK), (self.web, "shop", SHOP):
            folder = machine.home / "services" / name
            folder.mkdir()
            (folder / "main.py").write_text(code)
            done("chown", "-R", machine.user, folder)
        self.start("-t", "tmpfs", "-o", "size=8m", "tmpfs", env=env)
        self.web.joins(self.hub)
        until(lambda: self.hub.run("call", "shop.ask"), self.web.text)

    def traffic(self, calls):
        self.hub.run("call", "shop.order", f"calls={calls}")
        until(lambda: self.hub.json("call", "shop.order") == 0, self.web.text, 60)

    def calls(self, by_service):
        return [record for record in self.records("stock/count")
                if record["action"] == "rpc" and record["actor"].startswith("service:") == by_service]

    def test_the_setting_counts_the_calls_of_services_and_keeps_those_of_users(self):
        self.start_services({"P2P_AUDIT_SERVICE_CALLS": "summary"})
        self.traffic(500)
        self.hub.stop()
        self.assertEqual([(call["actor"], call["outcome"], call["count"]) for call in self.calls(True)],
                         [("service:shop@web", "ok", 500)])
        self.assertEqual([call.get("count") for call in self.calls(False)], [None])

    def test_traffic_is_reported_and_then_counted_and_never_uses_the_reserve(self):
        self.start_services()
        self.traffic(1000)
        until(lambda: "within a week" in self.hub.ran("status").stdout, lambda: self.hub.ran("status"))
        self.traffic(16000)
        self.assertIn("low on space", self.hub.ran("status").stdout)
        self.assertGreater(shutil.disk_usage(self.disk).free, 256 << 10)
        with self.filling():
            until(lambda: "uses its reserve" in self.hub.ran("status").stdout, self.hub.text)
            self.traffic(1000)
            self.administer("full")
            log = next(self.hub.state.glob("nodes/*/audit.jsonl"))
            while log.stat().st_blocks * 512 - log.stat().st_size > 48 << 10:  # until it is well into its reserve of 64 KiB
                self.hub.run("call", "system.execute_command", "true " + "x" * 2000)
            self.hub.run("nodes", "--token", "a.b.c", code=4)
            until(lambda: "records are left out" in self.hub.text(), self.hub.text)
        self.hub.stop()
        self.assertEqual(sum(call.get("count", 1) for call in self.calls(True)), 18000)
        self.assertEqual(self.records('"deny"'), [])
        self.assertTrue(self.records("audit.gap"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
