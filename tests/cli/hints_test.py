"""Every command that a message of the program suggests can be parsed. The messages are the string literals of src/."""

import pathlib
import re
import shlex
import unittest

from session import run
from testbed.local.node import Folders, main

SOURCES = pathlib.Path(__file__).parents[2] / "src"
# Comments and characters are matched so that their quotes begin no literal. Adjacent literals are one text.
TOKEN = re.compile(r'''//[^\n]*|'(?:\\.|[^'\\\n])'|R"(\w*)\((?s:.*?)\)\1"|(?P<text>(?:"(?:\\.|[^"\\\n])*"\s*)+)''')
# A command follows the start of a text or a punctuation mark, or one of these words. Elsewhere, p2p_admin is a name.
COMMAND = re.compile(r"(?:^|[`(|]|[:;,] +|\n *|\b(?:with|run|see|use|or|and|then|try|sudo) )p2p_admin ([a-z-].*)")
END = re.compile(r"`|[;,:] |[;,:.]$|\. | [(|<>&#]|\)|  | ---|"
                 r" (?:or|and|to|on|for|if|in|as|then|first|lists|shows|says|there|again)\b")
PLACEHOLDER = re.compile(r"\{[^}]*\}|\.\.\.")
# The word after p2p_admin in sentences about the program, and in the prefixes of signed texts.
PROSE = {"is", "was", "has", "does", "cannot", "of", "on", "and", "runs", "node", "process", "release", "from", "that", "in",
         "cluster", "piece", "signed"}


def texts_of(source):
    for token in TOKEN.finditer(source):
        if token["text"]:
            text = "".join(re.findall(r'"((?:\\.|[^"\\\n])*)"', token["text"]))
            yield re.sub(r"\\(.)", lambda escape: "\n" if escape[1] == "n" else escape[1], text)


def commands_in(text, known):
    """Commands with the program's name, and those without it between backticks."""
    for start in range(len(text)):
        if found := COMMAND.match(text, start):
            yield END.split(PLACEHOLDER.sub("VALUE", found[1]))[0]
    for quoted in re.findall(r"`([^`]+)`", text):
        if quoted.split()[0:1] and quoted.split()[0] in known:
            yield PLACEHOLDER.sub("VALUE", quoted)


def words_of(command):
    """A literal may end where the program appends a value."""
    for closing in "", "'", '"':
        try:
            return shlex.split(command + closing)
        except ValueError:
            continue
    raise AssertionError(f"unbalanced quotes: {command}")


class Hints(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.known = {command["name"].split()[0] for command in run(self.folders, "capabilities").json["commands"]}

    def fault_of(self, command):
        """With --help in front, the line is parsed but not run."""
        words = words_of(command)
        if not words or words[0] in PROSE:
            return None
        done = run(self.folders, "--help", *words)
        is_cut = "VALUE" in done.err.splitlines()[0] if done.code else False
        is_cut = is_cut or f"{words[-1]} needs a value" in done.err
        return done.err.splitlines()[0] if done.code and not is_cut else None

    def test_the_check_finds_mistakes(self):
        for text in ("hint: p2p_admin deploy rolback web", "see `nodes --colour`", "check it with p2p_admin doctr",
                     "p2p_admin user ls {} --all"):
            self.assertTrue(any(map(self.fault_of, commands_in(text, self.known))), text)

    def test_every_suggested_command_parses(self):
        places = {command: path.name for path in sorted(SOURCES.rglob("*.?pp")) if "_test" not in path.name
                  for text in texts_of(path.read_text(encoding="utf-8")) if "p2p_admin " in text or "`" in text
                  for command in commands_in(text, self.known)}
        self.assertGreater(len(places), 300)
        faults = [f"{place}: {command}: {fault}" for command, place in places.items() if (fault := self.fault_of(command))]
        self.assertFalse(faults, "\n" + "\n".join(faults))


if __name__ == "__main__":
    main()
