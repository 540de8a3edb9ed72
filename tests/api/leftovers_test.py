"""A process that outlives its service is reported until it ends, and is never killed."""

import contextlib
import os
import pathlib
import shutil
import signal
import unittest

from testbed.local import node as harness
from testbed.local.hosts import group, python_service
from testbed.wire import until

STARTER = python_service('''
    @method()
    async def shell(self, line: str) -> int:
        return os.system(line)
''')
NGINX = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
DETACH = "setsid -f env -i sh -c 'echo $$ >pid; exec sleep 300'"


class Leftovers(unittest.TestCase):
    def setUp(self):
        self.node = harness.Node(services={"shop": STARTER, "blog": STARTER}, env={"REDIS_URL": ""})
        self.addCleanup(self.node.close)

    def daemon(self, service, line):
        file = self.node.folders.path / "pid"
        file.write_text("")
        self.node.wait_call(f"{service}/pid")
        self.assertEqual(self.node.call(f"{service}/shell", {"line": f"cd {file.parent}; {line} >/dev/null 2>&1"}), 0)
        pid = int(until(file.read_text, "the daemon's pid"))
        self.addCleanup(self.end, os.pidfd_open(pid))
        return pid

    def end(self, pidfd):
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(pidfd, signal.SIGTERM)
        os.close(pidfd)

    def wait_for_warnings(self, *wanted):
        def warnings():
            rows = self.node.get("/cluster/problems").json["warnings"]
            return sorted(row["reason"].split(";")[0] for row in rows if row["code"] == "process_left_behind")
        until(lambda: warnings() == list(wanted), lambda: f"{wanted}, not {warnings()}", 60)
        for text in wanted:
            self.node.wait_log(text)
            self.assertEqual(self.node.log().count(text), 1)

    @unittest.skipUnless(NGINX, "needs nginx")
    def test_nginx_is_reported_without_its_workers_and_the_daemon_of_a_running_service_is_not(self):
        (self.node.folders.path / "nginx.conf").write_text("pid pid; error_log stderr; events {}")
        nginx = self.daemon("shop", f"{NGINX} -p $PWD -c nginx.conf")
        self.daemon("blog", DETACH)
        self.node.take_out("shop")
        text = f"shop has left a process behind: nginx (pid {nginx})"
        self.wait_for_warnings(text)
        status = harness.run_program(self.node.folders, "status", "--coord", f"{harness.LOOP}:{self.node.port}")
        self.assertIn(text, status[1], status)
        self.assertEqual(len(group(nginx)), 2)
        os.kill(nginx, signal.SIGTERM)
        self.wait_for_warnings()

    def test_a_crash_and_a_restart_of_the_node_leave_processes_behind(self):
        first, second = self.daemon("shop", DETACH), self.daemon("blog", DETACH)
        self.daemon("shop", "sleep 300 & echo $! >pid; true")   # ends with the process group
        os.kill(self.node.call("shop/pid"), signal.SIGKILL)
        of_shop = f"shop has left a process behind: sleep (pid {first})"
        self.wait_for_warnings(of_shop)
        self.node.stop()
        self.node.args[self.node.args.index("--port") + 1] = self.node.port
        self.node.start()
        self.wait_for_warnings(f"blog has left a process behind: sleep (pid {second})", of_shop)

    def test_the_child_of_an_ended_leftover_takes_its_place_and_names_stay_text(self):
        (self.node.folders.path / "a) Z\x1b{}").symlink_to(shutil.which("sleep"))
        parent = self.daemon("shop", "setsid -f sh -c './a?\\ Z* 300 & echo $$ >pid; wait'")
        child = int(pathlib.Path(f"/proc/{parent}/task/{parent}/children").read_text())
        self.addCleanup(self.end, os.pidfd_open(child))
        self.node.take_out("shop")
        self.wait_for_warnings(f"shop has left a process behind: sh (pid {parent})")
        os.kill(parent, signal.SIGKILL)
        self.wait_for_warnings(f"shop has left a process behind: a) Z?{{}} (pid {child})")


if __name__ == "__main__":
    harness.main()
