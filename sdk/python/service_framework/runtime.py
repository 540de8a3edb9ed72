"""Runtime: what BaseService needs to offer threads, timers, metrics, progress and the data folder.

Lifetime: Life creates it when the node has responded to `hello`, and stops its tasks at the end.
"""

from __future__ import annotations

import time
from typing import Callable

from .background import Background
from .cached_results import CachedResults
from .metrics import Metrics
from .node import Node, Params
from .progress import Progress
from .stream_threads import STREAM_COUNT, StreamThreads
from .threads import COUNT, Threads


class Runtime:
    def __init__(self, node: Node, welcome: Params, log: Callable[[str, BaseException], None]) -> None:
        """`welcome` is the node's response to `hello`. `log` is called with the errors of timers and tasks."""
        self.data_dir: str = welcome.get("data_dir", "")
        self.started = time.monotonic()
        self.threads = Threads(welcome.get("threads", COUNT))
        self.stream_threads = StreamThreads(welcome.get("stream_threads", STREAM_COUNT))
        self.metrics = Metrics(lambda params: node.notify("metric", params))
        self.background = Background(self.threads, log, self.metrics.set)
        self.cache = CachedResults(lambda params: node.notify("invalidate", params))
        self.progress = Progress(node)
