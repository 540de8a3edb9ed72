"""The rpm. It cannot be made again from the installed files, so each machine keeps the file that it has installed."""

import platform
import re
import shutil
import time
from pathlib import Path

from packages import INSTALL_SECONDS, MAIN, Format, Package
from system import HOME, Failure, run, try_run

KEPT = HOME / "installed"
UPGRADE = ("rpm", "--upgrade", "--oldpackage", "--replacepkgs")
LOCK_SECONDS, LOCK_PAUSE_SECONDS = 300, 3


def _run_when_unlocked(*words: str) -> None:
    """Without a terminal rpm does not wait for its lock, and only its message tells that cause from others."""
    for _ in range(LOCK_SECONDS // LOCK_PAUSE_SECONDS):
        try:
            run(*words, seconds=INSTALL_SECONDS)
            return
        except Failure as failure:
            if not re.search("transaction lock.*temporarily unavailable", f"{failure.details}{failure}"):
                raise
        time.sleep(LOCK_PAUSE_SECONDS)
    run(*words, seconds=INSTALL_SECONDS)


class Rpms(Format):
    title, suffix, magic, folders = "rpm", ".rpm", b"\xed\xab\xee\xdb", ("/usr", "/var/lib")

    def read(self, path: Path) -> Package:
        fields = run("rpm", "--query", "--package", "--queryformat=%{NAME} %{VERSION}-%{RELEASE} %{ARCH} %{SIZE}", path)
        name, version, architecture, size = fields.split()
        return Package(path, name, version, architecture, int(size))

    def state_check(self, package: Package) -> str:
        return try_run("rpm", "--query", "--package", "--queryformat=%{PREIN}", package.path).stdout

    def architectures(self) -> tuple[str, ...]:
        return (platform.machine(),)

    def installed_version(self, name: str = MAIN) -> str:
        ran = try_run("rpm", "--query", "--queryformat=%{VERSION}-%{RELEASE} ", name)
        return ran.stdout.strip() if ran.returncode == 0 else ""

    def is_complete(self) -> bool:
        return len(self.installed_version().split()) == 1

    def simulate(self, new: list[Package]) -> None:
        run(*UPGRADE, "--test", new[0].path)

    def install(self, new: list[Package]) -> None:
        _run_when_unlocked(*UPGRADE, "--replacefiles", str(new[0].path))
        shutil.rmtree(KEPT, ignore_errors=True)
        KEPT.mkdir()
        (KEPT / "partial").write_bytes(new[0].path.read_bytes())
        (KEPT / "partial").rename(KEPT / f"{MAIN}.rpm")

    def pack_installed(self, name: str, folder: Path, previous: list[Package]) -> None:
        version = self.installed_version()
        for package in previous + self.in_folder(KEPT):
            if package.version == version and package.architecture in self.architectures():
                shutil.copy(package.path, folder / f"{name}.rpm")
                return
        raise Failure(f"a rollback needs the installed rpm; add --previous {MAIN}-{version}.{platform.machine()}.rpm")
