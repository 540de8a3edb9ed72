"""The Debian packages."""

import os
import re
import shutil
import tempfile
import time
from pathlib import Path

from packages import INSTALL_SECONDS, MAIN, Format, Package
from system import Failure, run, try_run

APT = ("apt-get", "install", "--yes", "--quiet", "--no-remove", "--no-install-recommends", "--allow-downgrades",
       "--option=DPkg::Lock::Timeout=300", "--option=Dpkg::Use-Pty=0", "--option=Dpkg::Options::=--force-confold")


class Debs(Format):
    title, suffix, magic, folders = "Debian package", ".deb", b"!<arch>\n", ("/usr", "/var/lib/dpkg")
    names = (MAIN, "p2p-admin-dev")

    def read(self, path: Path) -> Package:
        fields = run("dpkg-deb", "--show", "--showformat=${Package}\n${Version}\n${Architecture}\n${Installed-Size}\n", path)
        name, version, architecture, kib = fields.splitlines()
        return Package(path, name, version, architecture, int(kib) * 1024 if kib.isdigit() else 0)

    def state_check(self, package: Package) -> str:
        return try_run("dpkg-deb", "--info", package.path, "preinst").stdout

    def architectures(self) -> tuple[str, ...]:
        return run("dpkg", "--print-architecture").strip(), "all"

    def is_newer(self, one: str, other: str) -> bool:
        return try_run("dpkg", "--compare-versions", one, "gt", other).returncode == 0

    def installed_version(self, name: str = MAIN) -> str:
        shown = try_run("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", name).stdout
        state, _, version = shown.partition(" ")
        return "" if state in ("not-installed", "config-files") else version

    def is_complete(self) -> bool:
        return try_run("dpkg-query", "--show", "--showformat=${db:Status-Status}", MAIN).stdout == "installed"

    def simulate(self, new: list[Package]) -> None:
        if problems := try_run("dpkg", "--audit").stdout.strip():
            raise Failure(f"dpkg has unfinished work; run dpkg --configure -a ({problems.splitlines()[-1].strip()})")
        if self.installed_version(self.names[1]) and self.names[1] not in (deb.name for deb in new):
            raise Failure(f"{self.names[1]} is installed and must have the same version; add its file")
        if held := set(run("apt-mark", "showhold").split()) & set(self.names):
            raise Failure(f"{min(held)} is held; run apt-mark unhold {min(held)}")
        try:
            run(*APT, "--simulate", *(deb.path for deb in new))
        except Failure as failure:  # only the last line reaches the summary of a job
            unmet = [line.strip() for line in failure.details.splitlines() if "Depends:" in line]
            raise Failure("; ".join([str(failure), *unmet]), failure.details) from None

    def install(self, new: list[Package]) -> None:
        run(*APT, *(deb.path for deb in new), seconds=INSTALL_SECONDS)

    def restore(self, old: list[Package]) -> None:
        """Without apt, which refuses to work after an interrupted installation. dpkg does not wait for its lock."""
        words = ("dpkg", "--force-confold", "--install", *(str(deb.path) for deb in old))
        for _ in range(30):
            if try_run(*words, seconds=INSTALL_SECONDS).returncode == 0:
                return
            time.sleep(10)
        run(*words, seconds=INSTALL_SECONDS)

    def pack_installed(self, name: str, folder: Path, previous: list[Package]) -> None:
        """Makes a package of what is installed, since the file that it came from is usually gone.

        Configuration files stay out. dpkg would take an edited one for the original, and replace it in the next upgrade.
        """
        status = run("dpkg-query", "--status", name)
        conffiles = run("dpkg-query", "--show", "--showformat=${Conffiles}", name).split()
        with tempfile.TemporaryDirectory(dir=folder) as temporary:
            root = Path(temporary, "root")
            (root / "DEBIAN").mkdir(parents=True)
            for line in run("dpkg-query", "--listfiles", name).splitlines():
                target = root / line.lstrip("/")
                if not line.startswith("/") or line in conffiles or not os.path.lexists(line):
                    continue
                if os.path.isdir(line):  # also /lib, where it is a link
                    target.mkdir(parents=True, exist_ok=True)
                else:
                    shutil.copy2(line, target, follow_symlinks=False)
            for path in run("dpkg-query", "--control-path", name).splitlines():
                shutil.copy(path, root / "DEBIAN" / path.rpartition(".")[2])
            (root / "DEBIAN/control").write_text(re.sub(r"(?m)^(Status|Conffiles|Config-Version):.*\n( .*\n)*", "", status),
                                                 encoding="utf-8")
            run("dpkg-deb", "--root-owner-group", "-Zgzip", "-z1", "--build", root, folder / f"{name}.deb", seconds=600)
