"""web/dist is what web/src gives, compiles without a type error, and stays small."""

import gzip
import pathlib
import shutil
import subprocess
import unittest

from testbed import npm_packages

ROOT = pathlib.Path(__file__).resolve().parents[2]

WEB = ROOT / "web"
MOST_BYTES = 240 * 1024   # of all files together, as they are sent


class Bundle(unittest.TestCase):
    def setUp(self):
        self.place = npm_packages.install(WEB)
        shutil.rmtree(self.place / "src", ignore_errors=True)
        shutil.copytree(WEB / "src", self.place / "src")

    def run_there(self, *words):
        done = subprocess.run(words, cwd=self.place, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_it_is_that_of_the_sources(self):
        shutil.rmtree(self.place / "made", ignore_errors=True)
        self.run_there("node", "build.mjs", "made")
        made = {file.name: file.read_bytes() for file in (self.place / "made").iterdir()}
        committed = {file.name: file.read_bytes() for file in (WEB / "dist").iterdir()}
        different = [name for name in sorted({*made, *committed}) if made.get(name) != committed.get(name)]
        self.assertEqual(different, [], "run `npm ci && npm run build` in web/ and commit web/dist")

    def test_types_fit(self):
        self.run_there("node_modules/.bin/tsc", "--noEmit")

    def test_it_is_small(self):
        size = sum(len(gzip.compress(file.read_bytes(), 9)) for file in (WEB / "dist").iterdir())
        self.assertLess(size, MOST_BYTES)


if __name__ == "__main__":
    unittest.main(verbosity=2)
