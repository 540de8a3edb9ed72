"""web/dist is what web/src gives, compiles without a type error, passes its unit tests, and stays small."""

import gzip
import pathlib
import shutil
import subprocess
import unittest

from testbed import npm_packages

ROOT = pathlib.Path(__file__).resolve().parents[2]

WEB = ROOT / "web"
# Of all files together, as they are sent. Raise it only with a reason. It was 240 KiB before these two:
#  * 30 KiB for the icons, the overview's picture and the application's page;
#  * 70 KiB for the typeface, of which an English page loads 48. Without it, the type scale and the widths of tables would
#    differ on every system.
MOST_BYTES = 340 * 1024


class Bundle(unittest.TestCase):
    def setUp(self):
        self.place = npm_packages.install(WEB)
        for folder in ("src", "test"):
            shutil.rmtree(self.place / folder, ignore_errors=True)
            shutil.copytree(WEB / folder, self.place / folder)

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

    def test_its_unit_tests_pass(self) -> None:
        self.run_there("npm", "test")

    def test_it_is_small(self):
        size = sum(len(gzip.compress(file.read_bytes(), 9)) for file in (WEB / "dist").iterdir())
        self.assertLess(size, MOST_BYTES)


if __name__ == "__main__":
    unittest.main(verbosity=2)
