"""The limits of a service under its own account, as the kernel enforces them: the installed package under a real systemd."""

import json
import shutil
import unittest

from own_kernel import OwnKernel
from testbed.systemd.machines import MachinesTest, wait_for

SERVICE = '''
import asyncio, os, subprocess, sys, threading, time
from service_framework import BaseService, service_method

FILL = "kept = b'x' * (200 << 20)"


class Run(BaseService):
    @service_method(public=True)
    async def pid(self) -> int:
        return os.getpid()

    @service_method(public=True)
    async def fill(self):
        exec(FILL)

    @service_method(public=True)
    async def fill_child(self) -> int:
        return subprocess.run([sys.executable, "-c", FILL]).returncode

    @service_method(public=True)
    async def leave(self):
        os._exit(4)

    @service_method(public=True)
    async def spin(self) -> float:
        begun, used = time.monotonic(), time.process_time()
        while time.monotonic() - begun < 12:
            sum(range(100000))
            await asyncio.sleep(0)   # for health checks
        return (time.process_time() - used) / (time.monotonic() - begun)

    @service_method(public=True)
    async def multiply(self) -> dict:
        over, threads, can_fork = threading.Event(), [], True
        try:
            while len(threads) < 50:
                thread = threading.Thread(target=over.wait)
                thread.start()
                threads.append(thread)
        except RuntimeError:
            try:
                subprocess.run(["true"])
            except BlockingIOError:
                can_fork = False
        over.set()
        for thread in threads:
            thread.join()
        return {"threads": len(threads), "can_fork": can_fork}
'''
LIMITS = {"hog": "memory_mib = 64", "parent": "memory_mib = 64", "busy": "memory_mib = 96, cpu_percent = 30, tasks = 20"}


class Limits(MachinesTest):
    @classmethod
    def setUpClass(cls):
        machines = cls.shared()
        cls.ctl, = machines.add("ctl", install=False)
        if {"memory", "cpu", "pids"} <= set(cls.ctl.read("/sys/fs/cgroup/cgroup.controllers").split()):
            cls.ctl.install()
        elif shutil.which("linux.uml"):
            cls.ctl.power_off()
            cls.ctl = OwnKernel(machines)
            cls.addClassCleanup(cls.ctl.power_off)
        else:
            raise unittest.SkipTest("needs cgroup controllers or user-mode-linux")
        cls.ctl.run("p2p_admin setup coordinator --address 127.0.0.1 --listen 0.0.0.0")
        for name, limits in LIMITS.items():
            settings = f'isolation = "account"\nlimits = {{ {limits} }}\n[timeouts]\nstart = "3m"\n'
            cls.ctl.run(f"mkdir /srv/{name} && cat >/srv/{name}/main.py", SERVICE)
            cls.ctl.run(f"cat >/srv/{name}/service.toml && p2p_admin deploy /srv/{name} --healthy-for 1s", settings)

    def call(self, method):
        return json.loads(self.ctl.run(f"p2p_admin call {method}").out)

    def pid(self, service):
        return wait_for(f"{service} to answer", lambda: self.call(f"{service}.pid"))

    def cgroup(self, pid, file):
        return self.ctl.run(f"cat /sys/fs/cgroup$(sed -n 's/^0:://p' /proc/{pid}/cgroup)/{file}").out.strip()

    def test_a_memory_hog_dies_alone_and_the_reason_names_the_limit(self):
        def others():
            return self.pid("parent"), self.pid("busy"), self.ctl.run("systemctl show -p MainPID 'p2p-admin@*'").out
        before, hog = others(), self.pid("hog")
        reason = r"memory.*\b64\b.*limits\.memory_mib"
        self.assertRegex(self.ctl.run("p2p_admin call hog.fill", code=None).err, reason)
        self.assertNotEqual(self.pid("hog"), hog)
        self.ctl.run(f"test ! -e /proc/{hog}")
        self.assertRegex(self.ctl.run("journalctl -u 'p2p-admin@*'").out, "hog.*" + reason)
        self.assertEqual(others(), before)

    def test_a_killed_child_leaves_the_service_running_and_does_not_explain_its_later_exit(self):
        pid = self.pid("parent")
        self.assertEqual(self.call("parent.fill_child"), -9)
        self.assertIn("oom_kill 1", self.cgroup(pid, "memory.events"))
        self.assertEqual(self.call("parent.pid"), pid)
        reason = self.ctl.run("p2p_admin call parent.leave", code=None).err
        self.assertIn("exited with status 4", reason)
        self.assertNotIn("memory", reason)

    def test_cpu_is_throttled_for_longer_than_polling_would_tolerate(self):
        def throttled():
            return int(dict(map(str.split, self.cgroup(pid, "cpu.stat").splitlines()))["nr_throttled"])
        pid = self.pid("busy")
        before = throttled()
        for _ in range(2):
            self.assertLess(self.call("busy.spin"), 0.35)
        self.assertGreater(throttled(), before + 20)
        self.assertEqual(self.call("busy.pid"), pid)

    def test_threads_and_processes_beyond_the_limit_are_refused(self):
        pid = self.pid("busy")
        limited = self.call("busy.multiply")
        self.assertIn(limited["threads"], range(10, 20))
        self.assertFalse(limited["can_fork"])
        self.assertEqual(self.call("busy.pid"), pid)
        self.pid("parent")
        self.assertEqual(self.call("parent.multiply")["threads"], 50)

    def test_services_shows_the_account_and_the_limits_that_the_kernel_has(self):
        pid = self.pid("busy")
        self.assertEqual([self.cgroup(pid, file) for file in ("memory.max", "memory.swap.max", "cpu.max", "pids.max")],
                         [str(96 << 20), "0", "30000 100000", "20"])
        account, unit = self.ctl.run(f"ps -o user:64=,unit:200= {pid}").out.split()
        shown = self.ctl.run("p2p_admin services busy").out
        self.assertIn(f"account: {account}, in the unit {unit}", shown)
        for limit in LIMITS["busy"].split(", "):
            self.assertRegex(shown, rf"enforced by the kernel: .*{limit}\b")
        self.assertNotIn("controller", shown + self.ctl.run("p2p_admin status", code=None).out)


if __name__ == "__main__":
    unittest.main()
