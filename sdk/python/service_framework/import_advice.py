"""import_advice: what to write instead of an import that cannot work in a service.

main.py is no part of a package, so `from .helper import x` fails; and a file of the service can be hidden by another
module of its name. Most modules of the first implementation do not exist.
"""

from __future__ import annotations

import os
import re
import sys
import traceback
import types

from .layers import import_gap

RELATIVE = re.compile(r"\s*from\s+(\.+)\s*([\w.]*)\s+import\s+(\([^)]*\)|[^\n;#]*)")
NO_NAME = re.compile(r"cannot import name '(\w+)'")
NO_ATTRIBUTE = re.compile(r"module '([\w.]+)' has no attribute")


def import_advice(error: BaseException, folder: str) -> str:
    """Empty when there is none. `folder` is the service's."""
    if isinstance(error, ImportError) and "relative import" in str(error):
        return _advice_for_relative(error, folder)
    if isinstance(error, ImportError) and (advice := _advice_for_legacy(error, folder)):
        return advice
    module = error.name if isinstance(error, ImportError) else getattr(error, "obj", None)
    name = module.__name__ if isinstance(module, types.ModuleType) else module
    if name is None and (found := NO_ATTRIBUTE.match(str(error))):  # Python 3.9 has no `obj`
        name = found[1]
    return _advice_for_hidden(name.partition(".")[0], folder) if isinstance(name, str) else ""


def _advice_for_legacy(error: ImportError, folder: str) -> str:
    name = "methods.system" if error.name == "methods" and "layers" in sys.modules else error.name or ""
    member = NO_NAME.match(str(error))
    return "" if _files(folder, name.partition(".")[0]) else import_gap(f"{name}.{member[1]}" if member else name)


def _advice_for_relative(error: ImportError, folder: str) -> str:
    for frame, line in reversed(list(traceback.walk_tb(error.__traceback__))):
        file = frame.f_code.co_filename
        if not file.startswith(os.path.join(folder, "")):
            continue
        with open(file, encoding="utf-8", errors="replace") as source:
            found = RELATIVE.match("".join(source.readlines()[line - 1 :]))
        if found:
            return _absolute(folder, os.path.relpath(os.path.dirname(file), folder), *found.groups())
    return ""


def _absolute(folder: str, inside: str, dots: str, module: str, names: str) -> str:
    """`inside`: where the importing file is, relative to the service's folder."""
    names = " ".join(names.strip("()").split()).rstrip(",")
    above = os.path.normpath(os.path.join(inside, *[".."] * (len(dots) - 1)))
    first = (module or names).partition(".")[0].partition(",")[0].partition(" ")[0]
    if above.startswith("..") and not _files(folder, first):
        where = f"{first} is outside of the service's folder: copy it there, and write: "
    else:
        where = "write: "
    package = [] if above.startswith("..") or above == "." else above.split(os.sep)
    path = ".".join([*package, *([module] if module else [])])
    return where + (f"from {path} import {names}" if path else f"import {names}")


def _files(folder: str, name: str) -> list[str]:
    """The files of the service that `import name` could mean."""
    files = [os.path.join(folder, f"{name}.py"), os.path.join(folder, name, "__init__.py"), os.path.join(folder, name)]
    found = [file for file in files if os.path.exists(file)]
    return found[:-1] if len(found) > 1 and found[-2].startswith(os.path.join(found[-1], "")) else found


def _advice_for_hidden(name: str, folder: str) -> str:
    if name not in sys.modules:
        return ""
    loaded = getattr(sys.modules[name], "__file__", None) or ""
    for file in _files(folder, name):
        if file != loaded:
            hides = f"another module {name}, {loaded or 'which is part of Python'}"
            if loaded.startswith(os.path.join(folder, "")):
                hides = os.path.relpath(loaded, folder)
            return f"{os.path.relpath(file, folder)} is hidden by {hides}: rename it"
    return ""
