"""Large tools for the few tests that need them on a machine."""

import os
import shlex
import subprocess


def lend(machine, *packages):
    """Copies installed packages and their dependencies from the host. They would double the size of the machines' image."""
    def lines(*words):
        return subprocess.check_output(words, text=True).splitlines()
    listing = ["dpkg-query", "--show", "--showformat=${Package}\\n"]
    weak = [f"--no-{kind}" for kind in "recommends suggests conflicts breaks replaces enhances".split()]
    installed = set(lines(*listing))
    assert installed.issuperset(packages), f"install {packages}"
    needed = installed.intersection(lines("apt-cache", "depends", "--recurse", "--installed", *weak, *packages))
    needed -= set(machine.run(shlex.join(listing)).out.split())
    files = [path[1:] for path in lines("dpkg", "--listfiles", *needed) if os.path.lexists(path)]
    unpack = machine.start("tar -x -C / --skip-old-files --keep-directory-symlink && ldconfig", stdin=subprocess.PIPE)
    with unpack:
        subprocess.run(["tar", "-c", "-C", "/", "--no-recursion", "-T", "-"], input="\n".join(files), text=True,
                       stdout=unpack.stdin, check=True)
    assert unpack.returncode == 0
