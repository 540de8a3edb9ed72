"""Observes whether work on a machine still runs."""

import subprocess
import time


def is_running(pid):
    state = subprocess.run(["ps", "-o", "stat=", "-p", pid], capture_output=True, text=True, check=False).stdout
    return state[:1] not in ("", "Z")


def lines(file):
    return len(file.read_text().splitlines()) if file.exists() else 0


def has_stopped_growing(file):
    before = lines(file)
    time.sleep(0.5)  # five turns of the command that writes it
    return lines(file) == before
