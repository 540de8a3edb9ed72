"""Looking into the folders of nodes that are running."""

import os
import pathlib


def find(folder, pattern):
    """As `folder.rglob(pattern)`, which raises when the node removes a subfolder during the search."""
    for parent, folders, files in os.walk(folder):
        yield from (path for name in folders + files if (path := pathlib.Path(parent, name)).match(pattern))
