"""Programs in a cluster, behind the relay: bad versions, secrets, fixed ports, drains and removals.

The stories share one cluster and run side by side. With P2P_LONG_TESTS=1, a worker needs 90 of its 120 seconds to stop."""

import contextlib
import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from testbed import ROOT
from testbed.files import find
from testbed.local.programs import WEB, program_files
from testbed.local.requester import Requester, request
from testbed.network.machines import NetworkCase, cluster, network_of
from testbed.wire import until

STOP_SECONDS = 90 if os.environ.get("P2P_LONG_TESTS") else 2
SECRET = 'vars = { PASSWORD = "PASSWORD" }\n'
WORKERS = ("web1", "web2")


def script(text, settings="", top=""):
    return f"{top}\n[program]\nrun = ['sh', '-c', '{text}']\n{settings}\n"


class ProgramRollouts(NetworkCase):
    def test_planned_changes_lose_no_request_and_cut_no_work_short(self):
        self.net = self.enterContext(cluster("ctl", *WORKERS))
        self.ctl = self.net["ctl"]
        self.ctl.run("deploy", ROOT / "packaging/relay", "--node", "ctl", "--healthy-for", "0s")
        with ThreadPoolExecutor() as pool:
            stories = [pool.submit(story) for story in (self.bad_versions, self.secret, self.fixed_port, self.exclusive)]
        for story in stories:
            with self.subTest():
                story.result()
        self.drain()
        self.remove()

    def deploy(self, name, files, copies=2, status=0, healthy_for="0s"):
        (folder := self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (folder / file).write_text(text)
        ran = self.ctl.ran("deploy", name, "--copies", copies, "--role", "worker", "--healthy-for", healthy_for)
        self.assertEqual(ran.returncode, status, ran)
        return ran.stdout + ran.stderr

    def events(self, name):
        """What its processes have done, in order: (event, version, machine)."""
        lines = [(*line.split(), worker) for worker in WORKERS for file in find(self.net[worker].state, f"{name}/events")
                 for line in file.read_text().splitlines()]
        return [(event, version, worker) for event, version, _, _, worker in sorted(lines, key=lambda line: float(line[3]))]

    @contextlib.contextmanager
    def losing_nothing(self, relay):
        with network_of(self.ctl):
            url = f"http://127.0.0.1:{relay}/"
            until(lambda: request(url)["status"] == 200, self.ctl.text)
            with Requester(url) as requests:
                yield requests
        self.assertEqual(requests.failures, [])

    def bad_versions(self):
        web = WEB + "relay = 18080"
        self.deploy("shop", program_files(web))
        with self.losing_nothing(18080) as requests:
            said = self.deploy("shop", program_files(web, 'timeouts.start = "4s"', version=2, status=500), status=7)
            self.assertRegex(said, r"(?s)web1 failed: [^\n]*500.*  started 2\n.*rolled back on 1 node")
        self.assertEqual(requests.seen("version"), ["1"])
        self.assertEqual([event for event, version, _ in self.events("shop") if version == "1"], ["started"] * 2)
        self.assertIn("relay port 18080 already belongs to shop", self.deploy("twin", program_files(web), status=1))
        said = self.deploy("brief", {"service.toml": script("sleep 2; echo no queue; exit 3")}, 1, 7, healthy_for="30s")
        for text in ("leaves a gap", "exited with status 3", "  no queue"):
            self.assertIn(text, said)

    def set_password(self, value, status=0):
        code, said = self.ctl.tool(None, "var", "set", "PASSWORD", "--for", "till", "--node", ",".join(WORKERS),
                                   "--healthy-for", "0s", text=value)
        self.assertEqual(code, status, said)
        return said

    def secret(self):
        self.set_password("first password")
        settings = script('[ "$PASSWORD" != "wrong password" ] && exec python3 web.py', WEB + "relay = 18081",
                          "stateful = false\n" + SECRET)
        self.deploy("till", program_files() | {"service.toml": settings})
        with self.losing_nothing(18081) as requests:
            self.set_password("second password")
            changed = self.events("till")
            self.assertEqual(changed[2:],
                             [(event, "1", name) for name in WORKERS for event in ("started", "stopping", "stopped")])
            served = len(requests.responses)
            self.assertIn("exited with status 1", self.set_password("wrong password", 7))
        self.assertEqual({response["env"]["PASSWORD"] for response in requests.responses[served:]}, {"second password"})
        self.assertEqual(self.events("till"), changed)

    def fixed_port(self):
        fixed = WEB.replace('"auto"', "8080") + "relay = 18082"
        self.deploy("fixed", program_files(fixed))
        with self.losing_nothing(18082):
            self.assertNotIn("gap", self.deploy("fixed", program_files(fixed, version=2)))
            self.ctl.run("deploy", "rollback", "fixed")
        self.assertEqual(self.events("fixed")[2:], [event for old, new in ("12", "21") for name in WORKERS for event in (
            ("stopping", old, name), ("stopped", old, name), ("started", new, name))])

    def exclusive(self):
        for version in (1, 2):
            files = program_files('linger = "0s"', 'exclusive = true\ntimeouts.stop = "120s"',
                                  version=version, stop_seconds=STOP_SECONDS)
            self.deploy("solo", files, copies=1)
        self.assertEqual([event[:2] for event in self.events("solo")],
                         [("started", "1"), ("stopping", "1"), ("stopped", "1"), ("started", "2")])

    def drain(self):
        """The exclusive copy moves. Those of the shop have nowhere to go, so one only stops getting requests."""
        holder = self.events("solo")[-1][2]
        other, = set(WORKERS) - {holder}
        with self.losing_nothing(18080) as requests:
            self.assertIn("shop", self.ctl.run("drain", holder, "--wait", code=7))
            self.assertEqual({request(requests.url)["host"] for _ in range(10)}, {self.net[other].address})
        self.assertEqual(self.events("solo")[4:], [("stopping", "2", holder), ("stopped", "2", holder), ("started", "2", other)])

    def remove(self):
        self.ctl.run("deploy", "rm", "solo")
        until(lambda: "solo" not in self.ctl.run("deploy", "ls"), self.ctl.text, STOP_SECONDS + 30)
        self.assertEqual([event[0] for event in self.events("solo")[7:]], ["stopping", "stopped"])


if __name__ == "__main__":
    unittest.main()
