"""The program in a terminal of its own: what it draws, and what a user types."""

import fcntl
import os
import pty
import re
import select
import struct
import termios
import time

from session import start
from testbed.wire import until


class Screen:
    """The program on a terminal of its own."""

    def __init__(self, folders, *words, env=None, columns=100):
        self.master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", 40, columns, 0, 0))
        self.process = start(folders, *words, env={"TERM": "xterm", "NO_COLOR": "", **(env or {})},
                             stdin=slave, stdout=slave, stderr=slave, text=False, start_new_session=True,
                             prepare=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        os.close(slave)
        self.text = ""

    def read(self, seconds=0.05):
        while select.select([self.master], [], [], seconds)[0]:
            try:
                more = os.read(self.master, 65536)
            except OSError:
                break
            if not more:
                break
            self.text += more.decode(errors="replace")
        return self.text

    def wait_for(self, pattern, seconds=30):
        return until(lambda: re.search(pattern, self.read(), re.S), lambda: f"{pattern!r} on {self.text!r}", seconds)

    def type(self, text):
        os.write(self.master, text.encode())

    def end(self, seconds=30):
        """The exit code."""
        end = time.monotonic() + seconds
        while self.process.poll() is None and time.monotonic() < end:
            self.read()
        self.read()
        return self.process.wait(1)

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait(10)
        os.close(self.master)
