"""The archive, which installs itself into /opt/p2p_admin (packaging/portable/install)."""

import platform
import tarfile
import tempfile
import zlib
from pathlib import Path

from packages import INSTALL_SECONDS, MAIN, Format, Package
from system import HOME, Failure, run, try_run

INSTALLED = Path("/opt/p2p_admin")
VERSION = "lib/p2p_admin/VERSION"  # one line: the version and the architecture


class Archives(Format):
    title, suffix, magic, folders = "archive", ".tgz", b"\x1f\x8b", ("/opt", "/usr/local")
    program = str(INSTALLED / "bin/p2p_admin")

    def read(self, path: Path) -> Package:
        words, size = [], 0
        try:
            with tarfile.open(path) as archive:
                for member in archive:
                    size += member.size
                    if member.name.partition("/")[2] == VERSION and (file := archive.extractfile(member)):
                        words = file.read(200).decode().split()
        except (tarfile.TarError, EOFError, zlib.error, UnicodeError) as error:
            raise Failure(f"the archive is damaged: {error}") from None
        if len(words) != 2:
            raise Failure(f"the archive is not one of {MAIN}: it has no {VERSION}")
        return Package(path, MAIN, words[0], words[1], size)

    def state_check(self, package: Package) -> str:
        return try_run("tar", "--extract", "--gzip", "--to-stdout", "--file", package.path, "--wildcards", "*/check-state").stdout

    def architectures(self) -> tuple[str, ...]:
        return (platform.machine(),)

    def installed_version(self, name: str = MAIN) -> str:
        return (INSTALLED / VERSION).read_text(encoding="utf-8").partition(" ")[0]

    def is_complete(self) -> bool:
        return (INSTALLED / "lib/p2p_admin/activated").exists()

    def simulate(self, new: list[Package]) -> None:
        run("tar", "--list", "--gzip", "--file", new[0].path)

    def install(self, new: list[Package]) -> None:
        with tempfile.TemporaryDirectory(dir=HOME) as folder:
            run("tar", "--extract", "--gzip", "--strip-components=1", "--no-same-owner", "--file", new[0].path, "-C", folder)
            run("sh", f"{folder}/lib/p2p_admin/install", "--allow-older", seconds=INSTALL_SECONDS)  # HOME may be noexec

    def pack_installed(self, name: str, folder: Path, previous: list[Package]) -> None:
        run("tar", "--create", "--gzip", "--exclude=activated", "--file", folder / f"{name}{self.suffix}", "-C", INSTALLED, ".",
            seconds=600)
