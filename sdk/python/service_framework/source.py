"""Loads the class `Run` from main.py in a service's folder, and creates the service object."""

from __future__ import annotations

import functools
import logging
import os
import re
import sys
from importlib.machinery import (
    EXTENSION_SUFFIXES,
    SOURCE_SUFFIXES,
    ExtensionFileLoader,
    FileFinder,
    SourceFileLoader,
)
from typing import TYPE_CHECKING, Any

from . import layers
from .base_service import BaseService
from .codec import to_send
from .declaration import BadDeclaration
from .facts import Facts, info_of, name_of
from .hints import signature
from .legacy import is_legacy, set_legacy
from .legacy_advice import is_first_mention, missing_shared, warn_once
from .life import overrides
from .method import Method
from .nearest import did_you_mean
from .proxy import SimpleLocalProxy

if TYPE_CHECKING:
    from .legacy_scan import Scan

MENTIONS_LEGACY = re.compile(rb"(from|import) layers\b|\.get_shared\(")
IMPORTS_FRAMEWORK = re.compile(rb"^\s*(from\s+service_framework\b|import\s([\w., ]*[, ])?service_framework\b)", re.M)


def load(folder: str) -> type[BaseService]:
    """Raises BadDeclaration, or any exception of main.py."""
    layers.provide()
    sys.path_hooks.insert(0, functools.partial(_finder, folder))
    sys.path_importer_cache.pop(folder, None)  # made without that hook, if Python was started with `-m` in the folder
    sys.path.insert(0, folder)
    import main  # pyright: ignore[reportMissingImports]

    run = getattr(main, "Run", None)
    if run is None:
        raise BadDeclaration(f"main.py has no class Run{did_you_mean('Run', vars(main))}", main.__file__)
    if not (isinstance(run, type) and issubclass(run, BaseService)):
        raise BadDeclaration("Run in main.py must be a subclass of BaseService: class Run(BaseService)", main.__file__)
    run.SERVICE_NAME = run.SERVICE_NAME or os.path.basename(folder)
    if _is_legacy(run):
        set_legacy()
        _open(run)
    if scan := legacy_scan(run, folder):
        _warn_about_gaps(run.SERVICE_NAME, scan)
    return run


def legacy_scan(run: type[BaseService], folder: str) -> Scan | None:
    """None for a service that shows no sign of the first implementation."""
    if not (issubclass(run, layers.BaseService) or _FreshLoader.mentions_legacy):
        return None
    from .legacy_scan import Scan  # only these services pay for it

    return Scan(folder)


def _warn_about_gaps(service: str, scan: Scan) -> None:
    for gap in scan.gaps():
        warn_once(service, gap.message, f"{gap.file}:{gap.line}: ")
    for key in scan.own_shared:  # the service may look for its own value before it has set it
        is_first_mention(service, missing_shared(key))


def _is_legacy(run: type[BaseService]) -> bool:
    """Whether the service imports only `layers`, the framework's name in the first implementation."""
    return issubclass(run, layers.BaseService) and not _FreshLoader.imports_framework


def _open(run: type[BaseService]) -> None:
    names = ", ".join(layers.open_methods(run))
    if names:
        text = "this service imports only the legacy module `layers`, so operators can call methods that lack public=: %s"
        logging.getLogger(f"Service.{run.SERVICE_NAME}").warning(text, names)


class _FreshLoader(SourceFileLoader):
    """Always compiles the source. Python would reuse cached bytecode when size and modification time in seconds are
    the same, but a service may change twice in a second."""

    imports_framework = mentions_legacy = False  # whether a module of the service does

    def get_code(self, fullname: str) -> Any:
        path = self.get_filename(fullname)
        source = self.get_data(path)
        if IMPORTS_FRAMEWORK.search(source):
            _FreshLoader.imports_framework = True
        if MENTIONS_LEGACY.search(source):
            _FreshLoader.mentions_legacy = True
        return self.source_to_code(source, path)


def _finder(folder: str, path: str) -> FileFinder:
    if os.path.commonpath([folder, os.path.abspath(path)]) != folder:
        raise ImportError("not the service's")  # Python then tries the next path hook
    return FileFinder(path, (_FreshLoader, SOURCE_SUFFIXES), (ExtensionFileLoader, EXTENSION_SUFFIXES))


def make(run: type[BaseService], proxy: SimpleLocalProxy) -> BaseService:
    """Creates the service. Its constructor may have the parameters `service_name` and `proxy_client`, or none."""
    Facts.proxy = proxy
    offered: dict[str, Any] = {"service_name": run.SERVICE_NAME, "proxy_client": proxy}
    taken = signature(run).parameters.values()
    needed = [one for one in taken if one.default is one.empty and one.kind is one.POSITIONAL_OR_KEYWORD]
    if any(one.name not in offered for one in needed):  # under other names: `def __init__(self, name, proxy)`
        return run(*list(offered.values())[: len(needed)])
    return run(**{one.name: offered[one.name] for one in taken if one.name in offered})


def describe(service: BaseService, methods: dict[str, Method]) -> dict[str, Any]:
    """The member `service` of the `hello` request."""
    info = info_of(service)
    members = ("description", "version", "domain", "dependencies", "metadata")
    shown = to_send({name: getattr(info, name) for name in members}, "info")
    declared = [one.description for one in methods.values()]
    described: dict[str, Any] = {"name": name_of(service), **shown, "methods": declared}
    if not overrides(service, "config_changed"):
        described["config_changed"] = False
    if overrides(service, "hand_over"):
        described["hand_over"] = True
    return {**described, "folder_name": True} if is_legacy() else described
