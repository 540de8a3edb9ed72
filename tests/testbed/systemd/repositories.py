"""Local repositories of small packages for apt and dnf. They are built on the host, and copied to /srv of a machine.

    publish_debs(machine, "stable", Package("tool", "1"), Package("tool", "2", script="exit 1"))
    machine.run("apt-get update && apt-get install -y tool=1")
"""

import email.utils
import hashlib
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

from testbed.systemd.machines import Machine


class Package(NamedTuple):
    """Has the configuration file /etc/NAME.conf, which contains the version, if `config` is set. An rpm has release 1."""
    name: str
    version: str
    fields: str = ""   # lines of the control or spec file
    script: str = ""   # runs after the installation
    config: bool = False


def _run(*words: str | Path) -> bytes:
    ran = subprocess.run(words, capture_output=True, umask=0o022)
    assert ran.returncode == 0, ran.stderr.decode()
    return ran.stdout


def _write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
        (root / name).chmod(0o755 if text.startswith("#!") else 0o644)


def _copy(folder: Path, machine: Machine, target: str) -> None:
    machine.run(f"rm -rf {target} && mkdir -p {target} && tar -xC {target}", _run("tar", "-cC", folder, "."))


def publish_debs(machine: Machine, suite: str, *packages: Package) -> None:
    """Adds or replaces a suite, and removes Debian's own, which machines cannot reach."""
    with tempfile.TemporaryDirectory() as folder:
        repository, index = Path(folder, "repository"), ""
        repository.mkdir()
        for name, version, fields, script, config in packages:
            root, deb = Path(folder, f"{name}_{version}"), repository / f"{name}_{version}.deb"
            control = (f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: Test <test@example.invalid>\n"
                       f"Description: test\n{fields}").strip() + "\n"
            _write(root, {"DEBIAN/control": control, "DEBIAN/postinst": f"#!/bin/sh\n{script}\n"})
            if config:
                _write(root, {"DEBIAN/conffiles": f"/etc/{name}.conf\n", f"etc/{name}.conf": f"{version}\n"})
            _run("dpkg-deb", "-Znone", "--build", root, deb)
            data = deb.read_bytes()
            index += f"{control}Filename: ./{deb.name}\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n\n"
        release = (f"Suite: {suite}\nCodename: {suite}\nDate: {email.utils.formatdate(usegmt=True)}\n"
                   f"SHA256:\n {hashlib.sha256(index.encode()).hexdigest()} {len(index)} Packages\n")
        _write(repository, {"Packages": index, "Release": release})
        _copy(repository, machine, f"/srv/apt/{suite}")
    machine.run("rm -f /etc/apt/sources.list")
    machine.put(f"/etc/apt/sources.list.d/{suite}.list", f"deb [trusted=yes] copy:/srv/apt/{suite} ./\n")


def use_dnf(machine: Machine) -> None:
    """Makes the machine pass for one that dnf manages."""
    machine.put("/etc/os-release", 'ID=rocky\nID_LIKE="rhel centos fedora"\nVERSION_ID=9.4\n')
    machine.put("/etc/dnf/vars/releasever", "9\n")
    machine.put("/etc/dnf/plugins/local.conf", "[main]\nenabled=0\n")   # Debian enables it without its repository


def publish_rpms(machine: Machine, title: str, *packages: Package, security: bool = False) -> None:
    """Adds or replaces a repository. With `security`, each package has an advisory. Scripts are in Lua."""
    with tempfile.TemporaryDirectory() as folder:
        top, advisories = Path(folder), ""
        for name, version, fields, script, config in packages:
            spec = f"Name: {name}\nVersion: {version}\nRelease: 1\nSummary: test\nLicense: MIT\nBuildArch: noarch\n{fields}\n"
            spec += "%description\n" + (f"%post -p <lua>\n{script}\n" if script else "") + "%files\n"
            if config:
                spec += (f"%config(noreplace) /etc/{name}.conf\n"
                         f"%install\necho {version} | install -Dm644 /dev/stdin %buildroot/etc/{name}.conf\n")
            _write(top, {f"{name}-{version}.spec": spec})
            advisories += (f'<update type="security"><id>{name}-{version}</id><pkglist><collection><package name="{name}" '
                           f'epoch="0" version="{version}" release="1" arch="noarch"/></collection></pkglist></update>')
        _run("rpmbuild", "-bb", f"--define=_topdir {top}", f"--define=_dbpath {top}/db", *top.glob("*.spec"))
        _run("createrepo_c", "--no-database", top / "RPMS")
        if security:
            _write(top, {"updateinfo.xml": f"<updates>{advisories}</updates>"})
            _run("modifyrepo_c", top / "updateinfo.xml", top / "RPMS/repodata")
        _copy(top / "RPMS", machine, f"/srv/dnf/{title}")
    machine.put(f"/etc/yum.repos.d/{title}.repo",
                f"[{title}]\nname={title}\nbaseurl=file:///srv/dnf/{title}\ngpgcheck=0\nskip_if_unavailable=1\n")
