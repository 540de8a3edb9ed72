"""On a new Debian 13, `./run demo` installs what it needs, builds the program, and takes its tour."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Debian13(unittest.TestCase):
    def test_the_demo_is_built_and_passes(self):
        with tempfile.TemporaryDirectory() as folder:
            files = subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT)
            subprocess.run(["tar", "--create", "--null", "--files-from=-", "--transform=s,^,source/,S",
                            f"--file={folder}/source.tar"], cwd=ROOT, input=files, check=True)
            inside = 'chroot "$1" env PATH=/usr/sbin:/usr/bin LANG=C.UTF-8'
            # The packages are fetched first, since the demo has fixed ports and so gets a network of its own.
            hooks = [f"tar-in {folder}/source.tar /", f"{inside} apt-get install -qy curl iproute2",
                     f"{inside} /source/run package deb",
                     f'unshare --net {inside} sh -c "ip link set lo up && /source/run demo" </dev/null']
            made = subprocess.run(["unshare", "--mount-proc", "--pid", "--kill-child", "mmdebstrap", "--verbose", "--variant=apt",
                                   "--dpkgopt=force-unsafe-io", *(f"--customize-hook={hook}" for hook in hooks),
                                   "trixie", "/dev/null"],
                                  env=os.environ | {"TMPDIR": folder}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True, errors="replace", check=False)
        self.assertEqual(made.returncode, 0, made.stdout[-8000:])
        self.assertIn("demo: all steps passed", made.stdout)
        self.assertEqual(re.findall(r"\S+pp:\d+:\d+: warning.*", made.stdout), [])


if __name__ == "__main__":
    unittest.main()
