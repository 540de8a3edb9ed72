"""Seeded sources and existing targets for comparing copy programs, and a description of what they leave."""

import hashlib
import os
import pathlib
import random
import stat
import struct

ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"


def acl(user: int, named: int, group: int, other: int) -> bytes:
    """With permissions for the account 4001."""
    entries = (1, user, -1), (2, named, 4001), (4, group, -1), (16, named | group, -1), (32, other, -1)
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


def _make_file(path: pathlib.Path, chance: random.Random) -> None:
    with path.open("wb") as file:
        file.seek(chance.choice((0, 0, 1 << 20)))
        file.write(chance.choice((b"", b"same", chance.randbytes(5000))))
        file.truncate()
    path.chmod(chance.choice((0o600, 0o640, 0o644, 0o666, 0o755, 0o4755)))
    if chance.random() < 0.2:
        os.setxattr(path, ACL, acl(6, 6, 0, 0))


def _fill(folder: pathlib.Path, outside: pathlib.Path, chance: random.Random, depth: int) -> None:
    folder.mkdir(chance.choice((0o700, 0o755, 0o777)))
    for name in chance.sample("abcdefgh", 6):
        kind, other = chance.choice(("file", "file", "file", "link", "hard", "dangling")), outside / chance.randbytes(6).hex()
        if kind != "dangling":
            _make_file(folder / name if kind == "file" else other, chance)
        if kind == "hard":
            os.link(other, folder / name)
        elif kind != "file":
            (folder / name).symlink_to(os.path.relpath(other, folder))
    for name in chance.sample("xyz", 2) if depth else ():
        _fill(folder / name, outside, chance, depth - 1)
    if chance.random() < 0.4:
        os.setxattr(folder, DEFAULT_ACL, acl(7, chance.choice((4, 7)), 5, chance.choice((0, 6))))


def make_tree(root: pathlib.Path, seed: str) -> str:
    """Links in ROOT/tree, which it returns, lead to ROOT/outside."""
    (root / "outside").mkdir(parents=True)
    _fill(root / "tree", root / "outside", random.Random(seed), 2)
    return f"{root}/tree/"


def _entry(path: pathlib.Path) -> dict[str, object]:
    if path.is_symlink():
        return {"link": os.readlink(path)}
    facts = path.stat()
    entry = {"mode": stat.S_IMODE(facts.st_mode), **{name: os.getxattr(path, name) for name in os.listxattr(path)}}
    return entry if path.is_dir() else entry | {"contents": hashlib.sha256(path.read_bytes()).hexdigest(),
                                                "names": facts.st_nlink, "sparse": facts.st_blocks * 1024 < facts.st_size}


def describe(root: pathlib.Path) -> dict[str, dict[str, object]]:
    return {str(path.relative_to(root)): _entry(path) for path in root.rglob("*")}
