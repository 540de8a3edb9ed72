"""A program under its own account finds the commands of its requirements.txt, and gets the default limits of programs."""

import json
import unittest

from testbed.local.program_wheel import files_with_wheel
from testbed.systemd.machines import MachinesTest


class ProgramFiles(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().cluster(workers=0)

    def test_the_installed_runner_also_works_under_the_account_of_the_node(self):
        self.ctl.put("/root/plain/service.toml", 'isolation = "process"\nprogram = { run = ["./nap", "600"], linger = 0 }')
        self.ctl.run("cp /bin/sleep /root/plain/nap && p2p_admin deploy /root/plain --yes --healthy-for 0s")
        pid = json.loads(self.ctl.run("p2p_admin services plain -o json").out)["process"]["pid"]
        self.assertEqual(self.ctl.run(f"cd /proc/{pid} && stat -c %U . && cat comm").out.split(), ["p2p_admin", "nap"])

    def test_a_console_script_serves_each_version(self):
        ctl = self.ctl
        for page in "one", "two":
            for name, content in {**files_with_wheel(), "index.html": page}.items():
                ctl.put(f"/root/tiny/{name}", content)
            ctl.run("p2p_admin deploy /root/tiny --yes --healthy-for 0s", seconds=300)
            shown = json.loads(ctl.run("p2p_admin services tiny -o json").out)
            self.assertEqual(ctl.run(f"curl -sS http://{shown['process']['address']}/").out.strip(), page)
        process = f"/proc/{shown['process']['pid']}"
        self.assertRegex(ctl.run(f"stat -c %U {process}").out, "^p2ps-")
        files, possible = (int(ctl.run(f"grep 'open files' {folder}/limits").out.split()[column])
                           for folder, column in ((process, 3), ("/proc/1", 4)))
        self.assertEqual(files, min(65536, possible))
        unit = ctl.run(f"systemctl show -p MemoryMax -p TasksMax '{shown['confinement']['unit']}'").out
        self.assertCountEqual(unit.split(), ["MemoryMax=infinity", "TasksMax=8192"])
        self.assertRegex(ctl.run("p2p_admin services tiny").out, "isolation +account")


if __name__ == "__main__":
    unittest.main(verbosity=2)
