"""The keys of a valid TOML file. Python has a parser only from 3.11 on, and the upgrade must work with 3.9."""

import re

_TOKEN = re.compile("|".join((r'"""(?:\\[\s\S]|[^\\])*?"{3,5}', r"'{3}[\s\S]*?'{3,5}", r'"(?:\\.|[^"\\])*"', r"'[^']*'",
                              r"#.*", r"[\w-]+", r"[][{}=,\n]")))


def keys_in(text: str) -> set[str]:
    """Full names, such as "health.warm_up", and those of the tables above them."""
    paths: list[list[str]] = []
    scopes: list[list[str]] = [[]]  # the current table, and then each open array or inline table
    words: list[str] = []
    owner: list[str] = []  # the key whose value is being read
    for token in _TOKEN.findall(text):
        if token[0] not in "#[]{}=,\n":
            words.append(token.strip("\"'"))
            continue
        if token == "=":
            paths.append(owner := scopes[-1] + words)
        elif token in "[{" and owner:
            scopes.append(owner)
        elif token in "]}" and len(scopes) > 1:
            owner = scopes.pop()
        elif token == "]" and words:
            scopes = [words]
            paths.append(words)
        elif token == "\n" and len(scopes) == 1:
            owner = []
        words = []
    return {".".join(path[:length + 1]) for path in paths for length in range(len(path))}
