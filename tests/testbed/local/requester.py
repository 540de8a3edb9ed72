"""Continuous requests to web_program.py. By default they are POSTs, which a proxy does not repeat once it has sent them.

    with Requester(url) as requests:
        update()
        until(lambda: "2" in requests.seen("version"), "the new version")
    self.assertEqual(requests.failures, [])

As a script, for use inside a test machine, it prints a line of JSON for each request to the URL in its argument.
"""

import http.client
import json
import sys
import threading
import time
import urllib.parse

PAUSE = 0.03


def request(url, method="POST", seconds=30):
    """The program's response, with "status" and "time" added. The status is 0 if there was no response."""
    parts = urllib.parse.urlsplit(url)
    connect = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
    connection = connect(parts.netloc, timeout=seconds)
    try:
        connection.request(method, parts._replace(scheme="", netloc="").geturl())
        response = connection.getresponse()
        status, body = response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        status, body = 0, repr(error)
    finally:
        connection.close()
    return {**(json.loads(body) if body.startswith("{") else {"text": body}), "status": status, "time": time.time()}


class Requester:
    def __init__(self, url, method="POST"):
        self.url, self.method, self.responses, self.failures = url, method, [], []
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._collect, daemon=True)

    def seen(self, member):
        """Its values in the good responses, in the order of their first appearance."""
        return list(dict.fromkeys(response[member] for response in self.responses))

    def results(self):
        yield request(self.url, self.method)
        while not self._ended.wait(PAUSE):
            yield request(self.url, self.method)

    def _collect(self):
        for result in self.results():
            (self.responses if result["status"] == 200 else self.failures).append(result)

    def __enter__(self):
        self._thread.start()
        while self._thread.is_alive() and not (self.responses or self.failures):
            time.sleep(PAUSE)
        return self

    def __exit__(self, *_):
        was_running = self._thread.is_alive()
        self._ended.set()
        self._thread.join()
        assert was_running, "the requests ended early"


if __name__ == "__main__":
    for each in Requester(sys.argv[1]).results():
        print(json.dumps(each), flush=True)
