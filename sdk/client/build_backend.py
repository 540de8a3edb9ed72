"""Uses the build backend of sdk/python, since pip requires a backend to be inside the project's folder."""

import pathlib
import runpy

_hooks = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[1] / "python/build_backend.py"))
build_wheel, build_editable = _hooks["build_wheel"], _hooks["build_editable"]
