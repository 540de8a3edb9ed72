"""The names that machines and their groups get in the inventory."""

from __future__ import annotations

import re
from typing import Any, Iterable

GROUP_PREFIXES = ("role_", "status_", "label_", "tag_")
# A machine chooses its node id. With one of these, it would get the tasks that are meant for the control node or a group.
RESERVED = ("localhost", "127.0.0.1", "all", "ungrouped")


def host_name(node_id: str, groups: Iterable[str] = (), prefixes: Iterable[str] = ()) -> str:
    """`groups` and `prefixes` are those of the user's own groups. In a pattern, a host hides a group of the same name."""
    could_be_group = node_id == _valid(node_id) and (
        node_id in map(_valid, groups) or node_id.startswith((*GROUP_PREFIXES, *map(_valid, prefixes))))
    return f"node@{node_id}" if node_id in RESERVED or could_be_group else node_id


def _valid(group: str) -> str:
    return re.sub(r"[^A-Za-z0-9_]", "_", str(group))


def groups_of(node: Any) -> list[tuple[str, str]]:
    """The name of each group of a machine, and what it stands for: ("label_env_prod", "label env=prod")."""
    origins = [f"role {node.role}", f"status {node.status}"]
    for kind, pairs in (("label", node.labels), ("tag", node.tags)):
        origins += [f"{kind} {key}={value}" if value else f"{kind} {key}" for key, value in pairs.items()]
    return [(_valid(origin), origin) for origin in origins]


def collisions(nodes: Iterable[Any]) -> list[str]:
    """A message for each group that stands for more than one label or tag."""
    origins: dict[str, set[str]] = {}
    for node in nodes:
        for name, origin in groups_of(node):
            origins.setdefault(name, set()).add(origin)
    return [f"group {name}: it has the machines of {' and '.join(map(ascii, sorted(several)))}; rename one of them"
            for name, several in sorted(origins.items()) if len(several) > 1]
