"""The cluster's customers and its team's chat. It runs on a machine without a node, and prints one line of JSON per result.

    outside.py orders ADDRESS...   places orders through these proxies
    outside.py notes DOMAIN FILE   adds notes over HTTPS, and trusts the certificate authority in FILE
    outside.py signatures          calls notary.sign, with P2P_COORD and P2P_API_TOKEN
    outside.py items               adds to the work queue in the same way
    outside.py chat PORT           receives notifications

A request that may have arrived is never repeated, so that no failure is hidden.
"""

import contextlib
import http.client
import http.server
import itertools
import json
import ssl
import sys
import time

from p2p_client import Cluster

PAUSE, TIMEOUT = 0.3, 30


def place_order(number, proxies):
    """Like a browser with several addresses for one name, it takes the next if it cannot connect."""
    for turn in range(len(proxies)):
        proxy = proxies[(number + turn) % len(proxies)]
        connection = http.client.HTTPConnection(proxy, timeout=1)
        try:
            connection.connect()
            break
        except OSError:
            continue
    else:
        raise OSError("no proxy accepts a connection")
    connection.sock.settimeout(TIMEOUT)
    connection.request("POST", "/orders")
    response = connection.getresponse()
    if response.status != 200:
        raise OSError(f"{proxy} responded with {response.status}")
    return json.load(response)


def add_note(number, domain, context):
    with contextlib.closing(http.client.HTTPSConnection(domain, timeout=TIMEOUT, context=context)) as connection:
        connection.request("POST", "/notes", f"text=note+{number:06}", {"Content-Type": "application/x-www-form-urlencoded"})
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(f"{domain} responded with {response.status}")
        return json.load(response)


def add_item(number, cluster):
    cluster.call("work_queue.add", {"items": {f"{number:06}": "count these words"}})
    return f"{number:06}"


def repeat(request):
    for number in itertools.count():
        result = {"began": time.time()}
        try:
            result["value"] = request(number)
        except Exception as error:
            result["error"] = repr(error)
        print(json.dumps({**result, "ended": time.time()}), flush=True)
        time.sleep(PAUSE)


class Chat(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        for event in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["events"]:
            print(json.dumps({"began": time.time(), "value": event}), flush=True)
        self.send_response_only(204)
        self.end_headers()


def main(kind, *arguments):
    if kind == "chat":
        http.server.HTTPServer(("", int(arguments[0])), Chat).serve_forever()
    elif kind == "orders":
        repeat(lambda number: place_order(number, arguments))
    elif kind == "notes":
        context = ssl.create_default_context(cafile=arguments[1])
        repeat(lambda number: add_note(number, arguments[0], context))
    else:
        with Cluster(timeout=TIMEOUT) as cluster:
            repeat({"items": lambda number: add_item(number, cluster),
                    "signatures": lambda number: cluster.call("notary.sign", {"text": str(number)})}[kind])


if __name__ == "__main__":
    main(*sys.argv[1:])
