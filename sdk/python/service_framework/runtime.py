"""Runtime: what BaseService needs to offer threads, timers, metrics, progress and the data folder.

Lifetime: Life creates it when the node has responded to `hello`, and stops its tasks at the end.
"""

from __future__ import annotations

import time
from typing import Callable

from .background import Background
from .cached_results import CachedResults
from .metrics import Metrics
from .node import Node
from .progress import Progress
from .threads import Threads


class Runtime:
    def __init__(self, node: Node, data_dir: str, log: Callable[[str, BaseException], None]) -> None:
        """`log` is called with the errors of timers and tasks."""
        self.data_dir = data_dir
        self.started = time.monotonic()
        self.threads = Threads()
        self.metrics = Metrics(lambda params: node.notify("metric", params))
        self.background = Background(self.threads, log, self.metrics.set)
        self.cache = CachedResults(lambda params: node.notify("invalidate", params))
        self.progress = Progress(node)
