#!/usr/bin/env python3
"""Checks the project's Markdown files and what comments cite; exit 1 and the place of each finding.

 * a relative link leads to a file that is there, and its #anchor to a heading of that file
 * the index, a section page or the README of its folder links to each page under docs/, so that readers can find it
 * no note to oneself is left behind
 * docs/adr/README.md lists every decision of its folder, and they are numbered without a gap
 * a page or decision that a comment in C++, Python, JavaScript, a shell script or CMake cites is in the repository; a
   section that is named with it by its number is a heading there
 """
import pathlib
import re
import subprocess
import sys
import unicodedata
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parent.parent
FENCE = re.compile(r"^(```|~~~).*?^\1\s*$", re.M | re.S)
INLINE_CODE = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"!?\[[^\]]*\]\(\s*<?([^)\s>]+)>?[^)]*\)")
HEADING = re.compile(r"^#{1,6}\s+(.*?)\s*#*\s*$", re.M)
LEFT_BEHIND = re.compile(r"\b(TODO|FIXME|XXX|TBD|lorem ipsum)\b", re.I)
INDEX = "docs/README.md"
SECTIONS = [f"docs/{name}.md" for name in ("start", "services", "machines", "operating", "reference", "internals")]

# What a source file has besides code, each from where the one before ends, so that a "//" in a string begins no comment.
STRING = r'"(?:\\.|[^"\\\n])*"|'
COMMENTS = {
    "c": re.compile(STRING + r"'(?:\\.|[^'\\\n])'|(?P<comment>//[^\n]*|/\*.*?\*/)", re.S),
    "python": re.compile(r'(?P<comment>^[ \t]*"""(?:\\.|[^\\])*?""")|"""(?:\\.|[^\\])*?"""|\'\'\'(?:\\.|[^\\])*?\'\'\'|'
                         + STRING + r"'(?:\\.|[^'\\\n])*'|(?P<note>#[^\n]*)", re.M),
    "shell": re.compile(r"(?:^|(?<=\s))(?P<comment>#[^\n]*)", re.M),
}
LANGUAGES = {".cpp": "c", ".hpp": "c", ".js": "c", ".py": "python", ".sh": "shell", ".cmake": "shell", ".txt": "shell"}
SOURCES = ("*.cpp", "*.hpp", "*.js", "*.py", "*.sh", "*.cmake", "*CMakeLists.txt", "*run")
CITED = re.compile(r"(?P<page>[\w.][\w./-]*\.md)\b(?:, sections? (?P<section>\d+))?|\b(?:ADR|decision) (?P<decision>\d{4})\b")


def files(*patterns):
    listed = subprocess.run([ROOT / "tools/files.sh", *patterns], capture_output=True, check=True).stdout
    return sorted(ROOT / p for p in listed.decode().split("\0") if p)


def blank(match):
    """Spaces in place of code, so that line numbers stay."""
    return re.sub(r"[^\n]", " ", match.group())


def anchors(text):
    """The anchors that a reader's site makes of the headings: lower case, punctuation out, spaces to hyphens."""
    seen = set()
    for heading in HEADING.findall(FENCE.sub(blank, text)):
        heading = re.sub(r"!?\[([^\]]*)\]\([^)]*\)", r"\1", heading)
        kept = (c for c in heading.lower() if c in " -_" or unicodedata.category(c)[0] in "LN")
        name, n = "".join(kept).replace(" ", "-"), 1
        while (unique := name if n == 1 else f"{name}-{n - 1}") in seen:
            n += 1
        seen.add(unique)
    return seen


def prose_of(page):
    return INLINE_CODE.sub(blank, FENCE.sub(blank, page.read_text(encoding="utf-8")))


def linked_path(page, parts):
    return (page.parent / urllib.parse.unquote(parts.path)).resolve() if parts.path else page


def link_fault(page, target):
    parts = urllib.parse.urlsplit(target)
    if parts.scheme or parts.netloc:
        return None
    path = linked_path(page, parts)
    if not path.exists():
        return f"there is no {target}"
    if not path.is_relative_to(ROOT):
        return f"{target} leaves the project"
    if parts.fragment and path.suffix == ".md" and parts.fragment not in anchors(path.read_text(encoding="utf-8")):
        return f"{parts.path or 'this page'} has no heading #{parts.fragment}"
    return None


def findings():
    for page in files("*.md"):
        prose = prose_of(page)
        where = page.relative_to(ROOT)
        for m in LINK.finditer(prose):
            if fault := link_fault(page, m.group(1)):
                yield f"{where}:{prose.count(chr(10), 0, m.start()) + 1}: {fault}"
        for m in LEFT_BEHIND.finditer(prose):
            yield f"{where}:{prose.count(chr(10), 0, m.start()) + 1}: {m.group()} is left behind: do it or leave it out"
    yield from unlisted_findings(files("*.md"))
    yield from decision_findings(ROOT / "docs/adr")
    for source in files(*SOURCES):
        yield from citation_findings(source)


def listed_by(page):
    """The other files of the project that a page links to."""
    targets = (urllib.parse.urlsplit(target) for target in LINK.findall(prose_of(page)))
    return {linked_path(page, parts) for parts in targets if not parts.scheme and not parts.netloc} - {page}


def unlisted_findings(pages):
    """Leaves out the decisions, whose list has its own check."""
    manual = [page for page in pages if page.is_relative_to(ROOT / "docs") and not page.is_relative_to(ROOT / "docs/adr")]
    listed = {ROOT / INDEX}
    for page in manual:
        if page.relative_to(ROOT).as_posix() in (INDEX, *SECTIONS):
            listed |= listed_by(page)
        elif page.name == "README.md":
            listed |= {target for target in listed_by(page) if target.parent == page.parent}
    for page in manual:
        if page not in listed:
            yield f"{page.relative_to(ROOT)}: no list of pages links to it; add it to a section page or to its folder's README.md"


def decision_findings(folder):
    listed = (folder / "README.md").read_text(encoding="utf-8")
    decisions = sorted(p.name for p in folder.glob("[0-9]*.md"))
    for number, name in enumerate(decisions, 1):
        if not name.startswith(f"{number:04}-"):
            yield f"docs/adr/{name}: the next number is {number:04}"
        if f"({name})" not in listed:
            yield f"docs/adr/README.md: does not list {name}"


def citation_findings(source):
    text = source.read_text(encoding="utf-8")
    language = LANGUAGES.get(source.suffix) or ("python" if "python" in text.partition("\n")[0] else "shell")
    if not CITED.search(text):
        return
    for m in COMMENTS[language].finditer(text):
        kind = m.lastgroup
        for cited in CITED.finditer(m[kind]) if kind else ():
            if fault := citation_fault(source, cited):
                yield f"{source.relative_to(ROOT)}:{text.count(chr(10), 0, m.start(kind) + cited.start()) + 1}: {fault}"


def citation_fault(source, cited):
    if cited["decision"]:
        return None if list(ROOT.glob(f"docs/adr/{cited['decision']}-*.md")) else f"there is no {cited[0]} in docs/adr"
    page = next((p for p in (ROOT / cited["page"], source.parent / cited["page"]) if p.is_file()), None)
    if page is None:
        return f"there is no {cited['page']}; cite a page by its path in the repository, or state the fact here"
    heading = rf"^#+ {cited['section']}\b"
    if cited["section"] and not re.search(heading, FENCE.sub(blank, page.read_text(encoding="utf-8")), re.M):
        return f"{cited['page']} has no section {cited['section']}"
    return None


if __name__ == "__main__":
    found = list(findings())
    print("\n".join(found))
    sys.exit(1 if found else 0)
