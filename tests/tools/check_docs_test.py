"""tools/check_docs.py: what it takes for a comment, and which citations and unlisted pages it reports."""
import pathlib
import tempfile
import unittest

import check_docs


class CheckDocs(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name).resolve()
        self.addCleanup(setattr, check_docs, "ROOT", check_docs.ROOT)
        check_docs.ROOT = self.root
        self.put("docs/page.md", "# Page\n\n## 2. Frames\n")
        self.put("docs/adr/0001-a-decision.md", "")

    def put(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def lines(self, name, text):
        """The lines of this file with a wrong citation."""
        return [int(finding.split(":")[1]) for finding in check_docs.citation_findings(self.put(name, text))]

    def unlisted(self):
        return [finding.split(":")[0] for finding in check_docs.unlisted_findings(sorted(self.root.rglob("*.md")))]

    def test_a_page_is_listed_by_the_index_a_section_page_or_the_readme_of_its_folder(self):
        for name in "docs/guide/a.md", "docs/help/b.md", "NOTES.md":
            self.put(name, "")
        self.put("docs/README.md", "")
        self.assertEqual(self.unlisted(), ["docs/guide/a.md", "docs/help/b.md", "docs/page.md"])
        self.put("docs/README.md", "[page](page.md) [start](start.md) [help](help/README.md)")
        self.put("docs/start.md", "[`a`](guide/a.md#heading)")
        self.put("docs/help/README.md", "[b](b.md)")
        self.assertEqual(self.unlisted(), [])

    def test_other_links_do_not_list_a_page(self):
        self.put("docs/README.md", "[page](page.md) `[a](guide/a.md)`\n```\n[a](guide/a.md)\n```\n")
        self.put("docs/page.md", "[a](guide/a.md)")
        self.put("docs/guide/a.md", "")
        self.put("docs/help/README.md", "[a](../guide/a.md) [itself](README.md) [top](#top)")
        self.put("README.md", "[a](docs/guide/a.md)")
        self.assertEqual(self.unlisted(), ["docs/guide/a.md", "docs/help/README.md"])

    def test_a_comment_that_cites_a_missing_page_is_found_in_each_language(self):
        cpp = 'auto a = "http://gone.md";  // see gone.md\nint b = 1\'000;  /* also\n gone.md */\nauto c = "// gone.md";\n'
        self.assertEqual(self.lines("a.cpp", cpp), [1, 3])
        python = '"""Of\ngone.md."""\nA = """\ngone.md\n"""\nB = "# gone.md"  # gone.md\n'
        self.assertEqual(self.lines("a.py", python), [2, 6])
        self.assertEqual(self.lines("CMakeLists.txt", "configure_file(gone.md)\n# gone.md\n"), [2])
        self.assertEqual(self.lines("run", "#!/bin/sh\ncp gone.md x  # gone.md\n"), [2])
        self.assertEqual(self.lines("tool", "#!/usr/bin/env python3\nA = 'b # gone.md'\n"), [])

    def test_pages_are_cited_by_path_and_sections_by_number(self):
        self.assertEqual(self.lines("a.cpp", "// docs/page.md, section 2.1; ADR 0001\n"), [])
        self.assertEqual(self.lines("docs/a.cpp", "// page.md beside it\n"), [])
        self.assertEqual(self.lines("a.cpp", "// page.md\n// docs/page.md, section 3\n// decision 0002\n"), [1, 2, 3])


if __name__ == "__main__":
    unittest.main()
