"""A webhook for trying cert_alerts on one machine. It prints its URL, and then each message."""

import http.server
import json


class Printer(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        print(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["text"], flush=True)
        self.send_response_only(204)
        self.end_headers()


if __name__ == "__main__":
    server = http.server.HTTPServer(("127.0.0.1", 0), Printer)
    print(f"http://127.0.0.1:{server.server_port}/", flush=True)
    server.serve_forever()
