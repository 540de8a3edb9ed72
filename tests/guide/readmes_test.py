#!/usr/bin/env python3
"""The English and the Russian README show the same commands and figures, and the figures are those of docs/performance.md."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CODE = re.compile(r"^```\w*\n(?P<fenced>(?s:.*?))^```$|^    (?P<indented>.+)$|`(?P<inline>[^`\n]+)`", re.M)
COMMENT = re.compile(r"\s+# .*")
FIGURE = re.compile(r"\d+(?:[.,]\d+)*(?:x| s| MiB| per second)")


def read(name):
    return (ROOT / name).read_text(encoding="utf-8")


def code_of(page):
    """The lines of all code blocks and all inline code, in order. Comments are left out, because they are translated."""
    return [COMMENT.sub("", line) for found in CODE.finditer(page) for line in found[found.lastgroup].splitlines()]


def section(page, title):
    return page.partition(f"\n## {title}\n")[2].partition("\n## ")[0]


def digits_of(text):
    """Each number without its separators, which differ between the languages."""
    return [re.sub(r"\D", "", number) for number in re.findall(r"\d+(?:[., ]\d+)*", text)]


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

    def test_the_figures_are_those_of_the_page_on_performance(self):
        figures = set(FIGURE.findall(section(read("README.md"), "Performance")))
        self.assertTrue(figures)
        self.assertEqual(figures - set(FIGURE.findall(read("docs/performance.md"))), set())

    def test_both_readmes_show_the_same_figures(self):
        self.assertEqual(digits_of(section(read("README.md"), "Performance")),
                         digits_of(section(read("README.ru.md"), "Производительность")))


if __name__ == "__main__":
    unittest.main()
