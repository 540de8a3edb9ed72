#!/usr/bin/env python3
"""Flags phrases that are not ordinary technical English in the texts that users read, and suggests what to write instead.

    tools/check_phrases.py              all Markdown files, and the string literals in CHECKED_CODE
    tools/check_phrases.py FOLDER...    the string literals in these folders of the repository, such as src services sdk

It exits with status 1 if it finds any. It does not check comments, tests, code in Markdown, or Markdown that is generated
from the code. Each pattern is narrow enough to accept the correct uses of its words, such as "behind a proxy". If one flags
good English, narrow the pattern and add the sentence to tests/tools/check_phrases_test.py.
"""
import ast
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
CHECKED_CODE = ["src", "services", "sdk", "web/src"]
GENERATED_PAGES = ["docs/reference/commands.md"]

END_OF_CLAUSE = r"(?= ?(?:[.,;:)|]|$))"
COUNTED = r"(?:\d+|one|calls?|requests?|bytes|packets?|lines?|events?|messages?|warnings?|[KMG]i?B)"
PHRASES = [(re.compile(rf"\b(?:{pattern})(?!\w)", re.I | re.M), advice) for pattern, advice in [
    (r"(?:go|goes|went) on(?! (?:the|an?|its|their|your|top|to)\b)", '"continues" or "resumes"'),
    (rf"(?:ends?|ended) with (?:[0-8]|78|130)(?![.,]\d)(?:{END_OF_CLAUSE}|(?= (?:if|when|unless|and|or|after|only)\b))",
     '"exits with status N"'),
    (r"before (?:or|and) behind|(?:comes?|follows?) behind|behind line"
     r"|behind (?:the|an?|each|its) (?:rest|name|number|colon|comma|dash|last (?:line|row|one))", '"after"'),
    (r"living (?:nodes?|members?|workers?|coordinators?|machines?|ones?)", '"live"'),
    (r"figures of (?:(?:the|an?|this|that|its|each|all) )?(?:machines?|nodes?|system|process(?:es)?)"
     r"|(?:machine's|node's|sends?|sent|disk|network) figures", '"metrics"'),
    (rf"(?:is|are) (?:not )?(?:well|content)(?:{END_OF_CLAUSE}|(?= again\b))", '"is healthy"'),
    (r"takes? the role (?:viewer|operator|admin|\{\w*\})", '"requires the admin role"'),
    (r"mend(?:s|ed|ing)?", '"fix"'),
    (rf"{COUNTED} a (?:second|minute|day)(?:{END_OF_CLAUSE}|(?= (?:of|for|from|on|at|and|or|is|are)\b))"
     r"|(?:a|one) (?:result|row|line|call) a (?:node|machine)" + END_OF_CLAUSE, '"per", as in "calls per second"'),
    # A statement that starts with "Who", but neither a question, a title, nor "Who may do it depends on the role."
    (r"(?-i:Who)(?![^.?]*\b(?:depends|is (?:decided|determined|shown|recorded))\b)(?: [^\s.?:|]+){7,}(?=\.(?: |$))",
     '"Anyone who ..."'),
    (r"keepers?", '"reconciler"'),
    (r"examinations?", '"validation"'),
    (r"troubles", '"errors"'),
    (r"patience", '"grace period"'),
]]

NOT_PROSE = re.compile(r"^(```|~~~).*?^\1[ \t]*$|<!-- (\w+):begin -->.*?<!-- \2:end -->|\]\([^)\s]*\)", re.M | re.S)
INLINE_CODE = re.compile(r"`[^`\n]*`")
WRAPPED_LINE = re.compile(r"(?<=\S)\n[ ]*(?![\s#|]|[*-] |\d+\. )")

COMMENT = r"//[^\n]*|/\*.*?\*/"
DOUBLE_QUOTED = r'"(?:\\.|[^"\\\n])*"'
CPP = re.compile(rf"{COMMENT}|'(?:\\.|[^'\\\n])'|"
                 rf'(?P<raw>R"(?P<mark>\w*)\(.*?\)(?P=mark)")|(?P<text>{DOUBLE_QUOTED}(?:\s*{DOUBLE_QUOTED})*)', re.S)
SCRIPT = re.compile(rf"{COMMENT}|(?P<text>{DOUBLE_QUOTED}|'(?:\\.|[^'\\\n])*')|(?P<raw>`(?:\\.|[^`\\])*`)", re.S)
LEXERS = {".cpp": CPP, ".hpp": CPP, ".json": SCRIPT, ".js": SCRIPT, ".ts": SCRIPT, ".tsx": SCRIPT}
TEST_CODE = re.compile(r"(?:^|/)(?:tests|testing)/|_test\.\w+$")


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


def literals(name, source):
    """Yields (line, text) for each string literal. Adjacent C++ literals are joined, as the compiler joins them."""
    suffix = pathlib.PurePath(name).suffix
    if suffix == ".py":
        nodes = list(ast.walk(ast.parse(source)))
        docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
        for node in nodes:
            if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
                yield node.lineno, node.value
    elif suffix == ".html":
        for match in re.finditer(r">([^<]+)<", source):
            yield line_of(source, match.start()), match[1]
    elif suffix in LEXERS:
        for match in LEXERS[suffix].finditer(source):
            if match["raw"]:
                yield line_of(source, match.start()), match["raw"][1:-1]
            elif match["text"]:
                yield line_of(source, match.start()), re.sub(r'(?<!\\)"\s*"', "", match["text"])[1:-1].replace("\\n", "\n")


def phrases_in(text):
    """Yields (offset, message) for each phrase to avoid."""
    for pattern, advice in PHRASES:
        for match in pattern.finditer(text):
            yield match.start(), f'"{match[0]}": write {advice}'


def code_findings(name, source):
    """Returns [(line, message)]. A literal without a space is an identifier, such as the name of a JSON member."""
    return sorted((line, message) for line, text in literals(name, source) if " " in text for _, message in phrases_in(text))


def page_findings(source):
    """Returns [(line, message)]. A phrase is also found if it is wrapped over two lines."""
    prose = NOT_PROSE.sub(lambda match: "\n" * match[0].count("\n"), source)
    prose = INLINE_CODE.sub("CODE", prose)
    prose = re.sub(r"(?m)^ +|[\[\]]|\*\*", "", prose)
    joined = WRAPPED_LINE.sub(" ", prose)  # has the same length, so offsets still refer to `prose`
    return sorted((line_of(prose, offset), message) for offset, message in phrases_in(joined))


def files(*patterns):
    listed = subprocess.run([ROOT / "tools/files.sh", *patterns], capture_output=True, check=True, text=True).stdout
    return sorted(name.removeprefix("./") for name in listed.split("\0") if name)


def main(folders):
    if missing := [folder for folder in folders or CHECKED_CODE if not (ROOT / folder).is_dir()]:
        sys.exit(f"{', '.join(missing)}: no such folder in the repository")
    found = {}
    for name in [] if folders else files("*.md"):
        if name not in GENERATED_PAGES:
            found[name] = page_findings((ROOT / name).read_text(encoding="utf-8"))
    for name in files(*(f"{folder.rstrip('/')}/*" for folder in folders or CHECKED_CODE)):
        if name.endswith((".py", ".html", *LEXERS)) and not TEST_CODE.search(name):
            found[name] = code_findings(name, (ROOT / name).read_text(encoding="utf-8"))
    for name, findings in found.items():
        for line, message in findings:
            print(f"{name}:{line}: {message}")
    return 1 if any(found.values()) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
