"""A host that speaks the protocol as a test tells it to."""


# A host by hand; what it does wrong is put behind it.
HOST = r"""
import json, os, socket, struct, sys, time
folder, path = sys.argv[1:]
node = socket.socket(socket.AF_UNIX)
node.connect(path)
ids = iter(range(1, 10**9))
METHODS = [{"name": "do", "public": True, "role": "viewer", "timeout": 10}]


def frame(text):
    return struct.pack(">I", len(text)) + text


def send(**message):
    node.sendall(frame(json.dumps({"jsonrpc": "2.0", **message}).encode()))


def take(size):
    data = bytearray()
    while len(data) < size:
        if not (more := node.recv(min(size - len(data), 1 << 20))):
            sys.exit()
        data += more
    return bytes(data)


def receive():
    return json.loads(take(int.from_bytes(take(4), "big")))


def hello(service={}, methods=METHODS, **more):
    says = {"protocol": 1, "token": os.environ["P2P_TOKEN"], "language": "by hand", "pid": os.getpid()}
    send(id=next(ids), method="hello", params={**says, "service": {"methods": methods, **service}, **more})


def begin(**more):
    hello(**more)
    receive()
    send(method="ready")


def answer_to(id):
    while True:
        message = receive()
        if message["id"] == id and "method" not in message:
            return message
        respond(message)


def respond(message, do=lambda message: "done"):
    if "method" in message and "id" in message:
        send(id=message["id"], result=do(message) if message["method"] == "invoke" else {})


def serve(do=lambda message: "done"):
    while True:
        respond(receive(), do)
"""

TOML = 'command = ["python3", "-IS", "host.py"]\nrestart.max_failures = 2\n'


def host(does, toml=""):
    return {"host.py": HOST + does, "service.toml": TOML + toml}
