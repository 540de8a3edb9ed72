"""Calls a method continuously."""

import http.client
import threading

from testbed.wire import LOOP, exchange


class Caller(threading.Thread):
    """Calls without a pause on one connection, and keeps what was wrong."""

    def __init__(self, port, token, path, fits, params=None):
        super().__init__(daemon=True)
        self.port, self.token, self.path, self.fits, self.params = port, token, path, fits, params or {}
        self.calls, self.wrong, self.stopping = 0, [], threading.Event()

    def run(self):
        connection = http.client.HTTPConnection(LOOP, self.port, timeout=30)
        try:
            while not self.stopping.is_set():
                answer = exchange(connection, "POST", "/rpc/" + self.path, {"params": self.params}, self.token)
                self.calls += 1
                if not self.fits(answer):
                    self.wrong.append(answer)
        except Exception as error:  # a broken connection is a lost call
            self.wrong.append(error)
        finally:
            connection.close()
