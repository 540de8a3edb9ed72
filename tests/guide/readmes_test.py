#!/usr/bin/env python3
"""The English and the Russian README show the same commands."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CODE = re.compile(r"^```\w*\n(?P<fenced>(?s:.*?))^```$|^    (?P<indented>.+)$|`(?P<inline>[^`\n]+)`", re.M)
COMMENT = re.compile(r"\s+# .*")


def read(name):
    return (ROOT / name).read_text(encoding="utf-8")


def code_of(page):
    """The lines of all code blocks and all inline code, in order. Comments are left out, because they are translated."""
    return [COMMENT.sub("", line) for found in CODE.finditer(page) for line in found[found.lastgroup].splitlines()]


class Readmes(unittest.TestCase):
    maxDiff = None

    def test_code_is_found_in_blocks_and_in_text_without_its_comments(self):
        page = "Run `a`:\n\n    b   # why\n\n```sh\nc  # `why`\n    d\n```\n"
        self.assertEqual(code_of(page), ["a", "b", "c", "    d"])

    def test_both_readmes_show_the_same_commands(self):
        english = code_of(read("README.md"))
        self.assertIn("./run demo", english)
        self.assertEqual(english, code_of(read("README.ru.md")))

    def test_the_readme_shows_a_python_service_and_a_program(self):
        self.assertLessEqual({"class Run(BaseService):", "[program]"}, set(code_of(read("README.md"))))

    def test_root_access_and_host_keys_are_explained_before_the_first_setup(self):
        before = read("README.md").partition("p2p_admin setup")[0]
        self.assertIn("`--allow-root`", before)
        self.assertIn("host keys", before)


if __name__ == "__main__":
    unittest.main()
