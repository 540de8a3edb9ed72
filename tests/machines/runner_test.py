"""The runner under real systemd: a stopped one keeps nothing alive, and no unit or folder is left behind."""

import unittest

from testbed.systemd.accounts import ACCOUNT, NODE, PROBE, AccountCase
from testbed.systemd.machines import wait_for

SECONDS_UNTIL_GONE = """
import os, select, signal, sys, time
node, *others = map(int, sys.argv[1:])
ends = [os.pidfd_open(pid) for pid in others]
os.kill(node, signal.SIGKILL)
began = time.monotonic()
for end in ends:
    select.select([end], [], [], 5)
print(time.monotonic() - began)
"""
# The loader waits for the pipe before the program's first instruction.
ENTER_A_STARTING_PROGRAM = """
import os, subprocess, sys, tempfile
pipe = tempfile.mkdtemp() + "/pipe"
os.mkfifo(pipe)
child = subprocess.Popen(sys.argv[1], env={"LD_PRELOAD": pipe})
with open(pipe, "wb"):
    try:
        open(f"/proc/{child.pid}/mem", "r+b")
        print("opened")
    except OSError:
        print("denied")
    child.kill()
"""


class Runner(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run("p2p_admin setup coordinator")

    def pid_of(self, unit):
        return self.lines(f"systemctl show --value --property MainPID '{unit}'")[0]

    def logged(self, pattern):
        wait_for(pattern, lambda: self.ctl.succeeds(f"journalctl --unit {NODE} | grep '{pattern}'"), 30)

    def gone(self, about):
        wait_for("its unit to be gone", lambda: not self.lines(f"systemctl list-units --all --no-legend '{about['unit']}'"), 30)
        wait_for("its folder to be gone", lambda: self.ctl.succeeds(f"test ! -e '{about['folder']}'"), 30)

    def test_it_stays_small_and_keeps_nothing_of_the_service(self):
        runner = self.pid_of(self.deploy("small", files={"large": b"x" * (10 << 20)})["unit"])
        # Not Private_*, which includes the pages of programs and libraries for as long as no other process has them mapped.
        own = sum(int(line.split()[1]) for line in self.lines(f"grep -E '^(Anonymous|Pss_Shmem):' /proc/{runner}/smaps_rollup"))
        print(f"the runner has {own} KiB of its own memory")
        self.assertIn(own, range(1, 1536))
        mapped = set(self.lines(f"grep -o ' /.*' /proc/{runner}/maps"))
        self.assertEqual({path for path in mapped if not path.strip().startswith("/usr/lib")}, set())
        self.assertNotRegex(self.ctl.run(f"ls -l /proc/{runner}/fd").out, "pipe:|memfd|deleted")
        self.assertEqual(set(self.call("small.open", paths=[f"/proc/{runner}/mem"]).values()) - {"EACCES", "ENOENT"}, set())
        self.shell("small", "setsid --fork true; setsid --fork true")
        wait_for("the orphans to be reaped", lambda: len(self.lines(f"pgrep --parent {runner}")) == 1, 10)

    def test_a_service_cannot_enter_a_runner_that_has_not_yet_protected_itself(self):
        self.deploy("early", files={"enter.py": ENTER_A_STARTING_PROGRAM})
        for program, expected in ("/bin/true", "opened"), ("/usr/libexec/p2p_admin/p2p_runner", "denied"):
            self.assertIn(expected, str(self.shell("early", f"python3 enter.py {program}")))

    def test_a_crash_has_its_signal_and_last_line_and_leaves_nothing(self):
        about = self.deploy("crash")
        self.shell("crash", f"echo the last words >/proc/{about['pid']}/fd/2")
        self.ctl.run(f"kill -USR2 {about['pid']}")
        self.logged("crash.*SIGUSR2.*the last words")
        self.gone(about)
        self.answering("crash")

    def test_a_start_that_fails_says_why_and_leaves_no_unit(self):
        self.write("missing", ACCOUNT + 'command = ["./start"]', {"start": "#!/bin/nowhere\n"})
        self.write("broken", files={"main.py": "raise ValueError('no such price')"})
        self.ctl.run("chmod +x /root/missing/start && cp -r /root/missing /root/broken /etc/p2p_admin/services")
        self.logged("missing.*cannot run ./start: No such file")
        self.logged("broken.*no such price")
        self.ctl.run("cd /etc/p2p_admin/services && rm -r missing broken")
        wait_for("no unit", lambda: not self.lines("systemctl list-units --all --no-legend '*-missing@*' '*-broken@*'"))

    def test_a_successor_is_initialized_after_the_old_processes_are_gone(self):
        main = PROBE + """
    async def initialize(self):
        (self.data_dir / "seen").write_text(subprocess.getoutput(f"pgrep --uid {os.getuid()} sleep"))
"""
        # Without the drop-in, systemd would usually be faster than the successor.
        self.ctl.put("/etc/systemd/system/p2p-admin-service-heir@.service.d/slow.conf", "[Service]\nExecStop=sleep 2\n")
        self.ctl.run("systemctl daemon-reload")
        settings = ACCOUNT + 'reload = "stop-first"'
        old = self.deploy("heir", settings, {"main.py": main})
        self.detach("heir")
        self.assertNotEqual(self.deploy("heir", settings, {"main.py": main + "# changed"})["unit"], old["unit"])
        self.assertEqual(self.shell("heir", "cat $DATA/seen"), "")

    def test_a_stopped_runner_is_replaced(self):
        about = self.deploy("stuck", ACCOUNT + "limits = { hang_timeout = 3 }")
        self.ctl.run(f"kill -STOP {self.pid_of(about['unit'])}")
        self.logged("stuck.*runner does not respond")
        self.gone(about)
        self.answering("stuck")

    def test_an_exclusive_copy_with_a_stopped_runner_ends_within_a_second_of_its_node(self):
        about = self.deploy("single", ACCOUNT + "exclusive = true", options="--copies 1")
        self.detach("single")
        pids = " ".join(self.processes(about))
        took = float(self.ctl.run(f"kill -STOP {pids} && python3 - {self.pid_of(NODE)} {pids}", SECONDS_UNTIL_GONE).out)
        print(f"the copy ended {took:.3f} s after its node")
        self.answering("single")
        self.assertLess(took, 1)
        self.gone(about)

    def test_a_service_can_be_removed_while_the_launcher_is_off(self):
        about = self.deploy("alone")
        self.detach("alone")
        self.addCleanup(self.ctl.run, "systemctl start p2p-admin-launch.socket")
        self.ctl.run("systemctl stop p2p-admin-launch.socket")
        self.ctl.run(f"kill -STOP {self.pid_of(about['unit'])} && p2p_admin deploy rm alone --yes")
        wait_for("its processes to end", lambda: not self.processes(about), 20)
        self.logged("alone: cannot confirm that its old processes have ended")


if __name__ == "__main__":
    unittest.main()
