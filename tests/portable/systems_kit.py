"""The portable packages, and what a system needs to install them."""

import pathlib
import subprocess
import tempfile

from testbed.systemd import images

PORTABLE = images.TREE.with_name("portable-amd64")
TOOLS = ["systemd", "systemd-sysv", "dbus", "python3", "rpm", "python3-venv"]
# Debian's rpm knows nothing of what dpkg has installed.
BASE_SPEC = "Name: base\nVersion: 1\nRelease: 1\nSummary: -\nLicense: -\nBuildArch: noarch\n" \
            "Provides: glibc = 2.28, /bin/sh, /usr/sbin/useradd, tzdata\n%description\n%files\n"


def base_rpm():
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "spec").write_text(BASE_SPEC)
        subprocess.run(["rpmbuild", "--quiet", "-bb", f"--define=_topdir {folder}", f"--define=_dbpath {folder}/db",
                        f"{folder}/spec"], check=True)
        return next(pathlib.Path(folder).rglob("*.rpm")).read_bytes()
