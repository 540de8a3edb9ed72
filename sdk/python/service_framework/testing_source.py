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
from typing import Any

from . import legacy, source
from .base_service import BaseService

_set_aside: dict[pathlib.Path, dict[str, types.ModuleType]] = {}  # by service: modules whose names another one needs


def load_service(folder: pathlib.Path) -> tuple[type[BaseService], bool]:
    """Returns the class `Run`, and whether the rules of legacy.py apply to it."""
    if not (folder / "main.py").is_file():
        raise FileNotFoundError(f"{folder} has no main.py; pass the folder of a service")
    _free_names_for(folder)
    sys.modules.update(_set_aside.pop(folder, {}))
    sys.path[:] = [str(folder), *(entry for entry in sys.path if entry != str(folder))]
    return _load_once(folder)


def use_legacy_rules(used: bool) -> None:
    legacy._runs_legacy_service = used


@functools.cache
def _load_once(folder: pathlib.Path) -> tuple[type[BaseService], bool]:
    use_legacy_rules(False)
    source._FreshLoader.imports_framework = False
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
        if other != folder and (other / "main.py").is_file():
            for each in [each for each in sys.modules if each.partition(".")[0] == name]:
                _set_aside.setdefault(other, {})[each] = sys.modules.pop(each)


def config_in(folder: pathlib.Path) -> dict[str, Any]:
    """`[config]` of the folder's service.toml."""
    file = folder / "service.toml"
    text = file.read_text(encoding="utf-8-sig") if file.exists() else ""
    try:
        toml = importlib.import_module("tomllib" if sys.version_info >= (3, 11) else "tomli")
    except ImportError:
        if re.search(r"""^[ \t\["']*config\b""", text, re.M):
            raise RuntimeError(f"{file}: Python before 3.11 cannot read TOML; install tomli, or pass config=") from None
        return {}
    try:
        config = toml.loads(text).get("config", {})
    except ValueError as error:
        raise ValueError(f"{file}: {error}") from None
    if not isinstance(config, dict):
        raise ValueError(f"{file}: config must be a table")
    return config
