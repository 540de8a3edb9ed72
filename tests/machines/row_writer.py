"""The client of row_ledger.py. It adds five rows per second to PostgreSQL, and notes the outcome of row N in line N of a file.

Like an application behind a proxy, it uses whichever copy its node lists, and creates its table if that is missing. An empty
database would therefore confirm its writes too.
"""

import itertools
import random
import re
import time
from pathlib import Path

import psycopg2

FILLER = random.randbytes(900).hex()   # so that the table needs more of the disk every few rows


class Client:
    def __init__(self):
        self.host, self.cursor = None, None

    def add(self, row):
        listed = re.findall(r"(?m)^\s*server \S+ ([\d.]+):5432\b", Path("/var/lib/p2p_admin-endpoints/haproxy.cfg").read_text())
        if not listed:
            raise ConnectionError("no copy is listed")
        if (host := random.choice(listed)) != self.host:
            self.connect(host)
        self.cursor.execute("INSERT INTO rows VALUES (%s, %s)", (row, FILLER))

    def connect(self, host):
        connection = psycopg2.connect(host=host, user="notes", password=Path("/root/password").read_text(), connect_timeout=10,
                                      tcp_user_timeout=10_000, keepalives_idle=2, keepalives_interval=2)
        connection.autocommit = True
        self.host, self.cursor = host, connection.cursor()
        self.cursor.execute("CREATE TABLE IF NOT EXISTS rows (id integer PRIMARY KEY, filler text)")


def main():
    client = Client()
    with open("/root/outcomes", "a", buffering=1) as outcomes:
        for row in itertools.count():
            try:
                client.add(row)
                outcomes.write("confirmed\n")
            except (psycopg2.Error, OSError) as error:
                outcomes.write(" ".join(f"failed: {error}".split()) + "\n")
                client = Client()
            time.sleep(0.2)


if __name__ == "__main__":
    main()
