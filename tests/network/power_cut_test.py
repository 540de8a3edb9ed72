"""A whole cluster with 100 exclusive services loses power. The new writer grants no lease for 40 s, so this mostly sleeps."""

import pathlib
import signal
import time
import unittest

from testbed.network.machines import Machine, NetworkCase, cluster
from testbed.wire import until

COUNT = 100
# The smallest host: it starts much faster than the SDK's.
HOST = """import _socket, json, os, sys
node = _socket.socket(_socket.AF_UNIX)
node.connect(sys.argv[-1])
stream = open(node.fileno(), "rb")

def send(**message):
    text = json.dumps({"jsonrpc": "2.0", **message}).encode()
    node.sendall(len(text).to_bytes(4, "big") + text)

send(id=1, method="hello", params={"protocol": 1, "token": os.environ["P2P_TOKEN"], "service": {"name": NAME, "methods": []}})
while head := stream.read(4):
    message = json.loads(stream.read(int.from_bytes(head, "big")))
    if "result" in message:
        with open(STARTS, "a") as file:
            print(NAME, file=file)
        send(method="ready")
    elif "id" in message:
        send(id=message["id"], result={})
    if message.get("method") == "shutdown":
        break
"""


def opened_connections(machine: Machine) -> int:
    lines = pathlib.Path(f"/proc/{machine.node.pid}/net/snmp").read_text().splitlines()
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(values[names.index("ActiveOpens")])


class PowerCut(NetworkCase):
    def test_all_exclusive_services_return_without_a_storm_of_connections(self) -> None:
        net = self.enterContext(cluster("hub", "web1", "web2"))
        hub, *workers = machines = list(net.all.values())
        starts, names = net.folder / "starts", [f"solo{number:03}" for number in range(COUNT)]
        starts.touch()
        starts.chmod(0o666)

        def wait_for_starts() -> None:
            until(lambda: sorted(starts.read_text().split()) == names,
                  lambda: starts.read_text() + "".join(each.text()[-2000:] for each in machines), 120)

        for name in names:
            folder = hub.home / name
            folder.mkdir()
            (folder / "service.toml").write_text('exclusive = true\ncommand = ["python3", "-S", "host"]\n')
            (folder / "host").write_text(f"NAME, STARTS = {name!r}, {str(starts)!r}\n{HOST}")
            hub.run("deploy", folder, "--copies", "1", "--node", "web1,web2", "--healthy-for", "0s", "--detach")
        wait_for_starts()
        until(lambda: all(each["rollout"]["status"] == "done" for each in hub.json("deploy", "ls")["deployments"]), hub.text, 60)

        before = sum(map(opened_connections, machines))
        for machine in machines:
            machine.stop(signal.SIGKILL)
        starts.write_text("")
        began = time.monotonic()
        hub.start("coordinator")
        for worker in workers:
            worker.start("worker", ready=False)
        wait_for_starts()
        opened, seconds = sum(map(opened_connections, machines)) - before, time.monotonic() - began
        print(f"{COUNT} services have returned after {seconds:.0f} s and {opened} connections")
        self.assertLess(opened, 5 * seconds, "a connection for each request would make 100 per second")


if __name__ == "__main__":
    unittest.main()
