"""The tour of `./run demo` passes, and would notice a lost request."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

DEMO = pathlib.Path(__file__).resolve().parents[2] / "tools/demo.sh"
# Stands in for curl, and loses the first response of the new version.
LOSSY_CURL = f"""#!/bin/sh
answer=$({shutil.which("curl")} "$@") || exit
if [ "$answer" = "version 2" ] && mkdir "$0.lost" 2>/dev/null; then echo "connection reset" >&2; exit 56; fi
printf '%s\\n' "$answer"
"""


class Demo(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def tour(self, status):
        environment = {**os.environ, "TMPDIR": str(self.folder), "PATH": f"{self.folder}:{os.environ['PATH']}"}
        done = subprocess.run([DEMO], env=environment, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8")
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertEqual(list(self.folder.glob("p2p_admin.demo.*")), [])
        return done.stdout

    def test_both_versions_of_the_program_answer_and_no_request_or_call_fails(self):
        output = self.tour(status=0)
        self.assertIn('"from":"worker-1","peer":"worker-2"', output.partition("# 2.")[0])
        self.assertRegex(output, r"\n0 of \d+ requests failed: [1-9]\d* got version 1, and [1-9]\d* got version 2")
        self.assertEqual(output.count("200 of 200 calls succeeded"), 2)

    def test_one_lost_request_is_counted_and_fails_the_tour(self):
        curl = self.folder / "curl"
        curl.write_text(LOSSY_CURL)
        curl.chmod(0o755)
        output = self.tour(status=1)
        self.assertRegex(output, r"\n1 of \d+ requests failed")
        self.assertIn("the update lost requests, for example: connection reset", output)


if __name__ == "__main__":
    unittest.main()
