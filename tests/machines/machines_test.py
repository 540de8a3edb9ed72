"""The machines themselves behave as other tests assume."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from testbed import TESTS
from testbed.systemd.images import ROOT
from testbed.systemd.machines import BOOT_ID, MachinesTest, wait_for

KILLED = """
import sys
from testbed.systemd import machines
site = machines.Machines()
site.add("left", install=False)
print(site.folder, site.cgroup, flush=True)
sys.stdin.read()
"""


class Harness(MachinesTest):
    def test_a_machine_keeps_its_disk_and_gets_a_new_boot_id_at_every_boot(self):
        machine, = self.machines().add("one", install=False)
        machine.run("cat > /root/kept", stdin="text")
        ids = {Path(BOOT_ID).read_text().strip(), machine.boot_id()}
        machine.reboot()
        ids.add(machine.boot_id())

        machine.returns = False
        machine.run("systemctl reboot", code=None)
        wait_for("the machine to stay off", lambda: not machine.is_on())
        machine.boot()
        ids.add(machine.boot_id())

        machine.power_off()
        self.assertFalse(machine.succeeds("true"))
        machine.boot()
        self.assertEqual(len(ids | {machine.boot_id()}), 5)
        self.assertEqual(machine.read("/root/kept"), "text")

        machine.small_disk("/mnt/small", mib=1)
        self.assertIn("No space left", machine.run("head -c 2M /dev/zero > /mnt/small/file", code=1).err)

    def test_a_machine_reboots_although_a_command_on_it_is_stopped(self):
        """At a shutdown, systemd stops every process for a moment, also the command that asks whether the machine is back."""
        machine, = self.machines().add("one", install=False)
        command = machine.start("while true; do kill -STOP $$; done")
        wait_for("the command to stop", lambda: machine.succeeds("pgrep --runstates T bash"))
        machine.reboot()
        self.assertLess(command.wait(10), 0)

    def test_a_node_in_its_sandbox_sees_the_boot_id_of_its_machine(self):
        ctl, web = self.cluster(workers=1)
        self.assertIn(web.boot_id(), ctl.run(f"p2p_admin run --node web-1 -- cat {BOOT_ID}").out)

    def test_a_command_of_an_ordinary_test_cannot_reboot_its_host(self):
        host, = self.machines().add("host", install=False)
        host.put("/root/guard", (ROOT / "tools/without_systemd.sh").read_bytes(), 0o755)
        before = host.boot_id()
        for command in ("systemctl reboot", "reboot", "shutdown -r now"):
            self.assertNotEqual(host.run(f"/root/guard {command}", code=None).code, 0, command)
        self.assertEqual(host.run("systemctl list-jobs --no-legend").out, "")
        self.assertEqual(host.boot_id(), before)

    def test_nothing_is_left_of_the_machines_of_a_test_that_is_killed(self):
        with subprocess.Popen([sys.executable, "-B", "-c", KILLED], env={**os.environ, "PYTHONPATH": TESTS}, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as test:
            paths = [Path(word) for word in test.stdout.readline().split()]
            self.assertEqual([path.exists() for path in paths], [True, True])
            test.kill()
        wait_for("the folder and the cgroup to be removed", lambda: not any(path.exists() for path in paths))


if __name__ == "__main__":
    unittest.main()
