"""`./run test --all` runs only the parts that have not passed with their present inputs."""

import shutil
import unittest

from small_repository import Repository

SLOW = ["b", "b.more", "a", "lint"]


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class Resuming(Repository):
    def setUp(self):
        super().setUp()
        shutil.copytree(self.root / "build/quick", self.root / "build/release")

    def runs(self, option, code=0):
        (self.root / "build/ran").write_text("")
        self.output("bash", "run", "0", option, code=code)
        return set(self.ran())

    def test_only_failed_parts_and_those_with_changed_inputs_run_again(self):
        self.append("build/a.fails", "")
        self.assertEqual(self.runs("--all", code=1), {"web", "quick", "tsan", *SLOW})
        self.assertRegex(self.output("bash", "run", "0", "--status", code=1), r"program +current.*\nslow +due")
        (self.root / "build/a.fails").unlink()
        self.assertEqual(self.runs("--all"), set(SLOW))
        self.commit()
        self.assertEqual(self.runs("--all"), set())
        self.assertLessEqual({"web", "quick", "lint"}, self.runs("--ci"))
        self.append("a/new", "")
        self.assertEqual(self.runs("--all"), {"quick"})

    def test_a_conflict_in_the_record_leaves_its_parts_due(self):
        self.runs("--part=program")
        self.append("tests/schedule/passed.txt", "<<<<<<< ours\n=======\n>>>>>>> theirs\n")
        self.assertRegex(self.output("bash", "run", "0", "--status", code=1), "program +due")

    def test_a_skip_a_later_failure_or_an_edit_during_the_run_leaves_a_part_due(self):
        def assert_due():
            self.assertRegex(self.output("bash", "run", "0", "--status", code=1), "program +due +no pass")

        self.runs("--part=program")
        self.append("build/quick.fails", "")
        self.runs("--part=program", code=1)
        assert_due()
        for script in "echo needs root; exit 77", "echo >>../../a/x":
            (self.root / "quick.sh").write_text(script)
            self.runs("--part=program")
            assert_due()


if __name__ == "__main__":
    unittest.main()
