"""Loads services and their settings for the test kit. Unlike a node's host, a test process may load several services.

A service's modules are imported once and under their usual names, so that `mock.patch("main.fetch")` reaches them.
"""

from __future__ import annotations

import functools
import importlib
import pathlib
import re
import sys
import types
from typing import Any, Mapping

from . import legacy, source, standard_library
from .base_service import BaseService
from .testing_limits import Limits
from .testing_rights import Rights
from .testing_vars import value_of_var

_set_aside: dict[pathlib.Path, dict[str, types.ModuleType]] = {}  # by service: modules whose names another one needs


def load_service(folder: pathlib.Path) -> tuple[type[BaseService], bool]:
    """Returns the class `Run`, and whether the rules of legacy.py apply to it."""
    if not (folder / "main.py").is_file():
        raise FileNotFoundError(f"{folder} has no main.py; pass the folder of a service")
    standard_library.adapt()
    _free_names_for(folder)
    sys.modules.update(_set_aside.get(folder, {}))
    _set_aside[folder] = {}  # marks it as a service, even after its folder is deleted
    sys.path[:] = [str(folder), *(entry for entry in sys.path if entry != str(folder))]
    return _load_once(folder)


def use_legacy_rules(used: bool) -> None:
    legacy._runs_legacy_service = used


@functools.cache
def _load_once(folder: pathlib.Path) -> tuple[type[BaseService], bool]:
    use_legacy_rules(False)
    source._FreshLoader.imports_framework = source._FreshLoader.mentions_legacy = False
    hooks = list(sys.path_hooks)
    try:
        return source.load(str(folder)), legacy.is_legacy()
    finally:
        sys.path_hooks[:] = hooks


def _free_names_for(folder: pathlib.Path) -> None:
    for name in {path.stem for path in folder.iterdir()} & set(sys.modules) - {"tests", "conftest"}:
        module = vars(sys.modules[name])
        place = next(iter(module.get("__path__", ())), None) or module.get("__file__")
        other = pathlib.Path(place).resolve().parent if place else folder
        if other != folder and (other in _set_aside or (other / "main.py").is_file()):
            for each in [each for each in sys.modules if each.partition(".")[0] == name]:
                _set_aside.setdefault(other, {})[each] = sys.modules.pop(each)


def config_from_vars(folder: pathlib.Path, values: Mapping[str, str]) -> dict[str, Any]:
    """What `vars` of the folder's service.toml adds to the configuration."""
    return {key: value_of_var(f'{folder / "service.toml"}: vars.{key}', declared, table_in(folder, "config").get(key), values)
            for key, declared in table_in(folder, "vars").items()}


def table_in(folder: pathlib.Path, name: str) -> dict[str, Any]:
    """A table of the folder's service.toml, such as `[config]`."""
    file = folder / "service.toml"
    text = file.read_text(encoding="utf-8-sig") if file.exists() else ""
    try:
        toml = importlib.import_module("tomllib" if sys.version_info >= (3, 11) else "tomli")
    except ImportError:
        if re.search(rf"""^[ \t\["']*{name}\b""", text, re.M):
            advice = "install tomli, or pass config=" if name in ("config", "vars") else "install tomli"
            raise RuntimeError(f"{file}: Python before 3.11 cannot read TOML; {advice}") from None
        return {}
    try:
        table = toml.loads(text).get(name, {})
    except ValueError as error:
        raise ValueError(f"{file}: {error}") from None
    if not isinstance(table, dict):
        raise ValueError(f"{file}: {name} must be a table")
    return table


def rights_in(folder: pathlib.Path, node_id: str) -> Rights:
    """By `role` of service.toml. This works without a TOML library."""
    file = folder / "service.toml"
    text = file.read_text(encoding="utf-8-sig") if file.exists() else ""
    top_level = re.split(r"^[ \t]*\[", text, flags=re.M)[0]
    words = dict(re.findall(r"""^[ \t]*["']?(\w+)["']?[ \t]*=[ \t]*["']*(\w+)""", top_level, re.M))
    return Rights(node_id, words.get("role", "operator"))


def limits_in(folder: pathlib.Path) -> Limits:
    return Limits(_table_with(folder, "methods", "max_concurrency"))


def threads_in(folder: pathlib.Path) -> dict[str, Any]:
    """The members of the response to `hello` that set the numbers of threads."""
    limits = _table_with(folder, "limits", "threads")
    return {key: limits[key] for key in ("threads", "stream_threads") if key in limits}


def _table_with(folder: pathlib.Path, name: str, word: str) -> dict[str, Any]:
    """Needs a TOML library only if the file has that word."""
    file = folder / "service.toml"
    return table_in(folder, name) if file.exists() and word in file.read_text(encoding="utf-8-sig") else {}
