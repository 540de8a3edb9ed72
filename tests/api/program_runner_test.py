"""The real runner as the host of a program, with a played node."""

import os
import signal
import socket
import unittest
from pathlib import Path

from played_node import PlayedNode, is_alive, parent_of
from testbed.local import node as harness
from testbed.wire import LOOP, free_ports, until

IDLE = "touch up; exec sleep 600"
LOOPING = "touch up; while :; do sleep 0.02; done"
DETACH = """(trap "" TERM; setsid sleep 600 & echo $! > child); """
SECRET = {"variables": {"KEY": "top-secret"}, "secret_files": ["KEY"]}
# Responds with the file that the path names, or not at all.
SERVER = ["python3", "-S", "-c", """
import os, socket
host, held = os.environ["HOST"], []
server = socket.create_server((host, int(os.environ["PORT"])), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
while True:
    held.append(client := server.accept()[0])
    print(request := client.recv(4096).decode())
    if request and (head := open("." + request.split()[1]).read()):
        client.sendall(f"HTTP/1.0 {head}\\r\\n\\r\\n".replace("|", "\\r\\n").encode())
        client.close()
"""]


def environment_of(pid):
    text = until(Path(f"/proc/{pid}/environ").read_text, "exec has finished")
    return dict(line.split("=", 1) for line in text.split("\0")[:-1])


class RunnerCase(unittest.TestCase):
    def setUp(self):
        self.port, = free_ports(1)

    def played(self, unit=False):
        return self.enterContext(PlayedNode(unit))


class Starting(RunnerCase):
    def test_variables_expand_once_and_the_token_stays_with_the_runner(self):
        value, node = "a${PORT} $x %s\n'b\"\n", self.played()
        node.start(["sh", "-c", 'printf "%s|" "$@" > arguments;' + IDLE, "sh", "${A}", "", "${B}", "$${A}", "${HOST}:${PORT}"],
                   variables={"A": value}, env={"B": "<${A}>"}, port=self.port, check_command=["test", "-e", "${DATA_DIR}/up"])
        given = environment_of(node.expect("ready")["pid"])
        self.assertEqual(node.wait_file("arguments"), f"{value}||<{value}>|${{A}}|{LOOP}:{self.port}|")
        self.assertEqual((given["A"], given["B"], given.get("P2P_TOKEN")), (value, f"<{value}>", None))

    def test_a_program_that_cannot_run_is_explained_before_and_at_the_start(self):
        for name, text, mode, cause in (("absent", "", 0o700, "'absent' not found in /"), ("app", "", 0o700, "write ./app"),
                                        ("./absent", "", 0o700, "such file"), ("./app", "#!/bin/sh\n", 0o600, "chmod +x"),
                                        ("./app", "#! /no/ruby -w\n", 0o700, "interpreter /no/ruby is missing"),
                                        ("./app", "#!/bin/sh\r\n", 0o700, "Windows line ends")):
            node = self.played()
            (node.folder / "app").write_text(text)
            (node.folder / "app").chmod(mode)
            self.assertIn(cause, node.ask("precheck", node.order([name], **SECRET))["message"])
            self.assertIn(cause, node.start([name], **SECRET).expect("failed")["message"])

    def test_a_taken_port_names_its_holder_and_a_closed_connection_does_not_take_it(self):
        with socket.create_server((LOOP, self.port)) as holder, socket.create_connection((LOOP, self.port)):
            holder.accept()[0].close()
            node = self.played().start(["touch", "ran"], port=self.port)
            failure = node.expect("failed")
        self.assertIn(f"(pid {os.getpid()})", failure["message"])
        self.assertFalse((node.folder / "ran").exists())
        self.played().start(SERVER, port=self.port).expect("ready")

    def test_a_program_with_a_udp_port_gets_advice_that_works(self):
        server = ["python3", "-S", "-c", "import os, socket; server = socket.socket(type=socket.SOCK_DGRAM); "
                  "server.bind((os.environ['HOST'], int(os.environ['PORT']))); server.recv(1)"]
        message = self.played().start(server, port=self.port, start_ms=2000).expect("failed")["message"]
        self.assertRegex(message, rf'port {self.port} with UDP only.*set program.check .* \["true"\]')
        self.played().start(server, port=self.port, check_command=["true"]).expect("ready")

    def test_a_worker_that_exits_at_once_has_not_started(self):
        failure = self.played().start(["sh", "-c", "seq 30; printf last; exit 3"]).expect("failed")
        self.assertEqual(failure["message"], "sh exited with status 3")
        self.assertEqual(failure["output"].splitlines(),
                         [*"123456", "... 15 lines left out ...", *map(str, range(22, 31)), "last"])
        self.assertIn("must keep running", self.played().start(["true"]).expect("failed")["message"])

    def test_a_daemon_is_ended_and_told_to_stay_in_the_foreground(self):
        node = self.played().start(["sh", "-c", DETACH], port=self.port)
        self.assertIn("foreground", node.expect("failed")["message"])
        self.assertFalse(is_alive(int(node.wait_file("child"))))

    def test_a_program_that_listens_elsewhere_is_told_where(self):
        for patience in (300, 2000, 20_000):   # a busy machine may not have started it yet
            node = self.played().start(["env", f"HOST={LOOP}", *SERVER], host="127.0.0.2", port=self.port, start_ms=patience)
            if "listens" in (message := node.expect("failed")["message"]):
                break
        self.assertIn(f"127.0.0.2:{self.port}: connection refused; it listens on {LOOP}:{self.port} instead", message)


class Checks(RunnerCase):
    def serve(self, **more):
        node = self.played()
        (node.folder / "health").write_text("200 OK")
        node.start(SERVER, port=self.port, check_path="/health", **more).expect("ready")
        return node

    def test_a_watch_reports_new_connections_but_neither_checks_nor_earlier_connections(self):
        for is_used in False, True:
            node = self.serve()
            for client in range(1 + is_used):
                with socket.create_connection((LOOP, self.port), source_address=(f"127.0.0.{5 + client}", 0)) as connection:
                    connection.sendall(b"GET /health HTTP/1.0\r\n\r\n")
                    connection.makefile().read()
                if client == 0:
                    node.send(method="watch_traffic", params={"for_ms": 60_000})
                self.assertEqual(node.health()["status"], "healthy")
            node.send(id=9, method="shutdown")
            if is_used:
                self.assertEqual(node.expect("traffic_seen"), {"message": "new connections from 127.0.0.6"})
            self.assertEqual(node.receive().get("id"), 9)

    def test_http_follows_redirects_only_within_the_program(self):
        node = self.serve()
        (node.folder / "bad").write_text("503 No")
        for head, reason in (("204 OK", "^$"), ("500 No", "status 500"), ("400 No", "Host header"), ("junk", "GET /health: "),
                             ("301 M|location: /bad", "503"), (f"302 M|Location: http://{LOOP}:{self.port}/bad", "503"),
                             ("302 M|Location: /health", "too many"), (f"301 M|Location: https://{LOOP}:{self.port}/bad", "^$")):
            (node.folder / "health").write_text(head)
            self.assertRegex(node.health().get("reason", ""), reason, head)
        node.wait_line(f"Host: {LOOP}:{self.port}")   # Python has not buffered it

    def test_http_judges_the_response_after_early_hints_and_relative_redirects(self):
        node = self.serve()
        (node.folder / "app").mkdir()
        for path, head in (("bad", "503 No"), ("app/bad", "502 No"), ("app/home", "302 M|Location: bad")):
            (node.folder / path).write_text(head)
        for head, reason in (("103 Hints|Link: </a>||HTTP/1.0 200 OK", "^$"), ("103 A||HTTP/1.0 103 B||HTTP/1.0 500 No", "500"),
                             ("302 M|Location: ./absent/../bad#top", "503"), ("302 M|Location: app/home", "502")):
            with self.subTest(head):
                (node.folder / "health").write_text(head)
                self.assertRegex(node.health().get("reason", ""), reason)

    def test_a_check_command_is_found_in_a_relative_folder_of_the_path(self):
        node = self.played(unit=True)
        (node.folder / "tools").mkdir()
        (node.folder / "tools/probe").symlink_to("/bin/true")
        node.start(["sleep", "600"], env={"PATH": "tools:${PATH}"}, check_command=["probe"]).expect("ready")

    def test_an_ipv6_address_gets_brackets_before_a_port(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("no IPv6")
        self.serve(host="::1").wait_line(f"Host: [::1]:{self.port}")
        node = self.played()
        node.start_script("echo '${HOST} ${HOST}:1 [${HOST}]:2';" + IDLE, host="::1")
        node.wait_line("::1 [::1]:1 [::1]:2")

    def test_a_hanging_check_ends_and_does_not_block_the_runner(self):
        web, worker = self.serve(check_ms=500), self.played()
        worker.start_script(IDLE, check_command=["sh", "-c", "test ! -e health || sleep 600"], check_ms=500)
        for node in (web, worker):
            (node.folder / "health").write_text("")
            node.send(id=1, method="invoke", params={"method": "health_check"})
            self.assertEqual(node.ask("ping"), {})
        self.assertEqual([node.receive()["result"]["status"] for node in (web, worker)], ["unhealthy"] * 2)

    def test_the_output_of_a_check_hides_variables_also_where_it_is_cut(self):
        node = self.played()
        node.start_script(IDLE, variables={"KEY": "top-secret"},
                          check_command=["sh", "-c", "printf '%s %1007s%s' $KEY . $KEY; test -e up"])
        (node.folder / "up").unlink()
        self.assertRegex(node.health()["reason"], r"^sh exited with status 1: \*\*\* +\.+$")

    def test_a_missing_check_command_fails_the_start_at_once(self):
        failure = self.played().start(["sleep", "600"], check_command=["absent"], start_ms=600_000).expect("failed")
        self.assertIn("program.check: program 'absent' not found", failure["message"])


class Signals(RunnerCase):
    def test_the_program_gets_its_stop_signal_and_time_to_finish(self):
        for unit in (False, True):
            node = self.played(unit)
            node.start_script(DETACH + "trap 'sleep 0.1; echo yes > done; exit' HUP;" + LOOPING, stop_signal=signal.SIGHUP)
            node.runner.terminate()
            node.expect("failed")
            self.assertTrue((node.folder / "done").exists())
            self.assertFalse(is_alive(int(node.wait_file("child"))))

    def test_a_program_that_scripts_started_without_exec_gets_one_signal_and_can_finish(self):
        server = "trap 'echo x >> got' TERM; touch up; until test -e got; do sleep 0.02; done; sleep 0.2; mv got done"
        for script in ("(%s); true", "( (%s); true); true", "trap exit TERM; sleep 600 & (%s) & wait"):
            node = self.played()
            node.start_script(script % server)
            node.ask("shutdown")
            self.assertEqual((node.folder / "done").read_text(), "x\n", script)

    def test_a_program_that_never_passes_its_check_can_finish(self):
        for patience in (200, 2000, 20_000):   # a busy machine may not have started it yet
            node = self.played().start(["sh", "-c", "trap 'sleep 0.1; touch done; exit' TERM;" + LOOPING],
                                       check_command=["false"], start_ms=patience)
            self.assertIn("did not pass its check", node.expect("failed")["message"])
            if (node.folder / "up").exists():
                break
        self.assertTrue((node.folder / "done").exists())

    def test_a_program_that_ignores_the_signal_is_killed_with_a_warning(self):
        node = self.played()
        pid = node.start_script("trap '' TERM;" + IDLE, stop_ms=100)
        node.ask("shutdown")
        self.assertFalse(is_alive(pid))
        self.assertEqual(node.notifications, [{"killed_after_ms": 100}])

    def test_children_and_secret_files_go_whichever_process_is_killed(self):
        for victim in range(3):
            node = self.played()
            pid = node.start_script(DETACH + IDLE, **SECRET)
            file, child = Path(environment_of(pid)["KEY"]), int(node.wait_file("child"))
            self.assertEqual((file.read_text(), file.stat().st_mode & 0o777), ("top-secret", 0o400))
            family = [pid, parent_of(pid), node.runner.pid, child]
            os.kill(family[victim], signal.SIGKILL)
            until(lambda: not any(map(is_alive, family)), f"all end with process {victim}")
            self.assertFalse(file.parent.exists())

    def test_the_endpoints_signal_waits_for_its_handler(self):
        node = self.played()
        node.send(method="endpoints_changed")
        node.start_script("touch up; until test -e go; do sleep 0.02; done; trap 'echo x >> got' USR2;" + LOOPING,
                          endpoints_signal=signal.SIGUSR2)
        (node.folder / "go").touch()
        self.assertEqual(node.wait_file("got"), "x\n")
        node.send(method="endpoints_changed")
        until(lambda: node.wait_file("got") == "x\nx\n", "the second signal")

    def test_a_change_is_confirmed_only_when_the_program_has_taken_its_signal(self):
        node = self.played()
        pid = node.start_script("trap 'echo x >> got' USR2;" + LOOPING, endpoints_signal=signal.SIGUSR2)
        os.kill(pid, signal.SIGSTOP)
        until(lambda: "stopped" in Path(f"/proc/{pid}/status").read_text(), "the program to hang")
        node.send(method="endpoints_changed", params={"change": 5})
        for _ in range(10):   # a confirmation would arrive in place of a response
            node.health()
        os.kill(pid, signal.SIGCONT)
        self.assertEqual(node.expect("endpoints_loaded"), {"change": 5})
        node.wait_file("got")


class WithoutTheNode(RunnerCase):
    def test_the_next_node_gets_the_program_and_every_byte_is_delivered_or_counted(self):
        node = self.played(unit=True)
        pid = node.start_script("echo unread; touch up; until test -e go; do sleep 0.02; done;"
                                "seq 1000000 1399999; ulimit -n > done;" + IDLE, port=self.port)
        node.leave()
        (node.folder / "go").touch()
        self.assertEqual(node.wait_file("done"), "777\n")
        node.come_back()
        self.assertEqual((node.adopt(), node.hello["params"]["token"], node.health()), (pid, "second", {"status": "healthy"}))
        node.ask("shutdown")
        lost = sum(each["lost_bytes"] for each in node.notifications)
        until(lambda: len(node.lines) * 8 + lost == 400_000 * 8 + len("unread\n"), lambda: (len(node.lines), lost))
        self.assertTrue(node.lines[:2**17] == [str(1_000_000 + i) for i in range(2**17)])
        self.assertGreater(lost, 2_000_000)

    def test_the_next_node_gets_only_values_that_it_can_mask(self):
        for responds, shown in ((True, "same-value ***"), (False, "*** ***")):
            node = self.played(unit=True)
            node.start_script("trap 'echo late $A $B; exit' TERM; touch up; until test -e go; do sleep 0.02; done;"
                              "echo early $A $B; echo > done;" + LOOPING, variables={"A": "same-value", "B": "old-value"})
            node.leave()
            (node.folder / "go").touch()
            node.wait_file("done")
            node.come_back()
            node.offer_adoption()
            if responds:
                node.start(["ignored"], variables={"A": "same-value", "B": "new-value"}).expect("ready")
            node.runner.terminate()
            last = node.expect("failed")["output"].splitlines()
            node.wait_line("late")
            self.assertEqual([node.lines, last], [[f"early {shown}", f"late {shown}"]] * 2)

    def test_sigterm_still_lets_the_program_finish(self):
        node = self.played(unit=True)
        node.start_script("trap 'sleep 0.1; echo finished $KEY; exit' TERM;" + LOOPING, variables={"KEY": "top-secret"})
        node.leave()
        node.runner.terminate()
        self.assertEqual(node.runner.wait(30), 0)
        self.assertIn("finished ***", node.wait_file("journal"))

    def test_a_program_that_is_not_ready_ends_with_the_node(self):
        node = self.played(unit=True).start(["sh", "-c", "echo $$ > pid;" + IDLE], port=self.port, start_ms=600_000)
        pid = int(node.wait_file("pid"))
        node.leave()
        node.runner.wait(30)
        self.assertFalse(is_alive(pid))

    @unittest.skipUnless(os.getuid() == 0, "needs a second uid")
    def test_another_user_on_the_socket_learns_nothing(self):
        node = self.played(unit=True)
        pid = node.start_script(IDLE)
        node.leave()
        os.seteuid(65534)
        try:
            node.come_back()
            self.assertEqual(node.control.recv(1), b"")
        finally:
            os.seteuid(0)
        node.come_back()
        self.assertEqual(node.adopt(), pid)


if __name__ == "__main__":
    harness.main()
