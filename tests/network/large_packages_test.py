"""A package of more than 64 MiB and 10,000 files reaches another machine, and no process holds it in memory."""

import hashlib
import os
import pathlib
import random
import re
import unittest

from testbed.network.machines import NetworkCase, cluster, done
from testbed.wire import until

MIB = 1024 * 1024
SIZE_MIB, FILES = 72, 10_050
MOST_GROWTH_MIB = 40
TOOL = """#!/bin/sh
echo "$(sha256sum <data.bin | cut -c1-64) $(find lib -type f | wc -l)" >"$DATA_DIR/seen"
exec sleep 600
"""
MEASURE = """import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024)"""


def write_program(folder, size_mib, files):
    """Returns what the program writes if its copy is complete."""
    for name in ("node_modules/.bin", "node_modules/tool"):
        (folder / name).mkdir(parents=True)
    (folder / "service.toml").write_text('[program]\nrun = ["./node_modules/.bin/tool"]\n')
    (folder / "node_modules/tool/cli").write_text(TOOL)
    (folder / "node_modules/tool/cli").chmod(0o755)
    (folder / "node_modules/.bin/tool").symlink_to("../tool/cli")
    for number in range(files):
        (folder / f"lib/{number // 100}").mkdir(parents=True, exist_ok=True)
        (folder / f"lib/{number // 100}/{number}.js").touch()
    digest = hashlib.sha256()
    with (folder / "data.bin").open("wb") as data:
        for number in range(size_mib):
            piece = random.Random(number).randbytes(MIB)
            digest.update(piece)
            data.write(piece)
    return f"{digest.hexdigest()} {files}\n"


def peak_mib(machine):
    return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{machine.node.pid}/status").read_text())[1]) // 1024


def seen_on(machine):
    return "".join(path.read_text() for path in machine.state.glob("nodes/*/data/bulky/seen"))


class LargePackages(NetworkCase):
    def peak_of_command(self, machine, *words):
        status, printed = machine.tool("/usr/bin/python3", "-c", MEASURE, machine.program, *words)
        self.assertEqual(status, 0, printed)
        return int(printed.split()[-1])

    def test_a_program_arrives_whole_with_little_memory(self):
        with cluster("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            folder = first.home / "work/bulky"
            expected = write_program(folder, SIZE_MIB, FILES)
            before = self.peak_of_command(first, "nodes"), peak_mib(first), peak_mib(second)
            command = self.peak_of_command(first, "deploy", folder, "--node", "web2", "--healthy-for", "100ms", "--detach")
            until(lambda: seen_on(second) == expected, lambda: first.run("deploy", "ls") + second.text()[-3000:], 180)
            with (second.home / "services/bulky/data.bin").open("r+b") as data:
                data.seek(-4, os.SEEK_END)
                data.write(b"edit")
            until(lambda: "data.bin" in first.run("deploy", "ls", "-o", "json"), "the report of the edit", 120)
            if not re.search(rb"__[at]san_init", pathlib.Path(first.program).read_bytes()):
                for idle, peak in zip(before, (command, peak_mib(first), peak_mib(second))):
                    self.assertLess(peak - idle, MOST_GROWTH_MIB)

    def test_full_disks_missing_code_and_too_many_files_are_named(self):
        with cluster("web1") as net:
            machine = net["web1"]
            folder, packages = machine.home / "work/bulky", machine.state / "packages"
            write_program(folder, SIZE_MIB, 1)
            (folder / "compiled.pyc").touch()
            done("mount", "-t", "tmpfs", "-o", f"size=68m,mode=700,uid={machine.user}", "tmpfs", packages)
            try:
                machine.stop()  # a running node does not see new mounts
                machine.start("coordinator", "--node-id", "web1")
                printed = machine.run("deploy", folder, env={"TMPDIR": str(packages)}, code=3)
                self.assertRegex(printed, "(?s)disk full.*set TMPDIR")
                done("mount", "-o", "remount,size=100m", packages)  # it would fit, but leave too little
                printed = machine.run("deploy", folder, code=3)
                self.assertRegex(printed, "disk full.*nothing was deployed")
                self.assertIn("compiled.pyc has no source and is left out", printed)
                self.assertEqual(os.listdir(packages), [])
                many = packages / "many"  # in memory, where creating them is quick
                many.mkdir()
                for number in range(100_001):
                    os.mknod(f"{many}/{number}", 0o644)
                self.assertIn("contains more than 100000 files", machine.ran("deploy", many).stderr)
            finally:
                done("umount", "--lazy", packages)


if __name__ == "__main__":
    unittest.main()
