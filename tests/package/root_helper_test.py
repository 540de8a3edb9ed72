"""p2p_as_root: the command runs on the other side of a socket, which systemd opens and here the test."""

import os
import socket
import subprocess
import threading
import time
import unittest

from testbed import TREE
from testbed.local.installed import CLEAN, run, temporary_folder

PROGRAM = TREE / "p2p_as_root"


class RootHelper(unittest.TestCase):
    def setUp(self):
        self.folder = temporary_folder(self)
        self.socket = self.folder / "root.sock"
        self.env = {"P2P_AS_ROOT_SOCKET": str(self.socket)}

    def serve(self):
        """As p2p-admin-root.socket: a process for each connection, which is its input."""
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(str(self.socket))
        listener.listen()
        self.helpers = []

        def accept():
            while True:
                try:
                    connection, _ = listener.accept()
                except OSError:
                    return
                with connection, open(self.folder / "journal", "ab") as journal:
                    self.helpers.append(subprocess.Popen(
                        [PROGRAM, "--serve"], stdin=connection, stdout=journal, env=CLEAN | {"HOME": "/root"}))

        thread = threading.Thread(target=accept)
        thread.start()

        def end():
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()
            listener.close()
            for helper in self.helpers:
                helper.wait(30)

        self.addCleanup(end)

    def test_output_exit_code_and_folder_are_those_of_the_command(self):
        self.serve()
        text = run(PROGRAM, "sh", "-c", "pwd; echo wrong >&2; cat; exit 7", env=self.env, code=7, cwd=self.folder)
        self.assertEqual(text, f"{self.folder}\nwrong\n")
        self.assertEqual(run(PROGRAM, "sh", "-c", "kill -9 $$", env=self.env, code=137), "")
        self.assertIn("No such file", run(PROGRAM, "/no/such/program", env=self.env, code=127))
        self.assertIn('runs ["sh", "-c", "kill -9 $$"]', (self.folder / "journal").read_text())

    def shell(self, line, **more):
        return run("bash", "-c", line, env=self.env | {"PATH": f"{TREE}:{CLEAN['PATH']}"}, cwd=self.folder, **more)

    def test_the_command_reads_the_callers_input(self):
        self.serve()
        self.shell("echo new | p2p_as_root tee app.conf")
        self.assertEqual((self.folder / "app.conf").read_text(), "new\n")
        self.assertIn("Bad file descriptor", self.shell("p2p_as_root cat <&-", code=1))

    def test_variables_are_passed_except_those_of_the_account_and_the_loader(self):
        self.serve()
        text = self.shell("TOKEN=hunter2 LANG=C HOME=/x XDG_STATE_HOME=/x LD_BIND_NOW=1 p2p_as_root env")
        self.assertLessEqual({"TOKEN=hunter2", "LANG=C", "HOME=/root", f"PATH={CLEAN['PATH']}"}, set(text.splitlines()))
        self.assertNotRegex(text, "=/x|LD_BIND_NOW=|LANG=C.UTF-8")
        self.assertIn('"LD_BIND_NOW" is not passed', text)
        journal = (self.folder / "journal").read_text()
        self.assertIn('"TOKEN"', journal)
        self.assertNotIn("hunter2", journal)

    def test_a_long_command_line_arrives_whole(self):
        self.serve()
        self.assertEqual(self.shell("p2p_as_root sh -c 'echo $#' sh $(seq 100000)"), "100000\n")

    def test_a_deleted_working_directory_is_an_error(self):
        self.serve()
        self.assertIn("working directory", self.shell("mkdir gone; cd gone; rmdir ../gone; p2p_as_root true", code=127))

    def test_a_filter_has_finished_when_the_status_arrives(self):
        self.serve()
        line = "p2p_as_root bash -c 'exec > >(sleep 0.5; tee log); echo last' >out; cat out log"
        self.assertEqual(self.shell(line), "last\nlast\n")

    def test_background_jobs_continue_and_only_those_without_nohup_are_mentioned(self):
        self.serve()
        os.mkfifo(self.folder / "fifo")
        for prefix, is_mentioned in (("nohup", False), ("setsid", False), ("", True)):
            text = self.shell(f"p2p_as_root sh -c '{prefix} sh -c \"echo alive >fifo\" >/dev/null 2>&1 &'")
            self.assertEqual(self.shell("timeout 30 cat fifo"), "alive\n")
            self.assertEqual("still running" in text, is_mentioned, prefix)

    def test_an_incomplete_request_runs_nothing(self):
        self.serve()
        body = b"d/\0atouch\0a%s/made\0" % bytes(self.folder)
        root = os.open("/", os.O_PATH)
        self.addCleanup(os.close, root)
        for missing, descriptors in ((1, [0, 1, 2, root]), (0, [0, 1, 2]), (0, [0, 1, 2, root, root])):
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(str(self.socket))
                socket.send_fds(connection, [b"p2proot1" + (len(body) + missing).to_bytes(4, "little") + body], descriptors)
                connection.shutdown(socket.SHUT_WR)
                self.assertEqual(connection.recv(9), b"\x7fthe comm")
        self.assertFalse((self.folder / "made").exists())

    def test_the_command_ends_with_its_caller(self):
        self.serve()
        caller = subprocess.Popen(
            [PROGRAM, "sh", "-c", "echo $$; sleep 1000"], env=CLEAN | self.env, stdout=subprocess.PIPE, text=True)
        command = int(caller.stdout.readline())
        caller.terminate()
        caller.wait()
        caller.stdout.close()
        end = time.monotonic() + 30
        while os.path.exists(f"/proc/{command}") and time.monotonic() < end:
            time.sleep(0.02)
        self.assertFalse(os.path.exists(f"/proc/{command}"))

    def test_while_it_is_off_the_message_names_the_unit(self):
        self.assertIn("systemctl enable --now p2p-admin-root.socket", run(PROGRAM, "true", env=self.env, code=125))


if __name__ == "__main__":
    unittest.main(verbosity=2)
