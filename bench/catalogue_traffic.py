#!/usr/bin/env python3
"""The bytes that a cluster sends while the same services start on each of its nodes: catalogue_traffic.py FOLDER

Prints one line of JSON. It counts all that crosses the loopback interface, with headers, so it needs a network namespace of
its own: `unshare --map-root-user --net`.
"""
import contextlib
import json
import pathlib
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from harness import CORES, Node, wait_until

NODES, SERVICES, METHODS = 50, 20, 12
PAUSE = 1  # seconds between two services
WINDOW = 60  # seconds from the first service on: a node announces a change after 30 s at the latest
# Fifty nodes on a few cores must not take one another for dead.
CALM = {"P2P_GOSSIP_PROBE_INTERVAL": "2s", "P2P_GOSSIP_PROBE_TIMEOUT": "1500ms", "REDIS_URL": ""}
METHOD = """  SERVICE_METHOD(find{0}, (name, limit = 10), description = "Finds entries of list {0} by name", public = true);
  std::string find{0}(std::string name, int limit) {{ return name + std::to_string(limit); }}
"""
SOURCE = ("#include <p2p/service.hpp>\nusing namespace p2p;\nclass Run : public BaseService {\n public:\n"
          + "".join(map(METHOD.format, range(METHODS))) + "};\nEXPORT_SERVICE(Run)\n")


def loopback_bytes():
    row = next(line for line in pathlib.Path("/proc/net/dev").read_text().splitlines() if line.strip().startswith("lo:"))
    return int(row.split(":")[1].split()[0])


def compiled_services(place):
    """Their folders. The builds stay in the state directory, which all nodes share."""
    folders = [place / f"sources/lists{number}" for number in range(SERVICES)]
    for folder in folders:
        folder.mkdir(parents=True)
        (folder / "main.cpp").write_text(SOURCE)
    with contextlib.ExitStack() as stack:
        Node(stack, place / "compiling", folders, cores=CORES, settings=CALM | {"P2P_STATE_DIR": str(place / "state")})
    return folders


def start_cluster(stack, place):
    settings = CALM | {"P2P_STATE_DIR": str(place / "state")}
    first = Node(stack, place / "node0", cores=CORES, settings=settings)
    flags = ["--coord", f"127.0.0.1:{first.port}"]
    nodes = [first, *(Node(stack, place / f"node{number}", (), flags, CORES, settings, "worker") for number in range(1, NODES))]
    wait_until("all nodes", lambda: all(node.get("/health")["active_nodes"] == NODES for node in nodes), 180, 1)
    return nodes


def bytes_in_window(work):
    before, end = loopback_bytes(), time.monotonic() + WINDOW
    work()
    time.sleep(max(0, end - time.monotonic()))
    return loopback_bytes() - before


def knows_all(node):
    offered = {service["name"]: service for service in node.get("/services")["services"]}
    return all(len(offered.get(f"lists{number}", {}).get("nodes", ())) == NODES for number in range(SERVICES))


def main(place):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    folders = compiled_services(place)
    with contextlib.ExitStack() as stack:
        nodes = start_cluster(stack, place)

        def add_services():
            for folder in folders:
                for node in nodes:
                    (node.services / f".{folder.name}").mkdir()
                    (node.services / f".{folder.name}/main.cpp").write_text(SOURCE)
                    (node.services / f".{folder.name}").rename(node.services / folder.name)
                time.sleep(PAUSE)

        starting = bytes_in_window(add_services)
        informed = sum(map(knows_all, nodes))
        idle = bytes_in_window(lambda: None)
    print(json.dumps({"starting": starting, "idle": idle, "informed": informed}))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
