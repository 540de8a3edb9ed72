"""What machines are made of: the package of the build tree $P2P_TREE, and a Debian with systemd that can run it.

Both are made on first use and kept in the tree. $P2P_MACHINES_BASE names a Debian to use instead. Run as a script, this
file makes both. Only the tests that use `application_base` make that larger Debian.
"""

import contextlib
import fcntl
import functools
import os
import platform
import re
import shutil
import subprocess
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path

from testbed import ROOT, TREE

# Machines cannot reach a mirror, so what tests need there is listed here.
TOOLS = ["systemd", "systemd-sysv", "dbus", "iproute2", "procps", "curl", "nftables", "sudo", "python3-apt",
         "python3-cryptography", "etcd-server", "rpm", "dnf", "dnf-plugins-core", "openssh-server", "openssl", "prometheus",
         "python3-venv", "nginx-light", "haproxy", "redis-server", "gunicorn", "python3-redis", "restic"]
APPLICATION = ["postgresql", "python3-django", "python3-psycopg2", "celery", "caddy", "pebble"]
# A test starts the servers that it needs.
DISABLED = ["etcd", "ssh", "prometheus", "nginx", "haproxy", "redis-server", "postgresql", "caddy"]


def obstacle() -> str:
    """Why machines cannot run here; empty if they can."""
    if os.geteuid() != 0:
        return "needs root"
    if " cgroup2 " not in Path("/proc/mounts").read_text():
        return "needs cgroup2"
    needed = ["ip", "dpkg-shlibdeps"] + ([] if "P2P_MACHINES_BASE" in os.environ else ["mmdebstrap"])
    return ", ".join(f"needs {name}" for name in needed if not shutil.which(name))


@contextlib.contextmanager
def one_test_at_a_time() -> Iterator[Path]:
    folder = TREE / "machines"
    folder.mkdir(exist_ok=True)
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield folder


@functools.cache
def package() -> Path:
    """The package p2p-admin, built again if a program or a file that it installs is newer."""
    sources = [path for folder in ("packaging", "sdk", "services") for path in (ROOT / folder).rglob("*")
               if not {"node_modules", "__pycache__"} & set(path.parts) and path.is_file()]
    inputs = [*sources, *TREE.glob("p2p_*"), TREE / "CPackConfig.cmake"]
    with one_test_at_a_time():
        built = next(TREE.glob("packages/p2p-admin_*.deb"), None)
        if not built or built.stat().st_mtime < max(path.stat().st_mtime for path in inputs):
            if not (TREE / "packaging/made").exists():
                raise RuntimeError(f"{TREE}: nothing to package; build the target p2p_package first")
            subprocess.run([ROOT / "packaging/build", TREE], check=True, stdout=subprocess.DEVNULL)
        return next(TREE.glob("packages/p2p-admin_*.deb"))


@functools.cache
def base(*more: str) -> Path:
    """The root folder of a system with TOOLS, `more` and all that the package depends on. Machines never write to it."""
    if named := os.environ.get("P2P_MACHINES_BASE"):
        return Path(named).resolve()
    depends = subprocess.check_output(["dpkg-deb", "--field", package(), "Depends"], text=True)
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]   # the package is linked with this system's libraries
    return debian(suite, [*TOOLS, *more, *re.findall(r"(?:^|, )([a-z0-9.+-]+)", depends)])


def application_base() -> Path:
    """Also has PostgreSQL, Django, Celery, Caddy and pebble."""
    return base(*APPLICATION)


def debian(suite: str, packages: list[str]) -> Path:
    names = ",".join(packages)
    with one_test_at_a_time() as folder:
        system = folder / f"{suite}-{zlib.crc32(names.encode()):08x}"
        if not system.exists():
            bootstrap(suite, names, system)
        return system


def bootstrap(suite: str, names: str, system: Path) -> None:
    part = system.with_name("unfinished")
    shutil.rmtree(part, ignore_errors=True)
    hooks = [f'--customize-hook=rm -f "$1"/etc/systemd/system/*.wants/{name}.service' for name in DISABLED]
    if "postgresql" in names.split(","):
        settings = '"$1"/etc/postgresql-common/createcluster.d'
        hooks.append(f"--setup-hook=mkdir -p {settings} && echo 'create_main_cluster = false' >{settings}/none.conf")
    # In namespaces of its own, no mount and no process of an interrupted run is left behind.
    subprocess.run(["unshare", "--mount-proc", "--pid", "--kill-child", "mmdebstrap", "--quiet", "--variant=apt",
                    "--dpkgopt=force-unsafe-io", *hooks, f"--include={names}", suite, part], check=True)
    part.rename(system)


if __name__ == "__main__":
    if obstacle():
        print(obstacle())
        sys.exit(77)
    print(package(), base(), sep="\n")
