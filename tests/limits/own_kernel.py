"""A machine with a kernel of its own, Debian's user-mode-linux, and therefore with all cgroup controllers.

The machines of tests/machines have none if the host keeps them in a hierarchy of version 1. This one boots the same system from
a disk image. It has one slow CPU and no network, and runs one command at a time.
"""

import itertools
import json
import os
import shutil
import subprocess
from pathlib import Path

from testbed.systemd import images
from testbed.systemd.machines import ENVIRONMENT, MASKED, Machines, Ran, expect_status, in_cgroup, until

HERE = Path(__file__).resolve().parent

FILES = {"etc/hostname": "ctl\n", "etc/hosts": "127.0.0.1 localhost ctl\n", "etc/resolv.conf": "",
         "etc/systemd/system/commands.service": "[Service]\nExecStart=python3 /opt/command_server.py\n",
         "opt/command_server.py": (HERE / "command_server.py").read_text()}


def make_disk(folder: Path) -> Path:
    added, root, disk = folder / "added", folder / "root", folder / "disk.img"
    root.mkdir()
    for name, text in FILES.items():
        subprocess.run(["install", "-D", "-m", "644", "/dev/stdin", added / name], input=text, text=True, check=True)
    for unit in MASKED:
        (added / "etc/systemd/system" / unit).symlink_to("/dev/null")
    shutil.copy(images.package(), added / "opt/p2p-admin.deb")
    script = 'mount -t overlay overlay -o "lowerdir=$0" "$1" && mke2fs -q -t ext4 -O ^has_journal -d "$1" "$2" 8G'
    subprocess.run(["unshare", "--mount", "sh", "-c", script, f"{added}:{images.base()}", root, disk], env=ENVIRONMENT,
                   stdout=subprocess.DEVNULL, check=True)
    return disk


class OwnKernel:
    """Boots, and installs the package. Its processes and files are removed together with `machines`."""

    def __init__(self, machines: Machines) -> None:
        self._console, self._shared = machines.folder / "console.log", machines.folder / "shared"
        self._shared.mkdir()
        self._numbers = itertools.count()
        kernel = ["linux.uml", "mem=1G", f"ubd0={make_disk(machines.folder)}", "root=/dev/ubda", "rw",
                  f"uml_dir={machines.folder}", f"hostfs={self._shared}", "con=null", "ssl=null", "con0=null,fd:1",
                  "systemd.wants=commands.service"]
        kernel = ["env", f"LD_PRELOAD={images.TREE / 'p2p_padded_registers.so'}", *kernel]
        # Each system call switches between two processes of the host, which is fastest on one core.
        kernel = ["taskset", "-c", str(max(os.sched_getaffinity(0))), *kernel]
        with open(self._console, "wb") as console:
            # Its memory is a file in TMPDIR, which it must be able to execute; /dev/shm often forbids that.
            self._kernel = subprocess.Popen(
                in_cgroup(machines.cgroup / "kernel", *kernel), env=ENVIRONMENT | {"TMPDIR": str(machines.folder)},
                stdin=subprocess.DEVNULL, stdout=console, stderr=console, start_new_session=True)
        self.run("dpkg --force-unsafe-io --install /opt/p2p-admin.deb")

    def run(self, command: str, stdin: str = "", code: int | None = 0) -> Ran:
        """Like Machine.run."""
        draft = self._shared / str(next(self._numbers))
        draft.write_text(json.dumps([command, stdin, ENVIRONMENT]))
        draft.rename(draft.with_suffix(".request"))
        response = draft.with_suffix(".response")
        until(lambda: response.exists() or self._kernel.poll() is not None, lambda: f"`{command}`\n{self._last_output()}", 300)
        assert response.exists(), f"user-mode-linux has ended\n{self._last_output()}"
        ran = Ran(*json.loads(response.read_text()))
        expect_status(code in (None, ran.code), f"`{command}` exited with {ran.code}, not {code}\n{ran.out}{ran.err}")
        return ran

    def power_off(self) -> None:
        self._kernel.kill()
        self._kernel.wait()

    def _last_output(self) -> str:
        return self._console.read_text(errors="replace")[-4000:]
