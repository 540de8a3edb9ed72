"""An ordinary HTTP server that knows nothing of p2p_admin. programs.py packs it as a service.

It listens on $HOST:$PORT, if there is a PORT, and responds to GET and POST with its version, pid, address, arguments and
environment. `?sleep=SECONDS` delays the response. After /sick it responds with 500, until /well. It prints "started",
"stopping" and "stopped", and appends them to $DATA_DIR/events with its version, its pid and the time.
"""

import argparse
import json
import os
import signal
import socketserver
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler

parser = argparse.ArgumentParser()
parser.add_argument("--version", default="1")
parser.add_argument("--start-seconds", type=float, default=0, help="how long it takes to listen")
parser.add_argument("--stop-seconds", type=float, default=0, help="how long it works after it has closed its port")
parser.add_argument("--status", type=int, default=200)
parser.add_argument("--children", type=int, default=0, help="detached processes that ignore SIGTERM")
parser.add_argument("--keep-alive", type=int, default=0, help="1: a connection takes several requests")
parser.add_argument("arguments", nargs="*")
options = parser.parse_args()
STOP_SIGNALS = {signal.SIGTERM, signal.SIGINT, signal.SIGQUIT}
SIGNALS = STOP_SIGNALS | {signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2}
about = {"version": options.version, "pid": os.getpid(), "uid": os.getuid(), "host": os.environ.get("HOST"),
         "port": int(os.environ.get("PORT") or 0), "arguments": options.arguments, "env": dict(os.environ), "signals": []}


def record(event):
    if folder := os.environ.get("DATA_DIR"):
        with open(f"{folder}/events", "a") as file:
            print(event, options.version, os.getpid(), time.time(), file=file)
    print(event, options.version, flush=True)


class Handler(BaseHTTPRequestHandler):
    timeout = 10
    protocol_version = "HTTP/1.1" if options.keep_alive else "HTTP/1.0"

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, seconds = self.path.partition("?sleep=")
        options.status = {"/sick": 500, "/well": 200}.get(path, options.status)
        time.sleep(float(seconds or 0))
        body = json.dumps(about).encode()
        self.send_response(options.status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, request_queue_size = True, 128
    daemon_threads = bool(options.keep_alive)   # or open connections would keep it from stopping


def main():
    child = ["sh", "-c", 'trap "" TERM HUP; exec sleep 600']
    about["children"] = [subprocess.Popen(child, start_new_session=True).pid for _ in range(options.children)]
    time.sleep(options.start_seconds)
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    server = Server((about["host"], about["port"]), Handler) if about["port"] else None
    record("started")
    if server:
        threading.Thread(target=server.serve_forever, args=(0.1,)).start()
    while (received := signal.sigwait(SIGNALS)) not in STOP_SIGNALS:
        about["signals"].append(received.name)
    record("stopping")
    if server:
        server.shutdown()
        server.server_close()   # waits for the requests in progress
    time.sleep(options.stop_seconds)
    record("stopped")


main()
