"""Hosts that violate the protocol: the node reports it, stays responsive, and keeps its memory small."""

from probe import small
from scripted_host import host
from testbed.local import node as harness
from testbed.local.hosts import unharmed
from testbed.local.node import NodeCase

# The node is blocked meanwhile, so it reads at once that the process is ready and that it has ended.
HASTY = """
import signal
hello()
receive()
parent = os.getppid()
os.kill(parent, signal.SIGSTOP)
send(method="ready")
if os.fork():
    os._exit(5)
time.sleep(0.2)
os.kill(parent, signal.SIGCONT)
"""
# What it does at its start: what the node says of it.
FAIL = {
    "token": ("hello(token='0' * 32); serve()", "hello has the wrong token"),
    "protocol": ("hello(protocol=2); serve()", "its protocol version is not supported"),
    "methodless": ("hello(methods=7); serve()", "service.methods must be a list"),
    "doubled": ("hello(methods=METHODS * 2); serve()", "the method do is declared twice"),
    "nameless": ("hello(methods=[{}]); serve()", "a method has no name"),
    "usurper": ("hello(service={'name': 'system'}); serve()", "the name system belongs to the built-in service"),
    "babbler": ("node.sendall(frame(b'{')); time.sleep(600)", "it has sent an invalid message"),
    "lister": ("node.sendall(frame(b'[]')); time.sleep(600)", "it has sent an invalid"),
    "deep": ("node.sendall(frame(b'[' * 10**6)); time.sleep(600)", "it has sent an invalid message"),
    "giant": ("node.sendall(b'\\xff' * 4 + b'x' * 100); time.sleep(600)", "a frame of 4294967295 bytes"),
    "silent": ("time.sleep(600)", "its process did not complete the handshake within 1 s"),
    "closing": ("node.close(); time.sleep(600)", "closed its connection"),
    "leaving": ("print('no luck', file=sys.stderr); sys.exit(3)", "exited with status 3; its last output: no luck"),
    "hasty": (HASTY, "exited with status 5; .*retrying every 30 s"),
    "failing": ("send(method='failed', params={'message': 'no database'}); serve()", "no database"),
}


class Start(NodeCase):
    services = {name: host(does, 'timeouts.start = "1s"\n' * (name == "silent")) for name, (does, _) in FAIL.items()}

    def test_a_process_with_an_invalid_hello_has_failed_with_the_reason(self):
        for name, (_, words) in FAIL.items():
            with self.subTest(name):
                entry = self.node.wait_service(name, lambda entry: entry["status"] == "failed")
                self.assertRegex(entry["reason"]["message"], words)
                self.node.wait_log(f"{name}: ")
                answer = self.node.rpc(name + "/do")
                self.assertEqual(answer.status, 503, answer)


# What the host does while it runs: the result of `do` after it.
KEEP = {
    "chatter": (
        """
begin()
for id in (0, -1, -2, 1, 7, 10**15):
    send(id=id, result={"status": "ok"})
    send(id=id, error={"code": "x", "message": 7, "data": [7]})
    for name in ("$/item", "$/credit", "$/cancel", "$/progress", "ready", "metric", "log", "what"):
        send(method=name, params={"id": id, "items": 7, "value": "x", "counters": [7], "message": 7, "fields": 7})
        send(method=name, params=[id])
        send(method=name)
serve()
""",
        "done",
    ),
    "twice": (
        """
begin()
hello()
answer = answer_to(2)
serve(lambda message: answer["error"]["message"])
""",
        "the handshake message hello was already sent",
    ),
    "curious": (
        """
begin()
send(id=2, method="what", params={})
answer = answer_to(2)
serve(lambda message: answer["error"]["code"])
""",
        -32601,
    ),
    "metering": (
        """
begin()
for i in range(20000):
    send(method="metric", params={"counters": {f"c{i}": 1}, "gauges": {f"g{i}" * 100: 2**62}})
serve()
""",
        "done",
    ),
    "lossy": (
        """
begin()
for lost in (-5, 0, 1200):
    send(method="log", params={"level": "warn", "message": "some are missing", "lost": lost})
serve()
""",
        "done",
    ),
    "nesting": (
        """
begin()
def do(message):
    asked = {next(ids) for _ in range(10000)}
    for id in asked:
        send(id=id, method="call", params={"service": "beside", "method": "nap", "parent": message["id"]})
    codes = set()
    while asked:
        answer = receive()
        if "method" in answer:
            respond(answer)
        else:
            asked.remove(answer["id"])
            codes.add(answer["error"]["data"]["code"] if "error" in answer else "ok")
    return sorted(codes)
serve(do)
""",
        ["ok", "overloaded"],
    ),
}
# What the host does instead of responding: the error for its caller.
BREAK = {
    "garbage": ("node.sendall(frame(b'{')); time.sleep(600)", "it has sent an invalid message"),
    "giant-answer": ("node.sendall(b'\\x01' * 4 + b'x' * 10**6); time.sleep(600)", "a frame of 16843009 bytes"),
    "spring": ("send(method='$/item', params={'id': message['id'], 'items': [7] * 65})", "more stream items than"),
    "hang-up": ("node.close(); time.sleep(600)", "closed"),
    "ask-twice": (
        "[send(id=9, method='call', params={'service': 'beside', 'method': 'nap'}) for _ in range(2)]",
        "the id of a running call",
    ),
}
DEAF = """
begin()
def do(message):
    for id in range(100, 10**5):
        send(id=id, method="call", params={"service": "beside", "method": "much"})
    time.sleep(600)
serve(do)
"""
BESIDE = """
  SERVICE_METHOD(nap, (), public = true, role = "viewer");
  Task<> nap() { co_await sleep(300_ms); }   // long enough for a slow node to reach its limit
  SERVICE_METHOD(much, (), public = true, role = "viewer");
  std::string much() { return std::string(100'000, 'x'); }"""


class Run(NodeCase):
    services = {
        "beside": small("well", members=BESIDE),
        "deaf": host(DEAF),
        **{name: host(does) for name, (does, _) in KEEP.items()},
        **{name: host(f"begin()\ndef do(message):\n    {does}\nserve(do)") for name, (does, _) in BREAK.items()},
    }
    options = {"verbose": False}

    def test_unusual_but_valid_messages_are_accepted(self):
        with unharmed(self.node, "beside/mark", mib=50):
            for name, (_, wanted) in KEEP.items():
                with self.subTest(name):
                    self.assertEqual(self.node.call(name + "/do"), wanted)
                    self.assertEqual(self.node.service(name)["status"], "running")

    def test_log_lines_dropped_by_a_process_are_counted(self):
        self.node.wait_log("Service.lossy | 1200 log lines were dropped")

    def test_an_invalid_message_ends_the_process_and_its_calls(self):
        with unharmed(self.node, "beside/mark", mib=50):
            for name, (_, words) in BREAK.items():
                with self.subTest(name):
                    answer = self.node.rpc(name + "/do")
                    self.assertError(answer, 503, "unavailable")
                    self.assertIn(words, answer.json["error"]["message"])
                    self.node.wait_log(f"{name}: run: its process ")

    def test_a_process_that_does_not_read_its_responses_blocks_no_one(self):
        with unharmed(self.node, "beside/mark", mib=100):
            self.assertError(self.node.rpc("deaf/do", timeout_ms=3000), 504, "timeout")


if __name__ == "__main__":
    harness.main()
