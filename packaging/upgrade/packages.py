"""What the upgrade needs of a package format: debs.py, rpms.py and archives.py."""

import hashlib
import re
import shutil
from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path

from system import Failure

MAIN = "p2p-admin"
INSTALL_SECONDS = 3 * 3600  # it restarts the nodes, and a service's timeouts.stop can be an hour


@dataclass(frozen=True)
class Package:
    path: Path
    name: str
    version: str
    architecture: str
    installed_bytes: int


class Format(ABC):
    title: str  # for messages
    suffix: str
    magic: bytes  # the first bytes of a file
    names: tuple[str, ...] = (MAIN,)
    folders: tuple[str, ...]  # where an installation writes
    program = "/usr/bin/p2p_admin"

    @abstractmethod
    def read(self, path: Path) -> Package: ...

    @abstractmethod
    def state_check(self, package: Package) -> str:
        """The script with which it refuses a newer state directory; empty if it has none."""

    @abstractmethod
    def architectures(self) -> tuple[str, ...]:
        """Those that this machine can install, its own first."""

    @abstractmethod
    def installed_version(self, name: str = MAIN) -> str:
        """Empty when the package is not installed."""

    @abstractmethod
    def is_complete(self) -> bool:
        """False after an installation that was interrupted or has failed halfway."""

    @abstractmethod
    def simulate(self, new: list[Package]) -> None:
        """Raises if the installation cannot work."""

    @abstractmethod
    def install(self, new: list[Package]) -> None: ...

    def restore(self, old: list[Package]) -> None:
        """Must also work after an interrupted installation."""
        self.install(old)

    @abstractmethod
    def pack_installed(self, name: str, folder: Path, previous: list[Package]) -> None:
        """Puts the installed version into `folder`. `previous` are the files of `upgrade --previous`."""

    def is_newer(self, one: str, other: str) -> bool:
        return [*map(int, re.findall(r"\d+", one))] > [*map(int, re.findall(r"\d+", other))]

    def take(self, source: Path, digest: str, folder: Path) -> list[Package]:
        """Copies a file of this format, and leaves out others. The copy is checked, because the node can change the source."""
        path = Path(shutil.copyfile(source, folder / f"{digest}{self.suffix}"))
        content = path.read_bytes()
        if hashlib.sha256(content).hexdigest() != digest:
            source.unlink()
            raise Failure(f"the package {digest[:12]} had a wrong hash on this machine, and was discarded; try again")
        if not content.startswith(self.magic):
            return []
        package = self.read(path)
        if package.name not in self.names:
            raise Failure(f"the file is the package {package.name}, not {MAIN}")
        return [package]

    def in_folder(self, folder: Path) -> list[Package]:
        """p2p-admin comes first."""
        return sorted(map(self.read, folder.glob(f"*{self.suffix}")), key=lambda package: package.name)

    def choose(self, offered: list[Package]) -> list[Package]:
        """Those that replace a package of this machine, p2p-admin first."""
        usable = self.architectures()
        fitting = sorted((one for one in offered if one.architecture in usable and self.installed_version(one.name)),
                         key=lambda package: package.name)
        if not fitting or fitting[0].name != MAIN:
            given = ", ".join(f"{one.name} for {one.architecture}" for one in offered) or "only other formats"
            raise Failure(f"this machine needs the {self.title} {MAIN} for {usable[0]}, and got {given}")
        if len({one.name for one in fitting}) < len(fitting):
            raise Failure(f"several of the files are the same package for {usable[0]}")
        if self.is_newer(self.installed_version(), fitting[0].version):
            raise Failure(f"the installed version {self.installed_version()} is newer than {fitting[0].version}")
        return [one for one in fitting if one.version != self.installed_version(one.name)]
