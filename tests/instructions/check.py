"""How many instructions the main paths take, counted and not timed: check.py [--update]

callgrind counts what the program executes; the same program with the same input gives the same count on a busy machine
and on a quiet one. A path is run N and 2N times, and the difference divided by N is what one pass costs, start and end
left out. figures.json has what each path took when it was looked at last. More than MARGIN above it fails; more than that
below it fails too, so that an improvement is kept: --update writes the new figures, and the commit says why they moved.

Requests go to a real node and are counted from the bytes of the socket to the bytes of the answer, within
HttpConnection::on_ready, but for the timer of the deadlines: the first call after it fired arms it again, which on a slow
machine is each. Each request is counted by itself and the median is taken, which leaves out work that depends on time.
The paths inside one process are those of paths.cpp.
"""
import contextlib
import json
import os
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time

from harness import BUILD, Node, http_request
from http_tables import minted

HERE = pathlib.Path(__file__).resolve().parent

FIGURES = HERE / "figures.json"
MARGIN, MARGIN_OF_REQUESTS = 0.02, 0.05
ROUNDS = 40
MOST_PER_SECOND = 60   # beyond 100, a node traces only some calls, and the count would depend on the machine's speed
SERVING = "p2p::HttpConnection::on_ready(unsigned int)"
CALLS = 500
# The C library, OpenSSL and simdjson choose their routines by the processor; here all processors are the plainest of today.
PLAIN = {"GLIBC_TUNABLES": "glibc.cpu.hwcaps=-AVX512F,-AVX512VL,-AVX512BW,-AVX2,-AVX,-AVX_Fast_Unaligned_Load,-ERMS,-FSRM",
         "OPENSSL_ia32cap": "0x0:0x0", "SIMDJSON_FORCE_IMPLEMENTATION": "westmere"}


def copy_without_debug_info(place):
    """The valgrind of Debian 12 cannot read what clang 19 writes; names of functions stay."""
    place.mkdir()
    for name in ("p2p_admin", "libp2psdk.so", "p2p_instructions"):
        subprocess.run(["objcopy", "--strip-debug", BUILD / name, place / name], check=True)
    return place


def total(out):
    return int(re.search(r"^(?:totals|summary): (\d+)", out.read_text(), re.M)[1])


def arming_timers(out):
    return sum(map(int, re.findall(r"^cfn=p2p::Loop::post_at\(.*\ncalls=.*\n\S+ (\d+)", out.read_text(), re.M)))


def callgrind(programs, out, *options):
    return ["env", f"LD_LIBRARY_PATH={programs}", "valgrind", "--tool=callgrind", f"--callgrind-out-file={out}", "--quiet",
            *options]


class CountedNode(Node):
    """A node under callgrind, which counts only while a connection is served."""

    def __init__(self, stack, place, programs, out):
        self.programs, self.out = programs, out
        super().__init__(stack, place, settings=PLAIN)

    def command(self, argv):
        return callgrind(self.programs, self.out, f"--toggle-collect={SERVING}", f"--dump-after={SERVING}",
                         "--compress-strings=no", self.programs / "p2p_admin", *argv[1:])


def answers(stream, count):
    for _ in range(count):
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += stream.readline()
        if not head.startswith(b"HTTP/1.1 200"):
            sys.exit(f"refused: {head.decode()}")
        stream.read(int(re.search(rb"Content-Length: (\d+)", head)[1]))


def per_request(node, make, pipeline):
    def dumps():
        return sorted(node.out.parent.glob(node.out.name + ".*"), key=lambda path: int(path.suffix[1:]))

    sent, before = make(node, ROUNDS * pipeline), len(dumps())
    with socket.create_connection(("127.0.0.1", node.port), 60) as s, s.makefile("rb") as stream:
        for at in range(0, len(sent), pipeline):
            s.sendall(b"".join(sent[at:at + pipeline]))
            answers(stream, pipeline)
            time.sleep(pipeline / MOST_PER_SECOND)
    counts = [total(path) - arming_timers(path) for path in dumps()[before:-1]]   # the last may be incomplete
    reads = round(len(counts) / ROUNDS)   # a pipeline takes several
    return statistics.median(sum(counts[at:at + reads]) for at in range(len(counts) - reads)) / pipeline


def per_call(place, programs, path):
    counts = []
    for n in (CALLS, 2 * CALLS):
        out = place / f"{path}.{n}.out"
        subprocess.run(callgrind(programs, out) + [programs / "p2p_instructions", path, str(n)], check=True,
                       env=os.environ | PLAIN, stdout=subprocess.DEVNULL)
        counts.append(total(out))
    return (counts[1] - counts[0]) / CALLS


def ping(node, count, body=b'{"method":"ping","params":{},"id":"1"}'):
    return [http_request(node.port, "/rpc/system/ping", body, node.token)] * count


def strict_ping(node, count):
    return ping(node, count, b'{"jsonrpc":"2.0","method":"ping","params":{},"id":1}')


def ping_with_new_tokens(node, count):
    return [request for token in minted(node.token, count) for request in
            [http_request(node.port, "/rpc/system/ping", b'{"method":"ping","params":{},"id":"1"}', token)]]


REQUESTS_BY_PATH = {"rpc_ping": (ping, 1), "rpc_ping_16_pipelined": (ping, 16), "rpc_ping_strict": (strict_ping, 1),
                    "rpc_ping_new_token": (ping_with_new_tokens, 1)}


def count_all(place):
    programs = copy_without_debug_info(place / "programs")
    paths = subprocess.run([programs / "p2p_instructions"], capture_output=True, text=True).stdout.split()
    counted = {path: per_call(place, programs, path) for path in paths}
    with contextlib.ExitStack() as stack:
        node = CountedNode(stack, place / "node", programs, place / "requests.out")
        counted |= {path: per_request(node, make, pipeline) for path, (make, pipeline) in REQUESTS_BY_PATH.items()}
    return {path: round(count) for path, count in counted.items()}


def main():
    if os.uname().machine != "x86_64":
        print("skipped: the figures are those of x86-64")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="p2p_instructions.") as place:
        counted = count_all(pathlib.Path(place))
    known = json.loads(FIGURES.read_text()) if FIGURES.exists() else {}
    margin = lambda path: MARGIN_OF_REQUESTS if path in REQUESTS_BY_PATH else MARGIN
    moved = [path for path in known | counted
             if path not in known or path not in counted or abs(counted[path] / known[path] - 1) > margin(path)]
    for path, count in counted.items():
        print(f"{path:<26}{count:>9} instructions, known {known.get(path, '-'):>9}{'   MOVED' if path in moved else ''}")
    if "--update" in sys.argv:
        FIGURES.write_text(json.dumps(counted, indent=1) + "\n")
    elif moved:
        sys.exit(f"{', '.join(moved)} moved too far; if that is meant: tests/run.py tests/instructions/check.py --update")


main()
