"""Packages travel between machines: in chunks, and from any machine that has them."""

import hashlib
import os
import pathlib
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

SOURCE = """import pathlib
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def size(self) -> int:
        return (pathlib.Path(__file__).parent / "data.bin").stat().st_size
"""
INTERNAL_NAME = "node.p2p-admin.internal"  # nodes ask for this server name; only then certificates of clients count
SIZE = 5_000_000  # five requests


class Packages(NetworkCase):
    @staticmethod
    def archives(machine):
        return [path.name for path in (machine.state / "packages").glob("*.index")]

    @staticmethod
    def write_service(machine):
        folder = machine.home / "work/bulky"
        folder.mkdir(parents=True)
        (folder / "main.py").write_text(SOURCE)
        (folder / "data.bin").write_bytes(os.urandom(SIZE))
        return folder

    def wait_runs(self, machine):
        until(
            lambda: str(SIZE) in machine.ran("call", "bulky.size", "--target", "local").stdout,
            lambda: machine.run("deploy", "ls") + machine.text()[-3000:],
            60,
        )

    def test_a_machine_that_joins_later_gets_it_from_any_that_has_it(self):
        with cluster("web1", "web2", spare=("web3",)) as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            folder = self.write_service(first)
            first.run("deploy", folder, "--role", "worker", "--healthy-for", "1s")
            self.wait_runs(second)
            self.assertFalse((first.home / "services/bulky").exists())

            name, = self.archives(first)
            (first.state / "packages" / name).unlink()
            third.joins(first)
            self.wait_runs(third)
            package = name.removesuffix(".index")
            self.assertTrue((third.state / f"packages/{package}.tar").exists(), "only a coordinator may send an index")
            owner = pathlib.Path(third.home / "services/bulky/main.py").stat().st_uid
            self.assertEqual(owner, third.user)

            def status(asking, holder):
                """The same on all three routes."""
                identity = asking.state / f"tls/node-{asking.name}"
                index = hashlib.sha256((second.state / "packages" / name).read_bytes()).hexdigest()
                requests = {f"packages/{package}/0": [], f"package-index/{package}": [],
                            f"package-chunks/{package}": ["--json", f'{{"index": "{index}", "chunks": [0]}}']}
                return " ".join({asking.tool("curl", "-sk", "-o", "/dev/null", "-w", "%{http_code}", "--cert", f"{identity}.pem",
                                             "--key", f"{identity}.key", "--connect-to", f"{INTERNAL_NAME}:443:{holder.at}",
                                             *body, f"https://{INTERNAL_NAME}/peer/{path}")[1]
                                 for path, body in requests.items()})

            self.assertEqual(status(third, second), "200")
            first.run("deploy", folder, "--node", "web2", "--healthy-for", "100ms", "--accept", "removal")
            self.assertEqual((status(second, first), status(third, first)), ("200", "404"))
            until(lambda: status(third, second) == "404", "the refusal of the other worker")

    def test_the_only_coordinator_fetches_back_a_package_that_it_has_lost(self):
        with cluster("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            first.run("deploy", self.write_service(first), "--role", "worker", "--healthy-for", "1s")
            first.stop()
            next((first.state / "packages/chunks").glob("*/*")).unlink()
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            name, = self.archives(second)
            replica = first.state / "packages" / name.replace(".index", ".tar")
            until(replica.exists, first.text, 90)
            self.assertEqual(hashlib.sha256(replica.read_bytes()).hexdigest(), replica.stem)

    def test_a_worker_erases_its_join_token_from_its_arguments(self):
        with cluster("web1", "web2", spare=("web3",)) as net:
            token = net["web1"].run("token", "join", "-q").strip()
            net["web3"].start("worker", f"--join-token={token}", "--coord", net["web1"].at)
            for name in ("web2", "web3"):
                arguments = pathlib.Path(f"/proc/{net[name].node.pid}/cmdline").read_text()
                self.assertRegex(arguments, "--join-token[=\0]x+\0")
                self.assertIn(net["web1"].at, arguments)


if __name__ == "__main__":
    unittest.main()
