"""The library that moves a node's clock."""

from testbed.network.machines import PROGRAM

OTHER_DAY = PROGRAM.parent / "p2p_other_day.so"  # tests/namespaces/other_day.cpp
