"""For the tests of `p2p_admin upgrade`."""

import re
import subprocess
import tempfile
from pathlib import Path

from testbed.systemd import images
from testbed.systemd.machines import MachinesTest

QUICK = "--yes --healthy-for 2s --timeout 15s"
SERVICE = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def get(self) -> str:
        return "hello"
"""


def package(version, files=None, architecture=None):
    """`files` replaces or adds files. The template of the settings differs from the installed one."""
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder, "root")
        subprocess.run(["dpkg-deb", "--raw-extract", images.package(), root], check=True)
        control = [line for line in (root / "DEBIAN/control").read_text().splitlines()
                   if line and not line.startswith(("Version:", "Architecture:" if architecture else "Version:"))]
        control += [f"Version: {version}", *([f"Architecture: {architecture}"] if architecture else []), ""]
        changed = {"DEBIAN/control": "\n".join(control), "usr/share/p2p_admin/config.toml": f"# {version}\n", **(files or {})}
        for name, text in changed.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        subprocess.run(["dpkg-deb", "-Zgzip", "-z1", "--build", root, f"{folder}/new.deb"], check=True, stdout=subprocess.DEVNULL)
        return Path(folder, "new.deb").read_bytes()


def version_of(machine):
    return machine.run("dpkg-query --show --showformat '${Version}' p2p-admin").out


class UpgradeCase(MachinesTest):
    def upgrade(self, words, code=0):
        ran = self.ctl.run(f"p2p_admin upgrade {words} 2>&1", code=code, seconds=300)
        print(f"\nctl# p2p_admin upgrade {words}\n{ran.out}", end="", flush=True)
        return re.sub(r" +\|", " |", ran.out)

    def assert_works(self, machine, version):
        self.assertEqual(version_of(machine), version)
        machine.run("test -z \"$(dpkg --audit)\" && test ! -e /etc/systemd/system/p2p-admin-upgrade.service")
        self.ctl.run(f"p2p_admin run --node {'coordinator-8001' if machine is self.ctl else machine.name} -- true")
