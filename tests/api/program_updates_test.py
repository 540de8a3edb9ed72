"""Updates, restarts and stops of programs on one node. The cases mostly wait, so they run side by side."""

import concurrent.futures
import os
import signal
import socket
import time
import unittest
from pathlib import Path

from testbed.local.node import Node, main, replace
from testbed.local.programs import WEB_PROGRAM, program_files
from testbed.local.requester import Requester, request
from testbed.local.vars_kit import Vars
from testbed.wire import LOOP, free_ports, until

LINGER = 2
ENV = {"REDIS_URL": ""}


def files(port='"auto"', **options):
    return program_files(f'port = {port}\ncheck = "/health"\nlinger = "{LINGER}s"', **options)


def has_ended(pid):
    return not Path(f"/proc/{pid}").exists()


def start_time(pid):
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]) / os.sysconf("SC_CLK_TCK")


class Program(Requester):
    """A program in the node's folder. In a `with` block, it gets requests as from a proxy whose list is a little old."""

    def __init__(self, node, name, content):
        super().__init__("")
        self.node, self.name = node, name
        node.folders.put(name, content)
        self.first = self.wait()

    def listed(self):
        rows = self.node.get("/endpoints").json["endpoints"]
        return next((row["port"] for row in rows if row["service"] == self.name and row["listed"]), None)

    def ask(self, path="/", lag=0):
        port = self.listed()
        time.sleep(lag)
        return request(f"http://{LOOP}:{port}{path}") if port else {"status": 0, "text": "not listed"}

    def results(self):
        while not self._ended.is_set():
            yield self.ask(lag=0.1)

    def wait(self, fits=bool):
        return until(lambda: (about := self.ask(lag=0.05))["status"] == 200 and fits(about) and about,
                     lambda: self.node.service(self.name), 60)

    def wait_version(self, version):
        return self.wait(lambda about: about["version"] == str(version))

    def change(self, content, file="service.toml"):
        replace(self.node.folders.services / self.name / file, content[file])

    def wait_for(self, text, member="update"):
        return self.node.wait_service(self.name, lambda entry: text in str(entry.get(member)))

    def order(self, action):
        answer = self.node.post(f"/admin/services/{self.name}/{action}", timeout=90)
        assert answer.status == 200, answer

    def events(self):
        lines = Path(self.first["env"]["DATA_DIR"], "events").read_text().splitlines()
        return [(f"{event} {version}", float(when)) for event, version, _, when in map(str.split, lines)]


class ProgramUpdates(unittest.TestCase):
    def test_all_cases(self):
        self.node = Node(env=ENV)
        self.addCleanup(self.node.close)
        cases = [name for name in dir(self) if name.startswith("case_")]
        with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
            for name, running in [(name, pool.submit(getattr(self, name))) for name in cases]:
                with self.subTest(name):
                    running.result()

    def case_a_version_that_listens_and_then_exits_gets_no_request_without_a_check(self):
        content = program_files(f'port = "auto"\nlinger = "{LINGER}s"')
        broken = ("import os, socket, time\nserver = socket.create_server((os.environ['HOST'], int(os.environ['PORT'])))\n"
                  "server.accept()\ntime.sleep(0.5)\nos._exit(3)\n")
        with Program(self.node, "unchecked", content) as shop:
            shop.change({"web.py": broken}, "web.py")
            shop.wait_for("exited with status 3")
            self.assertEqual(shop.ask()["pid"], shop.first["pid"])
        self.assertEqual(shop.failures, [])

    def case_updates_of_a_slowly_starting_copy_lose_no_request_and_share_no_port(self):
        with Program(self.node, "slow", files(stop_seconds=5)) as shop:
            shop.change(files(version=2, start_seconds=2))
            second = shop.wait_version(2)
            self.assertNotIn("--version", Path(f"/proc/{shop.first['pid']}/cwd/service.toml").read_text())
            for version in (3, 4, 5):
                shop.change(files(version=version, start_seconds=1))
                time.sleep(0.4)
            last = shop.wait_version(5)
            shop.order("restart")
            self.assertEqual([has_ended(each["pid"]) for each in (shop.first, second, last)], [True] * 3)
        self.assertEqual(shop.failures, [])
        self.assertEqual(len(shop.seen("port")), len(shop.seen("pid")))
        self.assertTrue(all(20000 <= port <= 29999 for port in shop.seen("port")))
        events = dict(shop.events())
        self.assertGreaterEqual(events["stopping 1"] - events["started 2"], LINGER)
        self.assertIn("stopped 1", events)

    def case_a_version_that_answers_500_is_never_listed_not_even_after_a_crash(self):
        with Program(self.node, "bad", files()) as shop:
            shop.change(files(version=2, status=500, top='timeouts.start = "8s"'))
            self.assertIn("500", shop.wait_for("message")["update"]["reason"]["message"])
            self.assertNotIn(b"started 2", self.node.get("/local/services", "viewer").body)
        self.assertEqual((shop.failures, shop.seen("pid")), ([], [shop.first["pid"]]))
        killed_at = time.clock_gettime(time.CLOCK_BOOTTIME)
        os.kill(shop.first["pid"], signal.SIGKILL)
        again = shop.wait(lambda about: about["pid"] != shop.first["pid"])
        self.assertEqual((again["version"], again["port"]), ("1", shop.first["port"]))
        self.assertLess(start_time(again["pid"]) - killed_at, 2)   # without the time that Python takes to start

    def case_the_old_process_serves_again_if_its_update_exits_while_it_lingers(self):
        patient = 'port = "auto"\ncheck = "/health"\nlinger = "10s"'
        shop = Program(self.node, "returns", program_files(patient))
        shop.change(files(version=2))
        os.kill(shop.wait_version(2)["pid"], signal.SIGKILL)
        shop.wait_for("was killed")
        self.assertEqual(shop.wait()["pid"], shop.first["pid"])
        self.assertEqual([event for event, _ in shop.events()], ["started 1", "started 2"])
        shop.change(files(version=3))
        shop.wait_version(3)   # while the first one lingers, the other cases run

    def case_a_program_that_has_become_slow_gets_more_time_also_from_the_next_node(self):
        node = Node(env=ENV, port=free_ports(1)[0])
        self.addCleanup(node.close)
        script = "if [ -e $DATA_DIR/events ]; then mkdir $DATA_DIR/tried && sleep 600; sleep 4; fi; exec python3 web.py"
        settings = f'timeouts.start = "1s"\nhealth.warm_up = "3s"\n[program]\nrun = ["sh", "-c", "{script}"]\n'
        base = Program(node, "base", files() | {"service.toml": settings + 'port = "auto"\ncheck = "/"\nlinger = "0s"'})
        node.stop()
        node.start()
        node.wait_log("; its next start gets ")
        self.assertNotEqual(base.wait()["pid"], base.first["pid"])

    def case_a_fixed_port_stops_first_and_returns_to_the_old_files(self):
        port, = free_ports(1)
        base = Program(self.node, "fixed", files(port))
        base.change(files(port, version=2))
        second = base.wait_version(2)
        self.assertEqual([event for event, _ in base.events()], ["started 1", "stopping 1", "stopped 1", "started 2"])
        base.change({"web.py": "raise SystemExit('no such table')"}, "web.py")
        base.wait_for("exited with status 1")
        self.node.wait_log(r"its last output:\n  no such table")
        self.assertNotEqual(base.wait_version(2)["pid"], second["pid"])

    def case_a_missing_program_and_a_taken_port_are_refused_before_the_old_version_stops(self):
        port, = free_ports(1)
        with socket.create_server((LOOP, 0)) as stranger, Program(self.node, "refused", files(port)) as base:
            base.change({"service.toml": files(port)["service.toml"].replace("python3", "not-installed")})
            base.wait_for("not-installed")
            base.change(files(stranger.getsockname()[1]))
            base.wait_for("in use")
            base.change(files(port))
            base.node.wait_service("refused", lambda entry: "update" not in entry)
        self.assertEqual((base.failures, len(base.events())), ([], 1))

    def case_a_variable_changes_without_a_gap_and_a_bad_value_is_undone(self):
        variables = Vars(lambda *words: self.node.request(*words, token=self.node.token()), nodes=["*"])
        picky = {"web.py": "import os\nassert os.environ['KEY'] != 'wrong-value'\n" + WEB_PROGRAM}
        variables.set("first-value")
        with Program(self.node, "shop", files(top='vars.KEY = "PASSWORD"') | picky) as shop:
            variables.set("second-value")
            variables.set("wrong-value", "undone")
        self.assertEqual((shop.failures, len(shop.seen("pid")), shop.ask()["env"]["KEY"]), ([], 2, "second-value"))
        only = {"name": "OTHER", "for": ["base"]}
        variables.set("first-value", **only)
        base = Program(self.node, "base", files(*free_ports(1), top='vars.KEY = "OTHER"') | picky)
        variables.set("wrong-value", "undone", **only)
        self.assertEqual((base.wait()["env"]["KEY"], len(base.events())), ("first-value", 4))

    def case_a_copy_that_hangs_is_unhealthy_within_10_seconds_and_recovers(self):
        shop = Program(self.node, "hangs", files())
        shop.wait_for("'healthy'", "health")
        stopped_at = time.time()
        os.kill(shop.first["pid"], signal.SIGSTOP)
        shop.wait_for("'unhealthy'", "health")
        self.assertLess(time.time() - stopped_at, 10)
        os.kill(shop.first["pid"], signal.SIGCONT)
        shop.wait_for("'healthy'", "health")
        self.assertEqual(shop.wait()["pid"], shop.first["pid"])

    def case_an_exclusive_program_never_overlaps(self):
        shop = Program(self.node, "single", files(top="exclusive = true", stop_seconds=1))
        shop.change(files(top="exclusive = true", version=2))
        self.assertNotEqual(shop.wait_version(2)["port"], shop.first["port"])
        self.assertEqual([event for event, _ in shop.events()], ["started 1", "stopping 1", "stopped 1", "started 2"])

    def case_a_version_that_is_still_starting_gets_its_time_to_stop(self):
        shop = Program(self.node, "early", files())
        shop.change(files(version=2, status=503, stop_seconds=1))
        until(lambda: "started 2" in dict(shop.events()), shop.events)
        shop.order("disable")
        self.assertLessEqual({"stopped 1", "stopped 2"}, set(dict(shop.events())))

    def assert_lingers(self, shop, stop):
        port, began = shop.wait()["port"], time.time()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            stopping = pool.submit(stop)
            until(lambda: not shop.listed(), "unlisted")
            self.assertEqual(request(f"http://{LOOP}:{port}")["status"], 200)
            stopping.result()
        self.assertGreaterEqual(dict(shop.events())["stopping 1"] - began, LINGER)
        self.assertEqual(shop.events()[-1][0], "stopped 1")

    def case_every_planned_stop_unlists_lingers_and_allows_the_whole_timeout(self):
        node = Node(env=ENV, port=free_ports(1)[0])
        self.addCleanup(node.close)
        shop = Program(node, "shop", files(top='timeouts.stop = "3500ms"', stop_seconds=2))
        self.assert_lingers(shop, lambda: shop.order("disable"))
        shop.order("enable")
        self.assert_lingers(shop, node.stop)
        node.start()
        self.assertEqual(shop.wait()["port"], shop.first["port"])
        self.assert_lingers(shop, lambda: node.take_out("shop"))


if __name__ == "__main__":
    main()
