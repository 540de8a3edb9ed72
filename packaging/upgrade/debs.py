"""Debian packages of p2p_admin: chooses, installs and repacks them."""

import hashlib
import os
import re
import shutil
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from system import Failure, run, try_run

MAIN = "p2p-admin"
NAMES = (MAIN, "p2p-admin-dev")
APT = ("apt-get", "install", "--yes", "--quiet", "--no-remove", "--no-install-recommends", "--allow-downgrades",
       "--option=DPkg::Lock::Timeout=300", "--option=Dpkg::Use-Pty=0", "--option=Dpkg::Options::=--force-confold")
INSTALL_SECONDS = 1800


@dataclass(frozen=True)
class Deb:
    path: Path
    name: str
    version: str
    architecture: str
    installed_bytes: int

    @staticmethod
    def read(path: Path) -> "Deb":
        fields = run("dpkg-deb", "--show", "--showformat=${Package}\n${Version}\n${Architecture}\n${Installed-Size}\n", path)
        name, version, architecture, kib = fields.splitlines()
        if name not in NAMES:
            raise Failure(f"the file is the package {name}, not {MAIN}")
        return Deb(path, name, version, architecture, int(kib) * 1024 if kib.isdigit() else 0)

    @staticmethod
    def copy(source: Path, digest: str, folder: Path) -> "Deb":
        """The copy is checked, because the node's user can change the source."""
        path = Path(shutil.copyfile(source, folder / f"{digest}.deb"))
        if hashlib.sha256(path.read_bytes()).hexdigest() != digest:
            source.unlink()
            raise Failure(f"the package {digest[:12]} had a wrong hash on this machine, and was discarded; try again")
        return Deb.read(path)


def in_folder(folder: Path) -> list[Deb]:
    """p2p-admin comes first."""
    return sorted(map(Deb.read, folder.glob("*.deb")), key=lambda deb: deb.name)


def installed_version(name: str = MAIN) -> str:
    """Empty when the package is not installed."""
    state, _, version = try_run("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", name).stdout.partition(" ")
    return "" if state in ("not-installed", "config-files") else version


def choose(offered: list[Deb]) -> list[Deb]:
    """Those that replace a package of this machine, p2p-admin first."""
    own = run("dpkg", "--print-architecture").strip()
    fitting = sorted((deb for deb in offered if deb.architecture in (own, "all") and installed_version(deb.name)),
                     key=lambda deb: deb.name)
    if not fitting or fitting[0].name != MAIN:
        given = ", ".join(f"{deb.name} for {deb.architecture}" for deb in offered)
        raise Failure(f"this machine needs {MAIN} for {own}, and got {given}")
    if len({deb.name for deb in fitting}) < len(fitting):
        raise Failure(f"several of the files are the same package for {own}")
    if try_run("dpkg", "--compare-versions", installed_version(), "gt", fitting[0].version).returncode == 0:
        raise Failure(f"the installed version {installed_version()} is newer than {fitting[0].version}")
    return [deb for deb in fitting if deb.version != installed_version(deb.name)]


def simulate(new: list[Deb]) -> None:
    if problems := try_run("dpkg", "--audit").stdout.strip():
        raise Failure(f"dpkg has unfinished work; run dpkg --configure -a ({problems.splitlines()[-1].strip()})")
    if installed_version(NAMES[1]) and NAMES[1] not in (deb.name for deb in new):
        raise Failure(f"{NAMES[1]} is installed and must have the same version; add its file")
    if held := set(run("apt-mark", "showhold").split()) & set(NAMES):
        raise Failure(f"{min(held)} is held; run apt-mark unhold {min(held)}")
    try:
        run(*APT, "--simulate", *(deb.path for deb in new))
    except Failure as failure:  # only the last line reaches the summary of a job
        unmet = [line.strip() for line in failure.details.splitlines() if "Depends:" in line]
        raise Failure("; ".join([str(failure), *unmet]), failure.details) from None


def install(new: list[Deb]) -> None:
    run(*APT, *(deb.path for deb in new), seconds=INSTALL_SECONDS)


def restore(old: list[Deb]) -> None:
    """Without apt, which refuses to work after an interrupted installation. dpkg does not wait for its lock."""
    words = ("dpkg", "--force-confold", "--install", *(str(deb.path) for deb in old))
    for _ in range(30):
        if try_run(*words, seconds=INSTALL_SECONDS).returncode == 0:
            return
        time.sleep(10)
    run(*words, seconds=INSTALL_SECONDS)


def repack(name: str, folder: Path) -> None:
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
