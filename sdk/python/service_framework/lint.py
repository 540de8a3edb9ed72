"""The checks of `p2p_admin lint` that need Python itself. They do not need the service's packages."""

from __future__ import annotations

import ast
import inspect
import os
import pathlib
import sys
import warnings
from importlib.util import find_spec
from typing import Any, Iterable, Iterator

from .declaration import BadDeclaration
from .failure import summary
from .legacy_scan import imported, imported_files, nodes_of

LARGEST_SOURCE = 4 * 1024 * 1024  # bytes; a syntax tree takes about 100 times as much memory

Finding = dict[str, Any]


def syntax_findings(folder: str, names: list[str]) -> list[Finding]:
    """Runs none of the files. A mistake is `fatal` if the service cannot start without importing its file."""
    root = pathlib.Path(folder)
    imports: dict[pathlib.Path, list[pathlib.Path]] = {}
    findings: dict[pathlib.Path, Finding] = {}
    for name in names:
        file = root / name
        try:
            imports[file] = [one for statement in _parse(file).body for one in imported_files(root, file, statement)]
        except (SyntaxError, ValueError) as error:  # ValueError: null bytes, as in UTF-16
            findings[file] = {"message": summary(error), "file": name, "line": getattr(error, "lineno", None) or 1}
        except (OSError, RecursionError, MemoryError) as error:
            findings[file] = {"message": f"its syntax was not checked: {summary(error)}", "file": name}
    needed = [root / "main.py"]
    for file in needed:
        needed += [one for one in imports.pop(file, []) if not _is_hidden(one.relative_to(root), root)]
    return [{**finding, "fatal": file in needed and "line" in finding} for file, finding in findings.items()]


def _parse(file: pathlib.Path) -> ast.Module:
    if file.stat().st_size > LARGEST_SOURCE:
        raise OSError("the file is larger than 4 MiB")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        tree = ast.parse(file.read_bytes(), str(file))
        compile(tree, str(file), "exec", dont_inherit=True)  # finds more, such as `await` outside a coroutine
    return tree


def _is_hidden(file: pathlib.Path, root: pathlib.Path) -> bool:
    """Whether `import` prefers a module that is already loaded, or a package of the same name."""
    return file.parts[0].removesuffix(".py") in sys.modules or (root / file.with_suffix("") / "__init__.py").is_file()


def is_own_mistake(error: BaseException, folder: str) -> bool:
    """Whether the service would also fail with other packages, and with a node's files and environment variables."""
    if isinstance(error, SyntaxError):
        is_mistake = _is_within(error.filename, [folder])
    elif isinstance(error, ImportError):
        is_mistake = "relative import" in str(error) or _is_within(error.path, [folder])
    else:
        is_mistake = isinstance(error, (BadDeclaration, NameError))
    # After `try: import yaml`, an undefined name may only mean that the package is missing.
    return is_mistake and all(name in sys.modules or find_spec(name) for name in _optional_imports(error, folder))


def _optional_imports(error: BaseException, folder: str) -> Iterator[str]:
    files = set(_module_files())
    frames = error.__traceback__
    while frames:  # a module that has failed is no longer in sys.modules
        files.add(frames.tb_frame.f_code.co_filename)
        frames = frames.tb_next
    for file in files:
        nodes = nodes_of(pathlib.Path(file)) if _is_within(file, [folder]) else []
        for node in (inner for block in nodes if isinstance(block, (ast.Try, ast.With)) for inner in ast.walk(block)):
            if not getattr(node, "level", 0):
                yield from (name.partition(".")[0] for name in imported(node))


def outside_imports(folder: str, first_path: list[str]) -> list[Finding]:
    """For a service that has been loaded. `first_path` is sys.path from before that."""
    known = [folder, *first_path]
    files = sorted(file for file in _module_files() if not _is_within(file, known))
    findings = []
    for entry in dict.fromkeys(os.path.abspath(entry) for entry in sys.path if isinstance(entry, str)):
        if _is_within(entry, known):
            continue
        used = next((file for file in files if _is_within(file, [entry])), entry)
        findings.append({"message": f"{os.path.relpath(used, folder)}, which the service reaches through sys.path, is outside "
                                    "the service's folder, so deploy does not upload it; copy what it needs into the folder"})
    return findings


def _module_files() -> Iterator[str]:
    for module in list(sys.modules.values()):
        file = inspect.getattr_static(module, "__file__", None)  # getattr would load a lazy module
        if isinstance(file, str):
            yield file


def _is_within(path: str | None, folders: Iterable[str]) -> bool:
    if not path or path.startswith("<"):  # <string>, <frozen os>
        return False
    return any(os.path.join(os.path.abspath(path), "").startswith(os.path.join(folder, "")) for folder in folders)
