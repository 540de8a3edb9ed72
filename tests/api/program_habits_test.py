"""A program with the habits of web frameworks runs on a worker, and is managed from the coordinator."""

import json
import unittest

from testbed.local.node import Node, main, run_program, write
from testbed.wire import LOOP, until

LEVELS = {
    "[2027-01-01 02:23:40 +0000] [7] [INFO] Booting worker": "INFO",
    "DEBUG:root:connected": "INFO",
    "time=1 level=error msg=INFO": "ERROR",
    '{"level":"info","msg":"ERROR"}': "INFO",
    "no info about this error": "WARN",
    "    level = INFO": "WARN",
}
SERVER = f"""
import os, socket, sys
print(*{list(LEVELS)}, sep="\\n", file=sys.stderr)
print("я" * 5000)
server = socket.create_server((os.environ["HOST"], int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        is_secure = b"X-Forwarded-Proto: https" in client.recv(4096)
        head = open(sys.argv[1]).read() if is_secure else "301 Moved\\r\\nLocation: https://127.0.0.1/"
        client.sendall(f"HTTP/1.0 {{head}}\\r\\n\\r\\n".encode())
"""


class Habits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node(env={"REDIS_URL": ""})
        cls.addClassCleanup(cls.node.close)
        folders, cls.coord = cls.node.folders, f"{LOOP}:{cls.node.port}"
        cls.status, shop = folders.path / "status", folders.path / "others/shop"
        shop.mkdir(parents=True)
        write(cls.status, "200 OK")
        write(shop / "server.py", SERVER)
        write(shop / "service.toml", f"""[program]
            run = ["sh", "-c", "cat $0.broken && exit 3; exec python3 -S server.py $0", "{cls.status}"]
            port = "auto"
            check = "/"
            linger = 0""")
        cls.worker = Node("worker", folders=folders, flags=False, env={"REDIS_URL": ""}, args=[
            "--coord", cls.coord, "--node-id", "web", "--state-dir", folders.state, "--services-dir", shop.parent])
        cls.addClassCleanup(cls.worker.close)
        until(lambda: "true" in cls.cli("endpoints")[1], cls.worker.log)

    @classmethod
    def cli(cls, *words):
        code, out, err = run_program(cls.node.folders, *words, "--coord", cls.coord, "--token", cls.node.token())
        return code, out + err

    def test_a_line_is_logged_at_the_level_that_it_states(self):
        for text, level in LEVELS.items():
            self.worker.wait_log(text)
            self.assertIn(f"| {level:5} | Service.shop | {text}", self.worker.log())

    def test_a_long_line_is_cut_between_characters_and_marked(self):
        self.worker.wait_log("я... [cut]\n")

    def test_a_redirect_to_https_does_not_hide_a_broken_application(self):
        self.addCleanup(write, self.status, "200 OK")
        write(self.status, "500 No")
        self.worker.wait_service("shop", lambda entry: "status 500" in json.dumps(entry), seconds=30)

    def test_a_failed_restart_on_another_node_gives_its_cause(self):
        broken = self.status.with_suffix(".broken")
        write(broken, ("long line " * 29 + "\n") * 10)
        self.addCleanup(broken.unlink)
        for name, cause in (("shop", "sh exited with status 3"), ("shpo", "no service shpo")):
            code, said = self.cli("service", "restart", name, "--node", "web")
            self.assertNotEqual(code, 0)
            self.assertIn(cause, said)


if __name__ == "__main__":
    main()
