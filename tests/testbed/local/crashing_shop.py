"""The files of a small web shop. Each response has its version and pid, and each request for /order/... is logged.
/checkout ends version 2 with a traceback and the exit status 3. /hoard fills the memory."""

SHOP = """
import json, os, time, traceback
from http.server import BaseHTTPRequestHandler, HTTPServer

VERSION = {version}
kept = []

class Shop(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.startswith("/order/"):
            print("received", self.path[1:].replace("/", " "), flush=True)
        if self.path == "/hoard":
            kept.append(b"x" * 300 * 2**20)
            time.sleep(60)
        if self.path == "/checkout" and VERSION == 2:
            try:
                {{"net": 10}}["<b>vat</b>"]
            except KeyError:
                traceback.print_exc()
                os._exit(3)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({{"version": VERSION, "pid": os.getpid()}}).encode())

    def log_message(self, *_):
        pass

server = HTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Shop)
print("the shop is open, version", VERSION, flush=True)
server.serve_forever()
"""


def shop_files(version: int, top: str = "") -> dict[str, str]:
    """`top` precedes [program] in service.toml."""
    return {"service.toml": f'{top}\n[program]\nrun = ["python3", "shop.py"]\nport = "auto"\ncheck = "/"\nlinger = "0s"\n',
            "shop.py": SHOP.format(version=version)}
