"""For tests of services with accounts of their own: deploys account_probe.py under any name to `ctl`, a lone coordinator."""

import io
import json
import zipfile
from pathlib import Path

from testbed.systemd.machines import HERE, MachinesTest, wait_for

PROBE = (HERE / "account_probe.py").read_text()
ACCOUNT, SHARED = "", 'isolation = "process"\n'
NODE = "p2p-admin@coordinator"
# Saves its arguments, and starts the Python host with the two that the node has appended.
START = """#!/bin/bash
export ARGUMENTS=$(printf '%s\\n' "${@:1:$#-2}") PYTHONPATH=/usr/lib/p2p_admin/python:/opt/p2p_admin/lib/p2p_admin/python
exec python3 -m service_framework "${@: -2}"
"""


def wheel():
    """The package tiny, which loads a native library of its own."""
    about = "tiny-1.dist-info/"
    files = {"tiny.py": "import ctypes\nctypes.CDLL(__file__ + '.so')\nWORD = 'installed'\n",
             "tiny.py.so": next(Path("/usr/lib").glob("*/libz.so.1")).read_bytes(),
             about + "METADATA": "Metadata-Version: 2.1\nName: tiny\nVersion: 1\n",
             about + "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}
    files[about + "RECORD"] = "".join(f"{name},,\n" for name in [*files, about + "RECORD"])
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return packed.getvalue()


class AccountCase(MachinesTest):
    maxDiff = None

    @classmethod
    def write(cls, name, settings=ACCOUNT, files=None, version=1):
        main = PROBE.replace("VERSION = 1", f"VERSION = {version}")
        for path, content in {"service.toml": settings, "main.py": main, **(files or {})}.items():
            if content is not None:
                cls.ctl.put(f"/root/{name}/{path}", content)

    @classmethod
    def roll_out(cls, name, options=""):
        cls.ctl.run(f"p2p_admin deploy /root/{name} --yes --healthy-for 0s {options}", seconds=300)
        return cls.call(f"{name}.about")

    def deploy(self, name, settings=ACCOUNT, files=None, version=1, options=""):
        """Deploys the probe until the end of the test, and returns what it says about itself."""
        self.write(name, settings, files, version)
        self.addCleanup(self.ctl.run, f"p2p_admin deploy rm {name} --yes", code=None)
        about = self.roll_out(name, options)
        self.assertRegex(about["account"], "^p2p_admin$" if 'process"' in settings else "^p2ps-")
        return about

    @classmethod
    def call(cls, name, /, **arguments):
        """Calls as an administrator."""
        return json.loads(cls.ctl.run(f"p2p_admin call {name} --data -", json.dumps(arguments)).out)

    def shell(self, name, line):
        ran = self.call(f"{name}.shell", line=line)
        self.assertEqual(ran["code"], 0, ran)
        return ran["out"]

    def lines(self, command):
        return self.ctl.run(command).out.splitlines()

    def processes(self, about):
        rows = [line.split() for line in self.ctl.run("cd /proc && grep -s ^Uid: [0-9]*/status", code=None).out.splitlines()]
        self.assertTrue(rows)
        return {row[0].split("/")[0] for row in rows if int(row[1]) == about["uid"]}

    def detach(self, name):
        """Starts a process that has lost its parent, has its own session and ignores SIGTERM. Returns its pid."""
        return self.shell(name, """setsid --fork sh -c 'trap "" TERM HUP; echo $$; exec sleep 600 >&- 2>&-'""").strip()

    def answering(self, name):
        return wait_for(f"{name} to answer", lambda: self.call(f"{name}.about"))


class ExecutableFiles:
    """Cases for each version of systemd: from 257 on, it mounts the folders of a dynamic user with noexec."""

    def test_a_packaged_binary_and_private_files_run_with_unchanged_arguments(self):
        arguments = ["$$", "a$$b", "$HOME", "${HOME}", "%i", "%%", "two words", ";", "\\n", "'\"é"]
        settings = ACCOUNT + f"command = {json.dumps(['./bin/env', './start', *arguments])}\n"
        self.write("binary", settings, {"start": START})
        self.ctl.run("cd /root/binary && install -D /usr/bin/env bin/env && chmod 700 bin bin/env start")
        deployed = self.deploy("binary", settings)
        by_hand = "/etc/p2p_admin/services/by_hand"
        self.addCleanup(self.ctl.run, f"rm -r {by_hand}")
        self.ctl.run(f"chown -R p2p_admin: /root/binary && chmod -R go= /root/binary && mv /root/binary {by_hand}")
        for about in deployed, self.answering("by_hand"):
            self.assertRegex(about["account"], "^p2ps-")
            self.assertEqual(about["env"]["ARGUMENTS"].split("\n"), arguments)

    def test_the_account_installs_a_wheel_with_native_code(self):
        about = self.deploy("wheels", files={"requirements.txt": "tiny==1\n", "wheels/tiny-1-py3-none-any.whl": wheel()})
        self.assertEqual(self.call("wheels.load", module="tiny"), {"word": "installed", "owner": about["account"]})
        self.assertEqual(self.deploy("wheels", version=2)["version"], 2)
        self.assertEqual(self.call("wheels.load", module="tiny")["word"], "installed")
