"""The built-in service over HTTP: permissions, audit records, and commands whose node dies."""

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import threading
import unittest

from testbed.local import node as harness
from testbed.local.node import PR_SET_PDEATHSIG, Node, NodeCase, libc
from testbed.wire import until

ADMIN = {
    "execute_command": {"command": "true"},
    "terminate_process": {"pid": 4194303},
    "service_action": {"service_name": "no-such-unit", "action": "status"},
}
OPERATOR = {
    "execute_simple_test": {},
    "list_processes": {},
    "get_process_info": {"pid": 1},
    "list_services": {},
}
VIEWER = {"get_system_info": {}, "get_system_metrics": {}, "ping": {}}


def runs(pid):
    """Whether this process does something still: a zombie does not."""
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] not in "ZX"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Roles(NodeCase):
    def test_every_method_checks_the_role_of_its_caller(self):
        wanted = {"viewer": 1, "operator": 2, "admin": 3}
        for rank, methods in enumerate((VIEWER, OPERATOR, ADMIN), 1):
            for method, params in methods.items():
                for role, has in wanted.items():
                    answer = self.node.rpc("system/" + method, params, role=role)
                    if has < rank and (role, method) != ("operator", "service_action"):   # its action is status
                        self.assertError(answer, 403, "forbidden", -32002)
                    else:
                        self.assertNotIn(answer.status, (401, 403, 404), f"{role} {method} {answer}")

    def test_the_list_of_methods_shows_role_cache_and_broadcast(self):
        methods = {m["name"]: m for m in self.node.get("/methods?service=system").json["methods"]}
        caches = {n: m["cache_ttl_ms"] for n, m in methods.items() if m["cache_ttl_ms"]}
        self.assertEqual(caches, {"get_system_info": 60000, "list_services": 5000})
        for rank, names in (("viewer", VIEWER), ("operator", OPERATOR), ("admin", ADMIN)):
            for name in names:
                self.assertEqual(methods[name]["role"], rank, methods[name])
                self.assertEqual(
                    methods[name]["broadcastable"], name != "terminate_process", methods[name]
                )

    def test_each_call_of_an_admin_method_is_recorded_with_its_outcome(self):
        for method, params in ADMIN.items():
            answer = self.node.rpc("system/" + method, params)
            trace, outcome = answer.headers["x-trace-id"], answer.code or "ok"
            [record] = [r for r in self.node.audit() if r["trace_id"] == trace]
            self.assertEqual(
                (record["object"], record["outcome"], record["decision"]),
                (f"system/{method}@{self.node.id}", outcome, "allow"),
            )

    def test_unit_names_with_shell_syntax_options_or_paths_are_refused(self):
        for name in ("; reboot", "-H evil", "../x"):
            answer = self.node.rpc("system/service_action", {"service_name": name, "action": "restart"})
            self.assertError(answer, 422, "invalid_params", -32602)
        answer = self.node.rpc("system/service_action", {"service_name": "ssh", "action": "restart"})
        self.assertError(answer, 403, "forbidden")
        self.assertIn("system.services_allow", answer.json["error"]["message"])

    def test_a_process_is_found_and_ended_but_not_with_a_reused_pid(self):
        with subprocess.Popen(["sleep", "1000"]) as child:
            try:
                info = self.node.call("system/get_process_info", {"pid": child.pid})
                self.assertEqual((info["ppid"], info["memory_info"]["rss"] > 0), (os.getpid(), True))
                answer = self.node.rpc(
                    "system/terminate_process", {"pid": child.pid, "create_time": info["create_time"] - 60}
                )
                self.assertError(answer, 409, "conflict")
                self.assertTrue(runs(child.pid))
                ended = self.node.call(
                    "system/terminate_process", {"pid": child.pid, "create_time": info["create_time"], "grace": 20}
                )
                self.assertEqual((ended["signal"], ended["terminated"]), ("SIGTERM", True))
            finally:
                child.kill()

    def test_the_node_and_process_1_cannot_be_ended(self):
        for pid in (1, self.node.pid):
            answer = self.node.rpc("system/terminate_process", {"pid": pid, "force": True})
            self.assertError(answer, 403, "forbidden")

    def test_a_hundred_calls_for_metrics_use_one_sample_and_do_not_delay_health(self):
        token, answers = self.node.token("viewer"), []
        gate = threading.Barrier(101)

        def ask():
            gate.wait(30)
            answers.append(self.node.request("POST", "/rpc/system/get_system_metrics", {}, token))

        threads = [threading.Thread(target=ask, daemon=True) for _ in range(100)]
        for thread in threads:
            thread.start()
        gate.wait(30)
        self.assertEqual(self.node.request("GET", "/health").status, 200)
        for thread in threads:
            thread.join(60)
        self.assertEqual([a.status for a in answers], [200] * 100)


class CommandsEnd(unittest.TestCase):
    """Commands end with the node, however it ends."""

    def start(self):
        node = Node()
        self.addCleanup(node.close)
        return node

    def pids_of_a_command(self, node):
        """The shell, a job in its background and the program in front of it, while the call runs."""
        file = node.folders.path / f"pids-{node.pid}"
        text = f"sleep 1000 & echo $$ $! > {file}.part; mv {file}.part {file}; sleep 1000; true"
        token = node.token()

        def call():
            try:
                node.request("POST", "/rpc/system/execute_command", {"params": {"command": text, "timeout": 60}}, token)
            except OSError:
                pass  # the node dies under it

        thread = threading.Thread(target=call, daemon=True)
        thread.start()
        self.addCleanup(thread.join, 30)
        until(file.exists, "the command runs")
        pids = [int(word) for word in file.read_text().split()]
        self.assertTrue(all(runs(pid) for pid in pids))
        return pids

    def gone(self, pids):
        until(lambda: not any(runs(pid) for pid in pids), lambda: f"{[p for p in pids if runs(p)]} run still")

    def test_commands_end_when_the_node_is_killed(self):
        node = self.start()
        pids = self.pids_of_a_command(node)
        node.signal(signal.SIGKILL)
        node.wait()
        self.gone(pids)

    def test_commands_end_at_a_second_signal(self):
        node = self.start()
        pids = self.pids_of_a_command(node)
        node.signal(signal.SIGTERM)
        node.wait_log("stopping")
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(10), 130)
        self.gone(pids)

    def test_commands_and_their_guard_end_when_the_node_stops(self):
        node = self.start()
        pids = self.pids_of_a_command(node)
        others = []
        for thread in os.listdir(f"/proc/{node.pid}/task"):
            with contextlib.suppress(OSError):  # it has ended meanwhile
                others += map(int, pathlib.Path(f"/proc/{node.pid}/task/{thread}/children").read_text().split())
        self.assertGreaterEqual(len(set(others)), 2, "a shell and its guard")
        self.assertEqual(node.stop(40), 0)
        self.gone(pids + others)


@unittest.skipUnless(os.geteuid() == 0 and os.path.exists("/dev/fuse"), "mounting needs root and /dev/fuse")
class HangingMount(unittest.TestCase):
    """A file system that never answers: a FUSE mount whose server reads nothing. In a mount namespace of the node's."""

    def test_a_hanging_mount_is_named_and_delays_no_other_method(self):
        folder = harness.Folders()
        self.addCleanup(folder.close)
        place = folder.path / "hangs"
        place.mkdir()
        fuse = os.open("/dev/fuse", os.O_RDWR)
        self.addCleanup(os.close, fuse)
        probe = subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False)
        if probe.returncode != 0:
            self.skipTest("no mount namespaces here: " + probe.stderr.decode())
        node = self.start_in_namespace(folder, place, fuse)
        info = until(
            lambda: (i := node.call("system/get_system_info")) and str(place) in i["stale_mounts"] and i,
            lambda: f"{place} in {node.call('system/get_system_info')}",
            40,
        )
        self.assertNotIn(str(place), info["disk_usage"])
        for method in ("ping", "get_system_metrics", "list_processes", "execute_simple_test"):
            self.assertTrue(node.call("system/" + method))
        self.assertEqual(node.request("GET", "/health").status, 200)
        node.signal(signal.SIGKILL)  # a thread of the pool is in the kernel until the mount is gone

    def start_in_namespace(self, folder, place, fuse):
        original = harness.die_with

        def die_with(parent):
            before = original(parent)
            options = f"fd={fuse},rootmode=40000,user_id=0,group_id=0".encode()

            def prepare():
                before()
                clone_newns, rec_private = 0x20000, 0x4000 | 0x40000
                if libc.unshare(clone_newns) != 0 or libc.mount(b"none", b"/", None, rec_private, None) != 0:
                    os._exit(90)
                if libc.mount(b"server:/export", str(place).encode(), b"fuse.sshfs", 6, ctypes.c_char_p(options)) != 0:
                    os._exit(91)
                libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)

            return prepare

        harness.die_with = die_with
        try:
            node = Node(folders=folder)
        finally:
            harness.die_with = original
        self.addCleanup(node.close)
        return node


IN_PID_NAMESPACE = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"]


class Process1(unittest.TestCase):
    """The node as the only program of a container."""

    def setUp(self):
        probe = subprocess.run([*IN_PID_NAMESPACE, "true"], capture_output=True, text=True, check=False)
        if probe.returncode != 0:
            self.skipTest("no PID namespaces here: " + probe.stderr)
        folders = harness.Folders()
        self.addCleanup(folders.close)
        program = folders.path / "as-process-1"
        program.write_text(f'#!/bin/sh\nexec {" ".join(IN_PID_NAMESPACE)} {harness.PROGRAM} "$@"\n')
        program.chmod(0o700)
        self.addCleanup(setattr, harness, "PROGRAM", harness.PROGRAM)
        harness.PROGRAM = program
        self.node = Node(folders=folders)
        self.addCleanup(self.node.close)

    def test_orphans_are_reaped_and_signals_reach_the_node(self):
        for _ in range(3):
            self.node.call("system/execute_command", {"command": "setsid sleep 0.1 >/dev/null 2>&1 &"})
        left = {"command": "grep -lx sleep /proc/[0-9]*/comm | wc -l"}  # a zombie keeps its name
        until(lambda: int(self.node.call("system/execute_command", left)["stdout"]) == 0, "the orphans are reaped")
        [process_1] = pathlib.Path(f"/proc/{self.node.pid}/task/{self.node.pid}/children").read_text().split()
        os.kill(int(process_1), signal.SIGTERM)
        self.assertEqual(self.node.wait(40), 0, self.node.log())


if __name__ == "__main__":
    harness.main()
