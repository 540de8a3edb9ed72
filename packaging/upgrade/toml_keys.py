"""The keys of a valid TOML file. Python has a parser only from 3.11 on, and the upgrade must work with 3.9."""

from __future__ import annotations

import re

_TOKEN = re.compile("|".join((r'"""(?:\\[\s\S]|[^\\])*?"{3,5}', r"'{3}[\s\S]*?'{3,5}", r'"(?:\\.|[^"\\])*"', r"'[^']*'",
                              r"#.*", r"[\w-]+", r"[][{}=,\n]")))


def keys_in(text: str) -> set[str]:
    """Full names, such as "health.warm_up", and those of the tables above them."""
    return {".".join(path[:length + 1]) for path, _ in _definitions(text) for length in range(len(path))}


def text_keys_in(text: str) -> set[str]:
    """Those whose value is a string."""
    return {".".join(path) for path, following in _definitions(text) if following.startswith(('"', "'"))}


def _definitions(text: str) -> list[tuple[list[str], str]]:
    """Each key and table, with the token that follows it."""
    paths: list[tuple[list[str], str]] = []
    scopes: list[list[str]] = [[]]  # the current table, and then each open array or inline table
    words: list[str] = []
    owner: list[str] = []  # the key whose value is being read
    tokens: list[str] = _TOKEN.findall(text)
    for token, following in zip(tokens, [*tokens[1:], ""]):
        if token[0] not in "#[]{}=,\n":
            words.append(token.strip("\"'"))
            continue
        if token == "=":
            paths.append((owner := scopes[-1] + words, following))
        elif token in "[{" and owner:
            scopes.append(owner)
        elif token in "]}" and len(scopes) > 1:
            owner = scopes.pop()
        elif token == "]" and words:
            scopes = [words]
            paths.append((words, following))
        elif token == "\n" and len(scopes) == 1:
            owner = []
        words = []
    return paths
