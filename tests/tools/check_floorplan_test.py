"""tools/check_floorplan.py: the interfaces between features, and the list of their files."""
import pathlib
import tempfile
import unittest

from check_floorplan import interface_findings, unlisted_cluster_files

PLAN = {"groups": {"features": {"folders": ["a", "b", "c"]}}, "interfaces": {"Mail": {"provider": "a", "needed_by": ["b"]}}}
PROVIDER, NEED, USE = "class A : public Mail {};", "const Provided<Mail>& mail;", "node.mail->send();"


class Floorplan(unittest.TestCase):
    def findings(self, **texts: str) -> str:
        src = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {f"features/{folder}/x.hpp": text for folder, text in {"a": PROVIDER, "b": NEED + USE, **texts}.items()}
        for name, text in {**files, "programs/node/cluster_files.cpp": "all{own_mail_file};"}.items():
            (src / name).parent.mkdir(parents=True)
            (src / name).write_text(text)
        return "\n".join([*interface_findings(PLAN, src), *unlisted_cluster_files(src)])

    def test_code_that_follows_the_plan_passes(self) -> None:
        self.assertEqual(self.findings(c="constexpr ClusterFile own_mail_file{};"), "")

    def test_a_need_that_is_unlisted_or_outdated_is_reported(self) -> None:
        self.assertIn("needed by b, c", self.findings(c=NEED + USE))
        self.assertIn("needed by no feature", self.findings(b=""))
        self.assertIn("does not use Mail", self.findings(b=NEED))
        self.assertIn("c needs Fax", self.findings(c="const Provided<Fax>& fax;"))

    def test_another_provider_is_reported(self) -> None:
        self.assertIn("provided by a, c", self.findings(c=PROVIDER))

    def test_an_unlisted_file_is_reported(self) -> None:
        self.assertIn("mail_file is missing", self.findings(c="constexpr ClusterFile mail_file{};"))


if __name__ == "__main__":
    unittest.main()
