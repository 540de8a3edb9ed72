"""The virtual environments in the cache of a service's account are removed when nothing needs them, and no sooner."""

import json
import unittest

from testbed.systemd.accounts import ACCOUNT, NODE, AccountCase
from testbed.systemd.machines import wait_for
from testbed.word_wheel import word_wheel

INDEX = "/usr/local/share/index"
CACHE = "/var/cache/p2p_admin-services"
PROGRAM = ACCOUNT + """[program]
run = ["python3", "-c", "import time, word; time.sleep(9999)"]
check = ["python3", "-c", "import word"]
"""


class UnusedEnvironments(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run("p2p_admin setup coordinator")
        cls.ctl.put("/etc/pip.conf", f"[global]\nno-index = true\nfind-links = {INDEX}\n")

    def requirements(self, version):
        name, content = word_wheel(version)
        self.ctl.put(f"{INDEX}/{name}", content)
        return {"requirements.txt": f"word=={version}\n"}

    def versions(self, service):
        found = self.lines(f"find {CACHE}/{service}@8001/venv -name 'word-*.dist-info' -printf '%f\\n' || true")
        return sorted(int(name.split("-")[1].split(".")[0]) for name in found)

    def wait_versions(self, service, *wanted):
        wait_for(f"the environments {wanted} of {service}", lambda: self.versions(service) == list(wanted), seconds=180)

    def test_those_of_kept_versions_and_of_processes_stay(self):
        def deploy(version):
            self.write("shop", files=self.requirements(version))
            self.roll_out("shop")

        deploy(1)
        task = "touch ~/started; while [ -e ~/started ]; do sleep 1; done"
        self.ctl.run(f"setsid --fork p2p_admin run --in shop -- '{task}' >/root/task.log 2>&1")
        started = f"{CACHE}/shop@8001/started"
        wait_for("the task", lambda: self.ctl.succeeds(f"test -e {started}"))
        for version in range(2, 8):
            deploy(version)
        self.ctl.run(f"systemctl restart {NODE}")
        self.wait_versions("shop", 1, 4, 5, 6, 7)
        self.ctl.run(f"rm {started}")
        self.wait_versions("shop", 4, 5, 6, 7)
        wait_for("the log", lambda: self.ctl.run(f"journalctl -u {NODE}").out.count("from the account of shop") == 3)

        self.ctl.run(f"rm -r {INDEX}")
        self.ctl.reboot()
        self.answering("shop")
        for version in 6, 5, 4:
            previous = json.loads(self.ctl.run("p2p_admin deploy ls shop -o json").out)["previous"]
            self.ctl.run(f"p2p_admin deploy rollback shop --to {previous} --yes", seconds=300)
            self.assertEqual(self.call("shop.load", module="word")["word"], version)

        self.ctl.run("p2p_admin deploy rm shop --yes")
        wait_for("the folder to go", lambda: not self.ctl.succeeds("test -e /etc/p2p_admin/services/shop"))
        self.ctl.run(f"systemctl restart {NODE}")
        wait_for("an empty cache", lambda: self.lines(f"ls -A {CACHE}/shop@8001/venv") == ["lock"], seconds=180)

    def test_an_adopted_program_keeps_its_own_when_its_folder_asks_for_another(self):
        folder = "/etc/p2p_admin/services/by_hand"

        def install(version):
            self.write("by_hand", PROGRAM, {"main.py": None, **self.requirements(version)})
            self.ctl.run(f"mkdir -p {folder} && cp /root/by_hand/* {folder}")
            self.wait_versions("by_hand", *range(1, version + 1))

        def runs(version):
            return self.ctl.succeeds(f"""for pid in $(pgrep -f '^python3 -c import time'); do
                path=$(grep -zoP '^PATH=\\K[^:]*' /proc/$pid/environ | tr -d '\\0')
                ls $path/../lib/*/site-packages/word-{version}.dist-info && exit; done; exit 1""")

        self.addCleanup(self.ctl.run, f"rm -rf {folder}")
        install(1)
        wait_for("version 1", lambda: runs(1))
        install(2)
        wait_for("version 2", lambda: runs(2) and "running" in self.ctl.run("p2p_admin services by_hand").out)
        self.ctl.run(f"systemctl restart --no-block {NODE} && echo missing >{folder}/requirements.txt")
        self.ctl.run(f"touch -d '1 hour ago' {CACHE}/by_hand@8001/venv/*/env/complete")
        self.wait_versions("by_hand", 2)
        self.assertTrue(runs(2))
        self.ctl.run(f"rm -r {folder}")
        self.wait_versions("by_hand")


if __name__ == "__main__":
    unittest.main()
