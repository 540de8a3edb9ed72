"""The host of C++ services reports a failing timer and its recovery. The arguments are the host's command."""

import pathlib
import sys

from fake_node import FakeNode

with FakeNode(pathlib.Path(__file__).resolve().parent / "services" / "cpp", sys.argv[1:]) as node:
    node.welcome()
    for broken in True, False:
        node.call("break_timer", {"broken": broken})
        node.take(
            lambda message, broken=broken: message.get("method") == "metric"
            and (message["params"]["gauges"]["p2p_timer_failures:scan"] > 0) == broken,
            "the timer's gauge",
        )
