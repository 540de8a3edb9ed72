"""Runs on_windows.py with a Python for Windows under Wine, against a cluster in network mode.

WINDOWS_PYTHON is the folder of python.exe. The default is where the part `windows` of ./run installs it.
"""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from testbed.local.deployed_service import SOURCE
from testbed.network.machines import NetworkCase, cluster, network_of

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]

PYTHON = pathlib.Path(os.environ.get("WINDOWS_PYTHON", ROOT / "build/windows-python")).resolve()


@unittest.skipUnless(shutil.which("wine") and (PYTHON / "python.exe").exists(), "needs Wine and a Python for Windows")
class UnderWine(NetworkCase):
    def wine(self, *command):
        with subprocess.Popen(["wine", *command], env=self.variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace") as process:
            output = process.communicate()[0]
        self.assertEqual(process.returncode, 0, output)
        return output

    def service_on(self, machine):
        folder = machine.home / "greeter"
        (folder / "sub").mkdir(parents=True)
        for name, text in {"main.py": SOURCE.format(word="hello"), "sub/größe.bat": "\r\n\x1a", "sub/key": "",
                           "start": "#!/bin/sh\n", ".deployignore": "sub/key\r\n"}.items():
            (folder / name).write_text(text)
        (folder / "start").chmod(0o755)
        plan = json.loads(machine.ran("deploy", folder, "--dry-run", "-o", "json").stdout)
        return {"SERVICE_FOLDER": f"Z:{folder}", "SERVICE_VERSION": plan["rollout"]["package"]}

    def test_the_client_calls_runs_and_copies(self):
        net = self.enterContext(cluster("ctl", "web1", spare=("laptop",)))
        self.enterContext(network_of(net["laptop"]))
        home = self.enterContext(tempfile.TemporaryDirectory())
        self.variables = {
            "PATH": os.environ["PATH"], "HOME": home, "LANG": "C.UTF-8", "WINEDEBUG": "-all",
            "WINEPREFIX": os.environ.get("WINEPREFIX", f"{home}/wine"), "WINEPATH": f"Z:{PYTHON}/Library/bin",
            "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe,winedbg.exe=", "PYTHONPATH": f"Z:{ROOT}/sdk/client",
            "P2P_COORD": net["ctl"].at, "REMOTE_HOME": str(net["web1"].home), **self.service_on(net["ctl"]),
            "P2P_API_TOKEN": net["ctl"].run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()}
        self.addCleanup(subprocess.run, ["wineserver", "--wait"], env=self.variables, timeout=60)   # it writes to `home`
        self.wine("winecfg", "-v", "win10")
        self.assertRegex(self.wine(PYTHON / "python.exe", "-B", f"Z:{HERE}/on_windows.py"), r"Ran [1-9]\d* tests.*\s+OK\s*$")


if __name__ == "__main__":
    unittest.main()
