"""How all harnesses report a crashed node. tools/run_tests.py never retries a test that has printed MARK."""

import signal

MARK = "NODE CRASHED: "
# Not SIGKILL and SIGTERM, which tests send.
FAULTS = (signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGABRT, signal.SIGTRAP, signal.SIGSYS)


def crash_report(status: int | None, log: str) -> str:
    """Empty unless `status`, the returncode of a node's process, is that of a crash."""
    if status is None or -status not in FAULTS:
        return ""
    return f"{MARK}{signal.Signals(-status).name}; its log ends with:\n{log[-3000:]}\n"
