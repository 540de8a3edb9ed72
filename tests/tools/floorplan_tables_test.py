"""tools/floorplan_tables.py: what it writes, and what it reports."""
import json
import pathlib
import tempfile
import unittest

from floorplan_tables import BEGIN, END, update


class FloorplanTables(unittest.TestCase):
    def setUp(self) -> None:
        self.src = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.page = self.src / "core/README.md"
        self.page.parent.mkdir()
        self.plan("net")

    def plan(self, folder: str) -> None:
        plan = {"groups": {"core": {"folders": [folder]}}, "folders": {"net": {"job": "Sockets.", "uses": ["base"]}}}
        (self.src / "floorplan.json").write_text(json.dumps(plan))

    def test_a_check_reports_an_outdated_table_and_changes_nothing(self) -> None:
        self.page.write_text(text := f"{BEGIN}\nold\n{END}\n")
        self.assertIn("differs", update(self.src, check=True)[0])
        self.assertEqual(self.page.read_text(), text)

    def test_only_the_table_is_replaced(self) -> None:
        self.page.write_text(f"before\n{BEGIN}\nold\n{END}\nafter\n")
        self.assertEqual(update(self.src, check=False), [])
        lines = self.page.read_text().splitlines()
        self.assertEqual(lines[:2] + lines[4:], ["before", BEGIN, "| `net` | Sockets. | `base` |", END, "after"])
        self.assertEqual(update(self.src, check=True), [])

    def test_a_missing_page_or_marker_is_reported(self) -> None:
        self.assertIn("no place", update(self.src, check=False)[0])
        for text in (f"{BEGIN}\nprose\n", f"{END}\nprose\n{BEGIN}\n"):
            self.page.write_text(text)
            self.assertIn("no place", update(self.src, check=False)[0])
            self.assertEqual(self.page.read_text(), text)

    def test_a_folder_without_a_job_is_reported(self) -> None:
        self.plan("new")
        self.assertIn("no job for new", update(self.src, check=False)[0])


if __name__ == "__main__":
    unittest.main()
