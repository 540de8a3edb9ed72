"""An ordinary web server that knows nothing about p2p_admin. Replace it with your program."""
import os
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/health":
            self.send_response_only(200)  # without a log line for every check
        else:
            self.send_response(200)
        body = f"{os.environ['GREETING']}\n".encode()
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    host, port = sys.argv[1], int(sys.argv[2])
    if ":" in host:
        ThreadingHTTPServer.address_family = socket.AF_INET6
    ThreadingHTTPServer((host, port), Handler).serve_forever()
