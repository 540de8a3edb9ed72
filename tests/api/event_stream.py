"""Reads a node's stream of events."""

import contextlib
import http.client
import json

from testbed.wire import LOOP


@contextlib.contextmanager
def stream(node, query="", role="viewer", last_id=None, timeout=90, token=None):
    headers = {"Authorization": "Bearer " + (token or node.token(role))}
    if last_id is not None:
        headers["Last-Event-ID"] = last_id
    connection = http.client.HTTPConnection(LOOP, node.port, timeout=timeout)
    with contextlib.closing(connection):
        connection.request("GET", "/events" + ("?" + query if query else ""), headers=headers)
        response = connection.getresponse()
        assert response.status == 200, (response.status, response.read())
        yield Events(response)


class Events:
    """The events of a stream as they come: (name, data); `last_id` is that of the last block."""

    def __init__(self, response):
        self.response, self.last_id, self.seen = response, None, []
        self.headers = {name.lower(): value for name, value in response.getheaders()}
        self.opening = self.block()

    def block(self):
        fields = {}
        while line := self.response.readline():
            line = line.decode().rstrip("\n")
            if not line and fields:
                break
            name, _, value = line.partition(": ")
            if name:
                fields[name] = value
        self.last_id = fields.get("id", self.last_id)
        return fields

    def next(self):
        while fields := self.block():
            if "data" in fields:
                self.seen.append((fields["event"], json.loads(fields["data"])))
                return self.seen[-1]
        raise AssertionError(f"the stream has ended after {self.seen}")

    def wait(self, **wanted):
        """The next event whose data has all of this."""
        while True:
            name, data = self.next()
            if all(data.get(key) == value for key, value in wanted.items()):
                return name, data

    def at_end(self):
        return self.response.readline() == b""
