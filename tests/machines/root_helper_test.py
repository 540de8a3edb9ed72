"""p2p_as_root and its units, used from inside the sandbox of a packaged node."""

import shlex
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

SOCKET = "/run/p2p-admin-root.sock"
# Starts a task as a node does, and prints what the helper returned. The task waits until stdin ends.
TASK = """
import socket, subprocess, sys
ours, theirs = socket.socketpair()
print(subprocess.call(["p2p_as_root", "/usr/bin/p2p_admin", "--task", "forward", "nobody"], stdin=theirs), flush=True)
sys.stdin.read()
"""


class RootHelper(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.machine, = cls.shared().add("one")
        cls.machine.run("systemctl enable --now p2p-admin-root.socket p2p-admin@coordinator")

    def tearDown(self):
        self.machine.run("systemctl stop 'p2p-admin-root@*'")

    def on_node(self, line, code=0):
        ran = self.machine.run(f"p2p_admin run --node coordinator-8001 -- {shlex.quote(line)}", code=None)
        self.assertEqual(ran.code == 0, code == 0, ran)
        return ran.out + ran.err

    def units(self):
        return len(self.machine.run("systemctl list-units --no-legend 'p2p-admin-root@*'").out.splitlines())

    def test_tee_writes_the_callers_input_with_the_umask_of_root(self):
        self.on_node("echo new | p2p_as_root tee /etc/app.conf")
        self.assertEqual(self.machine.run("cat /etc/app.conf; stat -c '%U %a' /etc/app.conf").out, "new\nroot 644\n")

    def test_tar_sees_the_real_home_from_the_working_directory(self):
        self.machine.put("/home/user/notes", "text")
        self.on_node("cd / && p2p_as_root tar -cf b.tar home")
        self.assertEqual(self.machine.run("tar -xOf /b.tar home/user/notes").out, "text")

    def test_a_working_directory_that_is_private_to_the_sandbox_is_an_error(self):
        text = self.on_node("cd /run/credentials && p2p_as_root touch /root/ran; echo status $?")
        self.assertRegex(text, "private to the caller's sandbox")
        self.assertIn("status 127", text)
        self.assertFalse(self.machine.succeeds("test -e /root/ran"))

    def test_relative_paths_stay_in_the_private_tmp(self):
        for folder in ("/tmp", "/var/tmp", "$(mktemp -d)"):
            self.on_node(f"cd {folder} && p2p_as_root touch made $(p2p_as_root printenv PWD)/too && ls made too")
        self.assertEqual(self.machine.run("ls /tmp/made /var/tmp/made /tmp/too", code=None).out, "")

    def test_no_parent_of_the_private_tmp_is_the_tmp_of_the_machine(self):
        for folder in ("/tmp", "/var/tmp"):
            self.machine.put(f"{folder}/precious", "text")
            self.on_node(f"cd {folder} && p2p_as_root rm -f " + " ".join("../" * up + "precious" for up in range(6)))
            self.on_node(f"cd {folder} && p2p_as_root ls {folder}/precious")

    def test_the_private_tmp_is_mounted_on_the_machine_while_commands_use_it(self):
        script = shlex.quote("here=$(/bin/pwd) && cd / && readlink /proc/self/ns/mnt >>$here/seen")
        text = self.on_node(f"cd $(mktemp -d) && seq 12 | xargs -n1 -P4 p2p_as_root sh -c {script} && cat seen")
        self.assertEqual(text.count(self.machine.run("readlink /proc/1/ns/mnt").out.strip()), 12, text)
        wait_for("the mount to be removed", lambda: not self.machine.run("ls /run/p2p-admin-tmp").out)

    def test_a_command_that_names_a_private_folder_gets_one_warning(self):
        for words, count in (("-- df /home /tmp", 1), ("-- df /home", 1), ("-- df /etc", 0), ("--as root -- df /tmp", 0)):
            ran = self.machine.run(f"p2p_admin run --node coordinator-8001 {words}")
            self.assertEqual(ran.err.count("private folder"), count, ran)

    def test_an_account_has_its_limits_and_its_user_manager_while_a_command_runs(self):
        self.machine.run("useradd -m -u 4001 app")
        self.machine.put("/etc/security/limits.d/app.conf", "@app - nofile 5000\napp - as 60000\n")
        # This stands in for pam_systemd.
        self.machine.put("/etc/systemd/system/user@.service.d/dir.conf", "[Service]\nEnvironment=XDG_RUNTIME_DIR=/run/user/%i\n")
        self.machine.run("systemctl daemon-reload")
        line = shlex.quote("ulimit -n; ulimit -v; systemctl --user is-active basic.target")
        for command in (f"p2p_admin run -q --raw --node coordinator-8001 --as app -- {line}",
                        f"echo {line} | p2p_admin shell coordinator-8001 --as app") * 4:
            self.assertEqual(self.machine.run(command).out, "5000\n60000\nactive\n")
        wait_for("the user manager to stop", lambda: not self.machine.succeeds("pgrep -u app"))

    def test_variables_reach_the_command_and_only_their_names_reach_the_journal(self):
        text = self.on_node("PASSWORD=$(echo 2retnuh | rev) p2p_as_root printenv PASSWORD HOME USER")
        self.assertRegex(text, r"hunter2\n.*/root\n.*root\n")
        line = wait_for("the record", lambda: self.machine.run("journalctl -t p2p_as_root | grep printenv", code=None).out)
        self.assertIn('"PASSWORD"', line)
        self.assertIn(f"for uid {self.machine.run('id -u p2p_admin').out.strip()}, pid", line)
        self.assertNotIn("hunter2", self.machine.run("journalctl -o verbose").out)

    def test_a_filter_finishes_and_a_nohup_job_continues(self):
        script = "nohup sleep 1001 &>/dev/null & exec > >(sleep 1; tee /root/log); echo $((6*7))"
        text = self.on_node(f"p2p_as_root bash -c '{script}'")
        self.assertRegex(text, r"\b42\n")
        self.assertEqual(self.machine.run("cat /root/log; pgrep -cfx 'sleep 1001'").out, "42\n1\n")
        self.machine.run("pkill -fx 'sleep 1001'")
        wait_for("the unit to end with its last process", lambda: self.units() == 0)

    def test_a_command_ends_with_its_caller(self):
        caller = self.machine.start("exec p2p_as_root sh -c 'setsid sleep 1002 & trap \"\" TERM; sleep 1002'")
        wait_for("the command", lambda: self.machine.run("pgrep -cfx 'sleep 1002'", code=None).out == "2\n")
        self.machine.run("pkill -f '^p2p_as_root sh'")
        caller.wait(30)
        wait_for("its end", lambda: not self.machine.succeeds("pgrep -fx 'sleep 1002'"))

    def test_hundreds_of_detached_processes_and_a_task_outlive_restarts_and_an_upgrade(self):
        self.on_node("seq 250 | xargs -P 25 -I N p2p_as_root setsid --fork sleep 1003 >/dev/null 2>&1")
        node = self.machine.start(f"cd / && runuser -u p2p_admin -- python3 -c {shlex.quote(TASK)}", stdin=-1, stdout=-1)
        self.addCleanup(node.communicate)
        self.assertEqual(node.stdout.readline(), b"0\n")
        wait_for("the task", lambda: self.machine.succeeds("grep p2p-admin-root@ /proc/$(pgrep -x p2p_task)/cgroup"))
        processes = "pgrep -x p2p_task; pgrep -fx 'sleep 1003'"
        before = self.machine.run(processes).out
        self.assertEqual(len(before.split()), 251)
        self.machine.run("systemctl restart p2p-admin@coordinator p2p-admin-root.socket")
        self.machine.run("systemctl restart 'p2p-admin-root@*' 2>/dev/null", code=None)
        self.machine.install()
        self.assertEqual(self.machine.run(processes).out, before)
        self.on_node("p2p_as_root true")

    def test_the_status_is_125_while_the_socket_is_off(self):
        self.machine.run("systemctl stop p2p-admin-root.socket")
        self.addCleanup(self.machine.run, "systemctl start p2p-admin-root.socket")
        self.assertIn("systemctl enable --now p2p-admin-root.socket", self.machine.run("p2p_as_root true", code=125).err)

    def test_other_users_are_refused_even_if_the_sockets_mode_admits_them(self):
        self.machine.run(f"chmod 666 {SOCKET}")
        self.addCleanup(self.machine.run, f"chmod 660 {SOCKET}")
        as_nobody = "cd / && setpriv --reuid nobody --regid nogroup"
        refused = self.machine.run(f"{as_nobody} --clear-groups p2p_as_root touch /root/no", code=125)
        self.assertIn("permission denied", refused.err)
        self.assertFalse(self.machine.succeeds("test -e /root/no"))
        self.assertEqual(self.machine.run(f"{as_nobody} --groups p2p_admin p2p_as_root id -u").out, "0\n")

    def test_the_helper_loads_only_the_c_and_cpp_libraries(self):
        for line in self.machine.run("ldd /usr/bin/p2p_as_root").out.splitlines():
            self.assertRegex(line, r"vdso|ld-linux|lib(c|m|gcc_s|stdc\+\+)\.so")


if __name__ == "__main__":
    unittest.main(verbosity=2)
