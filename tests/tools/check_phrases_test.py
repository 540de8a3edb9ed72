"""tools/check_phrases.py: which phrases it flags, which it accepts, and which parts of a file it reads."""
import contextlib
import io
import pathlib
import shutil
import tempfile
import unittest
from unittest import mock

import check_phrases

FLAGGED = """
The job goes on after a restart.
Other calls go on.
The command ends with 7.
It ends with 2 if there is an error.
Errors are printed before or behind the rest.
The id is behind the name.
It returns only what comes behind it.
It has CPU, memory and network figures.
Only living nodes are counted.
The figures of the machine are old.
All is well.
It waits until the service is content again.
This takes the role admin.
A failure that time may mend is retried.
It allows 1,000 requests a second.
Calls a second
It returns a result a node.
Who is root on a machine controls its node.
Who goes step by step wants to stop when something is wrong.
The keeper installs it.
The examination failed.
The node has troubles.
Its patience is 5 s.
"""
ACCEPTED = """
The token goes on the first line.
The frame ends with 4 bytes of padding.
The version ends with 1.5.
The node runs behind a proxy, behind NAT or behind a firewall.
Its clock is behind, and a slow reader falls behind.
See the reasons behind a decision.
The performance page has all measured figures.
The format is well known, and the header is Content-Type.
A worker cannot take the role of the coordinator.
We recommend that you amend it.
The limits are checked once a second.
The client requests a second token.
The lock expires one second after the service calls a node.
Who may run a command on all of these machines?
Who may run a command on a machine depends on the role.
## Who shares a cached result with the other callers
Anyone who is root on a machine controls its node.
ZooKeeper is not needed, and troubleshooting is easy.
"""


def page_lines(text):
    return [line for line, _ in check_phrases.page_findings(text)]


def code_lines(name, text):
    return [line for line, _ in check_phrases.code_findings(name, text)]


class CheckPhrases(unittest.TestCase):
    def test_each_phrase_to_avoid_is_flagged(self):
        for sentence in FLAGGED.strip().splitlines():
            self.assertEqual(page_lines(sentence), [1], sentence)

    def test_correct_uses_of_the_same_words_are_accepted(self):
        for sentence in ACCEPTED.strip().splitlines():
            self.assertEqual(page_lines(sentence), [], sentence)

    def test_a_phrase_is_found_across_a_line_break_or_a_link(self):
        self.assertEqual(page_lines("# Title\n\n* The job goes\n  on.\n\nIt [ends](a.md) with **7**.\n"), [3, 6])

    def test_code_and_generated_tables_in_a_page_are_skipped(self):
        page = "`troubles`\n```text\nAll is well.\n```\n<!-- keys:begin -->\nmend\n<!-- keys:end -->\n[a](mend.md) mend\n"
        self.assertEqual(page_lines(page), [8])

    def test_only_the_string_literals_of_cpp_are_read(self):
        source = ('// it goes on\nint patience = 1\'000; char c = \'"\';\nf("troubles");\nf("the job goes "\n  "on");\n'
                  'f(R"(all "x" is well.)"); /* "it goes on" */\nf("see http://a, it goes on\\n");\n')
        self.assertEqual(code_lines("a.cpp", source), [4, 6, 7])

    def test_only_the_string_literals_of_python_are_read(self):
        source = '"""It goes on."""\n# it goes on\nprint(f"{job} goes on")\nprint("all is " "well")\n'
        self.assertEqual(code_lines("a.py", source), [3, 4])

    def test_only_the_texts_of_the_dashboard_are_read(self):
        source = "// it's well, it goes on\nconst troubles = 'All is well.';\nf(`${job} goes on`);\n"
        self.assertEqual(code_lines("a.tsx", source), [2, 3])
        self.assertEqual(code_lines("a.html", '<p class="a keeper">\n<b>All is well.</b>'), [2])

    def test_the_program_checks_pages_and_the_listed_folders_but_no_tests(self):
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            for name in ("tools/x", "docs/a.md", "web/src/a.ts", "src/a.cpp", "src/a_test.cpp"):
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text('"All is well."\n')
            shutil.copy(check_phrases.ROOT / "tools/files.sh", root / "tools")
            for folders, expected in (([], ["docs/a.md", "web/src/a.ts"]), (["src"], ["src/a.cpp"])):
                with mock.patch.multiple(check_phrases, ROOT=root, CHECKED_CODE=["web/src"]):
                    with contextlib.redirect_stdout(io.StringIO()) as output:
                        self.assertEqual(check_phrases.main(folders), 1)
                self.assertEqual([line.split(":")[0] for line in output.getvalue().splitlines()], expected)

    def test_a_missing_folder_is_an_error(self):
        with self.assertRaisesRegex(SystemExit, "no such folder"):
            check_phrases.main(["no-such-folder"])


if __name__ == "__main__":
    unittest.main()
