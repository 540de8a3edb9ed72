"""Selectors, and the lists of nodes and facts. The node evaluates selectors; this module finds what they silently miss."""

from __future__ import annotations

import contextlib
import enum
import os
import re
from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase

from .config_files import read_text
from .documents import Document, malformed, member, optional, rows
from .errors import Forbidden, InvalidParams, NodeNotFound
from .exchange import path_of
from .results import Facts, Node, Results, names_text, warn
from .session import Session

Selector = str | Iterable[str] | Mapping[str, str]
_MEMBERS = {"node": "nodes", "role": "role", "label": "labels", "where": "where", "tag": "tags", "service": "service",
            "status": "status"}
SELECTOR_NAMES = frozenset(_MEMBERS)
_PAGE_ROWS, _MAX_PAGES = 1000, 10_000
_MAX_RANGE = 4096
_SAFE_DEFAULTS_LEVEL = 18  # the protocol level of release 2.0.0


class Omitted(enum.Enum):
    """The default of an argument that selects machines. None is refused, since it may come from a failed lookup."""
    ARGUMENT = enum.auto()


def given_selectors(**selectors: Selector | Omitted) -> dict[str, Selector]:
    return {name: selector for name, selector in selectors.items() if not isinstance(selector, Omitted)}


class Selection:
    def __init__(self, selectors: Mapping[str, Selector]) -> None:
        self.values = {name: _values(name, selector) for name, selector in selectors.items()}
        self.warnings: list[str] = []

    def query(self) -> list[tuple[str, object]]:
        return [(name, value) for name, values in self.values.items() for value in values]

    def select(self) -> Document:
        return {_MEMBERS[name]: values for name, values in self.values.items()}

    def select_or_all(self) -> Document:
        return self.select() or {"nodes": ["*"]}

    def terms(self, name: str) -> list[str]:
        return [term for value in self.values.get(name, ()) for term in _split(value)]

    def warn(self, text: str) -> None:
        if text not in self.warnings:
            self.warnings.append(text)
            warn(text)

    def warn_of_facts(self, response: Document) -> None:
        lacking: dict[str, list[str]] = {}
        for row in rows(response, "lacking") if response.get("lacking") else ():
            lacking.setdefault(f"{row.get('key')}: {row.get('reason')}", []).append(member(row, "node_id", str))
        for why, names in lacking.items():
            self.warn(f"where leaves out {names_text(names)} ({why})")
        for text in member(response, "where_warnings", list):
            self.warn(str(text))
        if stale := member(response, "stale_facts", list):
            self.warn(f"where selects {names_text(list(map(str, stale)))} by a stale fact, whose value may have changed")


def _split(text: str, separators: str = ",\r\n") -> list[str]:
    """The comma in a range such as web-[1,3] separates nothing."""
    terms = re.findall(rf"(?:\[[^\]]*\]|[^{separators}])+", text.replace("\ufeff", ""))
    return [term.strip() for term in terms if term.strip()]


def _node_names(term: str) -> list[str]:
    """Reads @FILE and !@FILE. Any other term stands for itself."""
    if not term.startswith(("@", "!@")):
        return [term]
    mark, _, path = term.partition("@")
    lines = read_text(os.path.expanduser(path), is_secret=False).splitlines()
    names = [mark + name for line in lines for name in _split(line.partition("#")[0], ", \t")]
    if not names:
        raise InvalidParams(f"node {term}: lists no node", "write one name on each line")
    if any("\0" in name for name in names):
        raise InvalidParams(f"node {term}: is UTF-16 or binary", "save it as UTF-8")
    if any(name == "!" or name.startswith("!!") for name in names):
        raise InvalidParams(f"node {term}: has a misplaced !", "write !NAME without a space, and not in a file that is excluded")
    return names


def _values(name: str, selector: Selector) -> list[str]:
    """An empty selector must never turn into "all machines"."""
    if name not in _MEMBERS:
        raise TypeError(f"unexpected keyword argument '{name}'; the selectors are {', '.join(_MEMBERS)}")
    if isinstance(selector, Mapping):
        values = [f"{key}={value}" for key, value in selector.items()]
    else:
        values = list(selector) if isinstance(selector, Iterable) and not isinstance(selector, str) else [selector]
    if not values or not all(isinstance(value, str) and _split(value) for value in values):
        raise InvalidParams(f"{name}: expected a text or a list of texts, none of them empty",
                            "to select all machines, leave the argument out")
    terms = [term for value in values for term in _split(value)]
    if name == "node":
        return [each for term in terms for each in _node_names(term)]
    if name == "status":
        return [each for term in terms for each in (("dead", "left") if term == "off" else (term,))]
    return values


async def _pages(session: Session, route: str, name: str, query: list[tuple[str, object]],
                 selection: Selection) -> list[Document]:
    found: list[Document] = []
    cursor: list[tuple[str, object]] = []
    for _ in range(_MAX_PAGES):
        page = await session.get(path_of("cluster", route, query=[*query, *selection.query(), ("limit", _PAGE_ROWS), *cursor]))
        found += rows(page, name)
        selection.warn_of_facts(page)
        if not page.get("next_cursor"):
            return found
        cursor = [("cursor", page["next_cursor"])]
    raise malformed(f"a list of more than {_MAX_PAGES} pages")


def _node(row: Document) -> Node:
    metadata: Document = member(row, "metadata", dict)
    name, role, status, address, host = (member(row, key, str) for key in ("node_id", "role", "status", "address", "hostname"))
    return Node(name, role, status, address, host, member(metadata, "version", str),
                member(metadata, "protocol_level", int) or 1, member(row, "labels", dict), member(row, "tags", dict),
                member(row, "services", list), row)


async def selected_nodes(session: Session, selection: Selection) -> list[Node]:
    rows = await _pages(session, "nodes", "nodes", [], selection)
    await session.remember_coordinators(rows)
    return [_node(row) for row in rows]


async def nodes(session: Session, /, **selectors: Selector) -> list[Node]:
    """The selected machines, including those that are off."""
    return await selected_nodes(session, Selection(selectors))


async def facts(session: Session, /, keys: str | Iterable[str] | None = None, **selectors: Selector) -> Results[Facts]:
    """The last known facts of the selected machines. `keys` are names or globs such as "os.*"; the default is all."""
    selection = Selection(selectors)
    wanted = "*" if keys is None else keys if isinstance(keys, str) else ",".join(keys)
    found = await _pages(session, "facts", "machines", [("keys", wanted)], selection)
    machines = [Facts(member(row, "node_id", str), member(row, "status", str), member(row, "facts", dict),
                      optional(row, "as_of", str), member(row, "stale", dict), member(row, "errors", dict),
                      optional(row, "error", str)) for row in found]
    if any(not machine.error for machine in machines):
        names = {name for machine in machines for name in (*machine.facts, *machine.errors)}
        for key in filter(None, map(str.strip, wanted.split(","))):
            is_found = any(fnmatchcase(name, key) or name.startswith(f"{key}.") or key.startswith(f"{name}.") for name in names)
            if not is_found and key != "*" and not key.startswith("!"):
                selection.warn(f"no selected machine has a fact '{key}'; list the facts with: p2p_admin facts")
    return Results(machines, selection.warnings)


def _range_members(term: str) -> list[str]:
    """web-[01-03,7] gives web-01, web-02, web-03 and web-7. Any other term is its own only member."""
    found = re.search(r"\[([0-9]{1,9}(?:-[0-9]{1,9})?(?:,[0-9]{1,9}(?:-[0-9]{1,9})?)*)\]", term)
    if not found:
        return [term]
    members: list[str] = []
    rest = _range_members(term[found.end():])
    for first, _, last in (part.partition("-") for part in found[1].split(",")):
        for value in range(int(first), int(last or first) + 1):
            members += (f"{term[:found.start()]}{value:0{len(first)}}{tail}" for tail in rest)
            if len(members) > _MAX_RANGE:
                return [term]
    return members


async def _matches_any(session: Session, name: str, term: str) -> bool:
    return bool(rows(await session.get(path_of("cluster", "nodes", query=[(name, term), ("limit", 1)])), "nodes"))


async def common_selectors(session: Session, groups: Iterable[Mapping[str, Selector]]) -> dict[str, Selector]:
    """Selectors for the machines that match all groups. A request has each kind only once, so repeated kinds become names."""
    pairs = [pair for group in groups for pair in group.items()]
    if len(dict(pairs)) == len(pairs):
        return dict(pairs)
    matches = []
    for name, selector in pairs:
        selection = Selection({name: selector})
        await check_selection(session, selection)
        await check_exclusions(session, selection)
        matches.append({node.id for node in await selected_nodes(session, selection)})
    if not (names := set.intersection(*matches)):
        raise NodeNotFound("no node matches", "list the nodes with: p2p_admin nodes")
    return {"node": sorted(names)}


async def check_exclusions(session: Session, selection: Selection) -> None:
    """For an action on a list of nodes, which an earlier release returns even if an exclusion matches nothing."""
    for name in ("node", "tag", "label"):
        for term in selection.terms(name):
            if term.startswith("!") and not await _matches_any(session, name, term[1:]):
                raise InvalidParams(f"{name} '{term}' matches no node, so it excludes nothing", "correct it or leave it out")


async def _may_ignore_exclusions(session: Session, selection: Selection) -> bool:
    """Whether there are exclusions, and a node runs a release before 2.0.0."""
    if not any(term.startswith("!") for name in ("node", "tag", "label") for term in selection.terms(name)):
        return False
    nodes = await selected_nodes(session, Selection({}))
    return any(node.version and node.protocol_level < _SAFE_DEFAULTS_LEVEL for node in nodes)


async def check_selection(session: Session, selection: Selection) -> None:
    """Before an action: refuses a name that no machine has, and warns of globs that match nothing and of missing facts."""
    wanted = [term for term in selection.terms("node") if not term.startswith("!")]
    if "where" in selection.values:
        selection.warn_of_facts(await session.get(path_of("cluster", "nodes", query=[*selection.query(), ("limit", 1)])))
    with contextlib.suppress(Forbidden):  # a token that may act need not be allowed to list the nodes
        if await _may_ignore_exclusions(session, selection):
            await check_exclusions(session, selection)
        known = await _pages(session, "nodes", "nodes", [("fields", "node_id")], Selection({})) if wanted else []
        ids = {member(row, "node_id", str) for row in known}
        for term in wanted:
            missing = [each for each in _range_members(term) if each not in ids and not await _matches_any(session, "node", each)]
            if missing and not re.search(r"[*?\[]", term):
                raise NodeNotFound(f"no node {term}, so nothing was started", "list the nodes with: p2p_admin nodes")
            if missing:
                selection.warn(f"node '{term}': no node matches {names_text(missing)}")
