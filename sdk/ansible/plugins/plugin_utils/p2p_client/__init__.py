"""Replaces itself with the Python client, which is in the folder `client` next to this collection.

In the repository that is sdk/client, and after ansible-galaxy it is the collection p2p_admin.client. If only this collection was
installed, a client from pip is used. The packages of p2p_admin have the client's files here instead of this one.
"""

import importlib.util
import sys
from pathlib import Path


def _load() -> None:
    here = Path(__file__).resolve()
    for folder in (here.parents[4] / "client", *filter(None, sys.path)):
        file = Path(folder, "p2p_client/__init__.py").resolve()
        if file != here and file.is_file() and (spec := importlib.util.spec_from_file_location(__name__, file)) and spec.loader:
            sys.modules[__name__] = importlib.util.module_from_spec(spec)
            spec.loader.exec_module(sys.modules[__name__])
            return
    raise ImportError("p2p_admin.cluster: the collection p2p_admin.client is missing; install both from the folder sdk, not "
                      "sdk/ansible: ansible-galaxy collection install 'git+REPOSITORY_URL#sdk'")


_load()
