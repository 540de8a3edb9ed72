"""Refuses to deploy a .env file or a private key that git ignores. It must agree with src/core/archive/secret_files.cpp and
the command line's ignored_secrets.cpp; a test compares both."""

from __future__ import annotations

import re
import stat
from pathlib import Path

from .errors import InvalidParams
from .git_command import GIT_ERRORS, git, is_below_checkout
from .ignore_rules import IgnoreRules
from .local_files import open_source
from .service_folder import Entry, ServiceFolder

_MAX_KEY_FILE_BYTES = 64 * 1024  # a key with its chain of certificates is far smaller
_MAX_NAMED = 10
_EXAMPLES = (".example", ".sample", ".template", ".dist")
_SECRETS = (".env", ".envrc", ".flaskenv", ".key", ".p12", ".pfx", ".ppk", ".jks", ".keystore",
            "id_rsa", "id_dsa", "id_ecdsa", "id_ed25519")
# In PEM, also inside a JSON string. Code that only mentions the header has no key after it.
_PRIVATE_KEY = re.compile(rb"-----BEGIN [^-]{0,20}PRIVATE KEY[^-]{0,9}-----(?:[\r\n]|\\n[A-Za-z])")


def _has_secret_name(path: str) -> bool:
    name = path.rpartition("/")[2].lower()
    return not name.endswith(_EXAMPLES) and (name.startswith((".env.", ".env-", ".env_")) or name.endswith(_SECRETS))


def _is_private_key(folder: ServiceFolder, entry: Entry) -> bool:
    if entry.kind != stat.S_IFREG or not 0 < entry.size <= _MAX_KEY_FILE_BYTES:
        return False
    try:
        with open_source(folder.file(entry.path), follows_link=False) as file:
            return _PRIVATE_KEY.search(file.read(entry.size) or b"") is not None
    except OSError:  # packing reports it
        return False


def _secret_files(folder: ServiceFolder) -> list[str]:
    rules = IgnoreRules(folder.root)
    # Published packages have keys for their tests.
    files = (entry for entry in folder.entries if entry.kind != stat.S_IFDIR and "/node_modules/" not in "/" + entry.path)
    return [entry.path for entry in files
            if (_has_secret_name(entry.path) or _is_private_key(folder, entry)) and not rules.includes(entry.path)]


def _advice(folder: ServiceFolder, path: str) -> str:
    return f"in {folder.file('.deployignore')}, add the line /{path} to leave the file out, or !/{path} to deploy it"


def check_ignored_secrets(folder: ServiceFolder) -> None:
    """Also raises if the package has such a file, in a checkout, and git cannot tell whether it ignores it."""
    ignored: list[str] = []
    for path in _secret_files(folder):
        if len(ignored) == _MAX_NAMED:
            ignored.append("perhaps more")
            break
        file = Path(folder.file(path))
        try:
            # Git runs in the file's own folder, which may belong to a submodule.
            if is_below_checkout(file.parent) and git(file.parent, "check-ignore", "--", "./" + file.name):
                ignored.append(path)
        except GIT_ERRORS as error:
            raise InvalidParams(f"{folder.root}: {path} looks like a secret, and git cannot tell whether it ignores it ({error})",
                                _advice(folder, path)) from None
    if ignored:
        raise InvalidParams(f"{folder.root}: the package would contain secrets that git ignores: {', '.join(ignored)}",
                            _advice(folder, ignored[0]))
