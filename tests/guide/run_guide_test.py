"""How run_guide.py reads a page, without a node: a runner that accepts everything would prove nothing."""

import pathlib
import tempfile
import unittest

import run_guide
from run_guide import Guide, Wrong, blocks_of, fits, steps_of


class Pages(unittest.TestCase):
    def run_page(self, text):
        with tempfile.NamedTemporaryFile("w", suffix=".md") as page:
            page.write(text)
            page.flush()
            guide = Guide(pathlib.Path(page.name), verbose=False)
            try:
                return guide.run()
            finally:
                guide.close()

    def assertWrong(self, text, message):
        with self.assertRaises(Wrong) as caught:
            self.run_page(text)
        self.assertIn(message, str(caught.exception))

    def test_the_shown_output_must_match(self):
        self.assertEqual(self.run_page("```console\n$ echo a; echo b\na\nb\n```\n"), 1)
        self.assertWrong("x\n\n```console\n$ echo a\nb\n```\n", ":3: echo a\n--- expected\n+++ printed")

    def test_dots_match_anything(self):
        self.assertEqual(self.run_page("```console\n$ echo {a..z}\na b ... z\n$ seq 100\n1\n...\n100\n```\n"), 1)
        self.assertTrue(fits("a...b", "ab"))
        self.assertFalse(fits("a.b", "axb"))

    def test_a_failed_command_is_reported_even_without_shown_output(self):
        self.assertWrong("```console\n$ false\n```\n", "ended with 1: false")
        self.assertWrong("```sh\ntrue\nfalse\ntrue\n```\n", "ended with 1")
        self.assertEqual(self.run_page("```console\n$ false; echo $?\n1\n```\n"), 1)

    def test_output_on_stderr_may_be_omitted_or_stand_before_or_after_stdout(self):
        for shown in ("a\n", "a\nb\n", "b\na\n"):
            self.assertEqual(self.run_page(f"```console\n$ echo a; echo b >&2\n{shown}```\n"), 1)
        self.assertWrong("```console\n$ echo a; echo b >&2\nb\n```\n", "+++ printed")

    def test_stderr_may_stand_between_the_lines_of_stdout_if_each_stream_keeps_its_order(self):
        command = "```console\n$ echo 1 >&2; echo a; echo 2 >&2; echo b\n"
        self.assertEqual(self.run_page(command + "1\na\n2\nb\n```\n"), 1)
        self.assertWrong(command + "2\na\n1\nb\n```\n", "+++ printed")
        self.assertWrong(command + "1\na\n2\n```\n", "+++ printed")

    def test_column_widths_times_and_process_ids_may_differ(self):
        self.assertTrue(fits("a  10:00:00  0.3 ms  pid 7", "a    23:59:01   2.1 s  pid 812"))
        self.assertTrue(fits('"2026-01-01T10:00:00.000Z"', '"2027-02-03T04:05:06.789Z"'))
        self.assertFalse(fits("a  0.3 ms", "a  failed"))
        self.assertFalse(fits("  a", "    a"))
        self.assertFalse(fits("2 of 2 ok", "1 of 2 ok"))

    def test_a_value_that_varies_matches_any_text_within_its_line(self):
        page = '<!-- guide: varies "4s ago" -->\n```console\n$ printf "%s"\nseen 4s ago\n```\n'
        self.assertEqual(self.run_page(page % "seen now"), 1)
        self.assertWrong(page % "lost now", "+++ printed")
        self.assertWrong(page % "seen a\\nb", "+++ printed")
        self.assertFalse(fits("18 records", "19 records", ["8"]))
        self.assertWrong("<!-- guide: varies x1 -->\n```console\n$ true\n```\n", "not in the block")

    def test_working_directory_and_variables_persist_between_blocks(self):
        self.assertEqual(self.run_page("```sh\nmkdir a\ncd a\nX=1\n```\n```console\n$ echo ${PWD##*/} $X\na 1\n```\n"), 2)

    def test_a_command_may_take_several_lines_and_reads_no_input(self):
        self.assertEqual(steps_of("$ a \\\n    b\nc\n$ d\n"), [("a \\\n    b", "c"), ("d", "")])
        self.assertEqual(self.run_page("```console\n$ cat; echo end\nend\n```\n"), 1)

    def test_an_unknown_directive_is_an_error(self):
        self.assertWrong("```shell\ntrue\n```\n", "a block in 'shell' is none of")
        self.assertWrong("<!-- guide: skip -->\n```sh\ntrue\n```\n", "'guide: skip' is not known")
        self.assertWrong("```console\noutput\n```\n", "begins with a command")
        self.assertWrong("```toml\na = = b\n```\n", "is no toml")

    def test_a_file_block_is_written_to_its_path(self):
        self.assertEqual(
            self.run_page("<!-- guide: file a/b.txt -->\n```text\nhello\n```\n\n```console\n$ cat a/b.txt\nhello\n```\n"), 2)

    def test_a_directive_applies_only_to_the_next_block(self):
        first, second = blocks_of("<!-- guide: file a -->\n```text\n```\n\n```text\n```\n")
        self.assertEqual((first.file, second.file), ("a", None))

    def test_the_program_is_linked_into_the_working_directory(self):
        self.assertEqual(self.run_page(f"```console\n$ readlink p2p_admin\n{run_guide.PROGRAM}\n```\n"), 1)

    def test_the_port_of_the_page_is_replaced_by_a_free_one(self):
        self.assertEqual(run_guide.STATED.sub("7", "a:8001/x 18001 coordinator-8001 8001.2"), "a:7/x 18001 coordinator-7 7.2")
        self.assertEqual(self.run_page("```console\n$ echo http://127.0.0.1:8001/\nhttp://127.0.0.1:8001/\n```\n"), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
