"""The Python client against a coordinator and two workers in local mode."""

import asyncio
import concurrent.futures
import contextlib
import os
import pathlib
import random
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

import p2p_client as p2p
from random_trees import describe, make_tree
from testbed.local import tokens
from testbed.local.node import Folders, Node, in_background, main
from testbed.wire import LOOP, until

CLIENT = pathlib.Path(__file__).resolve().parents[2] / "sdk/client"

SERVICE = '''
import asyncio
from collections.abc import AsyncIterator
from service_framework import BaseService, Errc, RpcError, service_method

class Run(BaseService):
    @service_method(description="Adds a line to a file", public=True)
    async def mark(self, path: str, error: str = "", seconds: float = 0) -> str:
        with open(path, "a") as file:
            file.write("x")
        try:
            await asyncio.sleep(seconds)
        except asyncio.CancelledError:
            open(path + ".cancelled", "w").close()
            raise
        if error:
            raise RpcError(Errc[error], "as requested", {"hint": "do not", "shelf": 7})
        return self.node_id

    @service_method(description="Counts", public=True, stream=True)
    async def count(self, to: int, fail: bool = False) -> AsyncIterator[int]:
        for number in range(to):
            yield number
        if fail:
            raise RpcError(Errc.conflict, "no more")
'''
EXAMPLE = '''
from p2p_client import Cluster
with Cluster() as cluster:        # the CLI's current context, or P2P_COORD and P2P_API_TOKEN
    for result in cluster.run("uptime", role="worker"):
        print(result.node, result.exit_code, result.stdout)
'''
BINARY = random.Random(1).randbytes(3_000_000)


class Cutter:
    """Passes connections on to a node. For each of `cuts`, it once closes a connection whose request contains the first
    item, when more than the second item's number of bytes of the response have arrived."""

    def __init__(self, case, port, *cuts):
        self.listener, self.port, self.cuts = socket.create_server((LOOP, 0)), port, list(cuts)
        self.own_port = self.listener.getsockname()[1]
        case.addCleanup(self.listener.close)
        case.addCleanup(self.listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.relay, args=(self.listener.accept()[0],), daemon=True).start()

    def relay(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection((LOOP, self.port)) as node:
            left = None
            while data := (source := select.select([client, node], [], [])[0][0]).recv(65536):
                if source is client and self.cuts and self.cuts[0][0] in data:
                    left = self.cuts.pop(0)[1]
                if source is node and left is not None and (left := left - len(data)) < 0:
                    return client.sendall(data[:left])
                (node if source is client else client).sendall(data)


def setUpModule():
    global ctl, web1, web2
    folders = Folders()
    unittest.addModuleCleanup(folders.close)
    folders.put("shop", {"main.py": SERVICE})

    def start(role, name, *args):
        node = Node(role, folders=folders, args=["--node-id", name, *args], env={"JWT_SECRET_KEY": tokens.SECRET})
        unittest.addModuleCleanup(node.close)
        return node

    ctl = start("coordinator", "ctl")
    web1, web2, off = (start("worker", name, "--coord", f"{LOOP}:{ctl.port}", "--tag", f"name={name}")
                       for name in ("web-1", "web-2", "db-1"))
    until(lambda: len(ctl.get("/methods/shop/mark").json.get("nodes", ())) == 4, "all nodes offer the service", 60)
    off.stop()
    until(lambda: ctl.get("/cluster/nodes/db-1").json["status"] == "left", "db-1 has left")


class Case(unittest.TestCase):
    def setUp(self):
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.mark = self.place / "mark"
        self.environ = {"HOME": str(self.place), "P2P_COORD": f"{LOOP}:{ctl.port}"}
        self.cluster = self.connect()

    def connect(self, **options):
        return self.enterContext(p2p.Cluster(environ=self.environ, **options))

    def through_cutter(self, *cuts):
        self.cutter = Cutter(self, ctl.port, *cuts)
        return self.connect(coord=f"{LOOP}:{self.cutter.own_port}", token=ctl.token())

    def secret(self, name, text):
        path = self.place / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o600)
        return path

    def wait_gone(self):
        until(lambda: not os.path.exists(f"/proc/{self.mark.read_text().strip()}"), "the command is killed")

    def is_marked(self):
        return self.mark.exists() and self.mark.read_text()


class Calls(Case):
    def test_the_proxy_calls_one_node_or_all(self):
        system = self.cluster.proxy.system
        self.assertIn("hostname", system.get_system_info())
        self.assertEqual([system.ping()["node_id"], system["web-2"].timeout(5).ping()["node_id"]], ["ctl", "web-2"])
        self.assertIn(system.worker.ping()["node_id"], ("web-1", "web-2"))
        self.assertEqual([each.result["node_id"] for each in system.all("tag:name=web-1").ping()], ["web-1"])

    def test_the_proxy_calls_only_machines_that_match_all_selectors(self):
        system = self.cluster.proxy.system
        for both in (system.all("web-*", node=["ctl", "web-1"]), system.all("web-*", tag="name=web-1"),
                     system.all("tag:name", tag="name=web-1"), system.all("web-1").all("web-*")):
            self.assertEqual([each.node for each in both.ping()], ["web-1"])
        with self.assertRaises(p2p.NodeNotFound):
            system.all("role:worker", role="coordinator").ping()

    def test_a_broadcast_has_a_result_for_a_machine_that_is_off(self):
        results = self.cluster.broadcast("system.ping")
        self.assertEqual({each.node: each.ok for each in results}, {"ctl": True, "web-1": True, "web-2": True, "db-1": False})
        self.assertIsInstance(next(each.error for each in results if not each.ok), p2p.Unreachable)
        self.assertRaisesRegex(p2p.PartialFailure, "1 of 4 .* db-1", results.check)

    def test_errors_have_types_hints_and_details(self):
        self.assertRaisesRegex(p2p.MethodNotFound, "did you mean system/ping", self.cluster.proxy.system.png)
        self.assertRaises(p2p.InvalidParams, self.cluster.proxy.system.ping, a=1)
        self.assertRaises(p2p.Forbidden, self.connect(token=ctl.token("viewer")).run, "true")
        with self.assertRaises(p2p.Conflict) as caught:
            self.cluster.proxy.shop.mark(path=str(self.mark), error="conflict")
        error = caught.exception
        self.assertEqual((error.code, error.message, error.hint, error.detail["shelf"]),
                         ("conflict", "as requested", "do not", 7))

    def test_a_method_that_fails_like_a_refusal_is_not_called_again(self):
        for code in ("unauthenticated", "rate_limited", "unavailable", "overloaded", "draining", "node_unreachable"):
            for target in ("ctl", "web-1"):
                path = self.place / (code + target)
                self.assertRaises(p2p.P2PError, self.cluster.call, "shop.mark", {"path": str(path), "error": code}, target=target)
                self.assertEqual(path.read_text(), "x", (code, target))

    def test_a_call_whose_response_is_lost_is_repeated_only_if_it_is_idempotent(self):
        cluster = self.through_cutter((b"/rpc/", 0), (b"/rpc/", 20), (b"/cluster/nodes", 300))
        self.assertRaises(p2p.OutcomeUnknown, cluster.proxy.shop.mark, path=str(self.mark))
        self.assertEqual(self.mark.read_text(), "x")
        self.assertEqual(cluster.proxy.shop.idempotent().mark(path=str(self.mark)), "ctl")
        self.assertEqual((self.mark.read_text(), len(cluster.nodes()), self.cutter.cuts), ("xxx", 4, []))

    def test_a_call_that_times_out_has_an_unknown_outcome(self):
        with self.assertRaises(p2p.OutcomeUnknown) as caught:
            self.cluster.proxy.shop.timeout(0.3).mark(path=str(self.mark), seconds=20)
        self.assertEqual((caught.exception.code, self.mark.read_text()), ("timeout", "x"))

    def test_a_stream_ends_only_with_its_last_row(self):
        self.assertEqual(list(self.cluster.stream("shop.count", {"to": 500}, target="web-1")), list(range(500)))
        items = []
        self.assertRaises(p2p.Conflict, items.extend, self.cluster.stream("shop.count", {"to": 2, "fail": True}))
        self.assertEqual(items, [0, 1])
        self.assertRaises(p2p.OutcomeUnknown, list, self.through_cutter((b"/rpc/", 900)).stream("shop.count", {"to": 500}))

    def test_lists_have_all_pages(self):
        self.cluster.request("POST", "/cluster/facts/refresh", {})
        with mock.patch("p2p_client.selection._PAGE_ROWS", 1):
            self.assertEqual({node.id: node.is_live for node in self.cluster.nodes(role="worker")},
                             {"web-1": True, "web-2": True, "db-1": False})
            facts = self.cluster.facts(["memory.total"], node="web-*")
        self.assertEqual([(each.node, list(each.facts)) for each in facts],
                         [(name, ["memory.total"]) for name in ("web-1", "web-2")])

    def test_threads_and_a_child_process_share_a_client(self):
        ping = lambda node: self.cluster.call("system.ping", target=node)["node_id"]
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            self.assertEqual(list(pool.map(ping, ["web-1", "ctl"] * 30)), ["web-1", "ctl"] * 30)
        if (child := os.fork()) == 0:
            try:
                os._exit(any(ping("web-2") != "web-2" for _ in range(30)))
            finally:
                os._exit(2)
        self.assertEqual({ping("web-1") for _ in range(30)}, {"web-1"})
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_such_a_method_is_not_called_again_if_the_token_has_expired_meanwhile(self):
        with mock.patch("p2p_client.endpoint.Endpoint.refuses", return_value=True):
            self.assertRaises(p2p.P2PError, self.cluster.proxy.shop.mark, path=str(self.mark), error="unauthenticated")
        self.assertEqual(self.mark.read_text(), "x")


class Access(Case):
    def expired(self):
        head, claims = map(tokens.decode, ctl.token().split(".")[:2])
        past = int(time.time()) - 600
        return tokens.hs256(head, claims | {"iat": past - 60, "nbf": past - 60, "exp": past}, tokens.SECRET.encode())

    def test_an_expired_token_is_an_error_unless_its_file_has_a_new_one(self):
        path = self.secret("token", self.expired())
        cluster = self.connect(token_file=path)
        self.assertRaisesRegex(p2p.Unauthenticated, "expired", cluster.proxy.shop.mark, path=str(self.mark))
        path.write_text(ctl.token())
        cluster.proxy.shop.mark(path=str(self.mark))
        self.assertEqual(self.mark.read_text(), "x")

    def test_a_token_is_renewed_before_it_expires(self):
        self.cluster.nodes()
        first = self.cluster._session._first._token
        self.cluster.nodes()
        self.assertIs(self.cluster._session._first._token, first)
        with mock.patch("time.time", return_value=time.time() + 86400):
            self.cluster.nodes()
        self.assertNotEqual(self.cluster._session._first._token.text, first.text)

    def test_a_protected_context_allows_only_reading(self):
        self.secret(".config/p2p_admin/contexts.toml", f'[contexts.prod]\ncoord = "{LOOP}:{ctl.port}"\nprotected = true\n')
        cluster = self.connect(context="prod")
        self.assertEqual(len(cluster.nodes()), 4)
        for action in (lambda: cluster.run(f"touch {self.mark}"), cluster.proxy.system.ping, cluster.proxy.system.all().ping,
                       lambda: cluster.cp(__file__, f":{self.mark}"), lambda: cluster.open_channel("ctl", "exec"),
                       lambda: next(cluster.stream("shop.count")), lambda: cluster.request("POST", "/admin/nodes/ctl/drain")):
            self.assertRaises(p2p.ProtectedContext, action)
        self.assertFalse(self.mark.exists())
        self.assertTrue(self.connect(context="prod", allow_protected=True).run("true", node="ctl").ok)

    def test_a_server_that_is_down_or_silent_fails_in_time(self):
        with socket.socket() as server:
            server.bind((LOOP, 0))
            cluster = self.connect(coord=f"{LOOP}:{server.getsockname()[1]}", timeout=0.4)
            self.assertRaisesRegex(p2p.Unreachable, "refused", cluster.run, "true")
            server.listen()
            self.assertRaises(p2p.Timeout, cluster.run, "true")


class Run(Case):
    def test_the_example_of_the_manual_runs(self):
        done = subprocess.run([sys.executable, "-B", "-W", "error", "-c", EXAMPLE], capture_output=True, text=True,
                              env=self.environ | {"PYTHONPATH": str(CLIENT)}, timeout=60, check=True)
        self.assertRegex(done.stdout, r"(?s)db-1 None \nweb-1 \d+ .*web-2 \d+ ")
        self.assertEqual(done.stderr, "")

    def test_bytes_go_in_and_come_out_exactly(self):
        results = self.cluster.run("cat; printf 'é\\r\\n' >&2; exit 3", stdin=BINARY, node="web-*")
        self.assertEqual([(each.node, each.exit_code, each.stdout_bytes == BINARY, each.stderr, each.outcome, each.notices)
                          for each in results], [(name, 3, True, "é\r\n", "failed", []) for name in ("web-1", "web-2")])
        for command, stdin in (("true", BINARY), ("cat", b"")):
            self.assertTrue(self.cluster.run(command, stdin=stdin, node="web-*", batch=1).ok)

    def test_words_scripts_variables_and_directories_arrive_unchanged(self):
        run = lambda *args, **options: self.cluster.run(*args, node="web-1", **options).check()[0].stdout
        self.assertEqual(run(["printf", "%s|", "a b", "$HOME", ""]), "a b|$HOME||")
        for script in ('echo "$1 $WORD $PWD"', b'echo "$1 $WORD $PWD"\nexit\n\xff'):
            self.assertEqual(run(script=script, args=["x y"], env={"WORD": "ü"}, cwd="/usr"), "x y ü /usr\n")

    def test_a_command_does_not_run_without_its_stored_variables(self):
        [result] = self.cluster.run("true", node="web-1", vars=["UNSET"])
        self.assertEqual(result.outcome, "not_run")
        self.assertIn("UNSET has no value", str(result.error))

    def test_every_machine_has_a_result(self):
        results = self.cluster.run("sleep 20", role="worker", batch=1, timeout=0.2)
        self.assertEqual([(each.node, each.outcome, each.status) for each in results],
                         [("db-1", "not_run", "unreachable"), ("web-1", "failed", "failed"), ("web-2", "not_run", "skipped")])
        self.assertIn("off", results[0].error)

    def test_a_wrong_selector_runs_nothing(self):
        for selectors, error in (({"node": []}, p2p.InvalidParams), ({"role": None}, p2p.InvalidParams),
                                 ({"nodes": "x"}, TypeError), ({"node": "web-1,wbe-2"}, p2p.NodeNotFound),
                                 ({"tag": {"name": "x"}}, p2p.NodeNotFound)):
            self.assertRaises(error, self.cluster.run, f"touch {self.mark}", **selectors)
        self.assertFalse(self.mark.exists())

    def test_paths_are_accepted_wherever_a_word_is(self):
        usr = pathlib.Path("/usr")
        run = lambda *args, **options: self.cluster.run(*args, node="web-1", **options).check()[0].stdout
        self.assertEqual(run(["echo", usr]) + run(pathlib.Path("/bin/pwd"), cwd=usr), "/usr\n/usr\n")
        self.assertEqual(run(script='echo "$1 $WORD"', args=[usr], env={"WORD": usr}), "/usr /usr\n")
        self.assertRaisesRegex(p2p.InvalidParams, "not int", run, ["sleep", 1])

    def test_commas_separate_the_names_of_nodes(self):
        for selectors in ({"node": "web-1,web-2"}, {"node": "web-[1,2]"}, {"node": "web-*, !db-1"}):
            for results in (self.cluster.run("true", **selectors), self.cluster.broadcast("system.ping", **selectors)):
                self.assertEqual(sorted(each.node for each in results.check()), ["web-1", "web-2"])

    def test_a_limit_of_zero_or_a_time_with_a_unit_runs_nothing(self):
        for options in ({"batch": 0}, {"batch": "0%"}, {"batch": -1}, {"timeout": "1s"}, {"batch": 1, "batch_wait": "1s"}):
            self.assertRaises(p2p.InvalidParams, self.cluster.run, f"touch {self.mark}", **options)
        for options in ({"batch": 0}, {"first": 0}, {"quorum": 0}, {"total_timeout": "1s"}):
            self.assertRaises(p2p.InvalidParams, self.cluster.broadcast, "shop.mark", {"path": str(self.mark)}, **options)
        self.assertFalse(self.mark.exists())
        self.assertRaisesRegex(p2p.InvalidParams, "seconds", self.cluster.request, "GET", "/livez", timeout="1s")
        self.assertRaisesRegex(p2p.ConfigError, "seconds", self.connect, timeout="5s")

    def test_a_fact_that_no_machine_has_causes_a_warning(self):
        self.cluster.request("POST", "/cluster/facts/refresh", {})
        with self.assertWarns(p2p.ClusterWarning):
            warning, = self.cluster.facts(["os.id", "os.idd", "memory.*", "!packages.*"], role="worker").warnings
        self.assertIn("'os.idd'", warning)

    def test_what_is_left_out_causes_a_warning(self):
        self.cluster.request("POST", "/cluster/facts/refresh", {})
        with self.assertWarnsRegex(p2p.ClusterWarning, "leaves out web-1, web-2 .local.rack"):
            self.assertRaises(p2p.NodeNotFound, self.cluster.run, "true", node="web-*", where="local.rack=7")
        with self.assertWarns(p2p.ClusterWarning) as caught:
            results = self.cluster.run("seq 100", node="web-[2-3]", where="memory.total>1M", max_output=4)
        self.assertEqual(caught.filename, __file__)
        self.assertRegex("\n".join(results.warnings), "no node matches web-3\n.*web-2 is incomplete")
        self.assertEqual([(each.stdout, each.exit_code, each.ok) for each in results], [("1\n2\n", 0, False)])

    def test_an_unclear_selection_does_nothing(self) -> None:
        (source := self.place / "source").touch()
        for node in (None, [], "", "!wbe-1"):
            self.assertRaises(p2p.InvalidParams, self.cluster.run, f"touch {self.mark}", node=node)
            self.assertRaises(p2p.InvalidParams, self.cluster.cp, source, f":{self.mark}", node=node)
            self.assertRaises(p2p.InvalidParams, self.cluster.set_vars, {"A": "b"}, node=node)
        for selector in (None, "", "role:", "!wbe-1"):
            self.assertRaises(p2p.InvalidParams, self.cluster.proxy.system.all(selector).ping)
        self.assertRaises(p2p.InvalidParams, self.cluster.call, "system.ping", target="")
        self.assertRaises(p2p.InvalidParams, self.cluster.retry, "any", nodes=None)
        self.assertEqual((self.mark.exists(), self.cluster.vars()), (False, []))

    def test_a_broadcast_is_ok_when_it_has_what_it_asked_for(self) -> None:
        self.assertFalse(self.cluster.broadcast("system.ping").ok)
        self.cluster.broadcast("system.ping", first=1, batch=1).check()

    def test_a_cut_connection_loses_no_output_and_starts_nothing_twice(self):
        (self.place / "data").write_bytes(BINARY)
        cluster = self.through_cutter((b"follow=1", 0), (b"follow=1", 700_000), (b"follow=1", 1_000_001), (b"POST /jobs", 0))
        result, = cluster.run(f"printf x >> {self.mark}; cat {self.place}/data", node="web-1")
        self.assertEqual((result.ok, result.stdout_bytes == BINARY, self.mark.read_text()), (True, True, "x"))
        self.assertRaisesRegex(p2p.OutcomeUnknown, "may have started", cluster.run, f"printf y >> {self.mark}", node="web-1")
        self.assertTrue(cluster.attach(cluster.request("GET", "/jobs")["jobs"][0]["job_id"]).ok)
        self.assertEqual(self.mark.read_text(), "xy")

    def test_a_token_that_is_refused_after_the_start_leaves_the_outcome_unknown(self):
        cluster = self.through_cutter((b"follow=1", 0))
        command = f"printf x >> {self.mark}"
        real = p2p.session.exchange

        def expiring(wire, request, token, deadline):
            return real(wire, request, token if self.cutter.cuts else "expired", deadline)

        with mock.patch("p2p_client.session.exchange", expiring), self.assertRaises(p2p.OutcomeUnknown) as caught:
            cluster.run(command, node="web-1")
        self.assertEqual(caught.exception.code, "unauthenticated")
        self.assertTrue(self.cluster.attach(caught.exception.detail["job_id"]).ok)
        self.assertEqual(self.mark.read_text(), "x")

    def test_an_error_of_on_output_is_raised_as_it_is_and_cancels_the_job(self):
        for error in (KeyError("mine"), p2p.Unreachable("of a call that the function makes")):
            with self.assertRaises(type(error)) as caught:
                self.cluster.run(f"echo $$ > {self.mark}; echo one; exec sleep 20", node="web-1",
                                 on_output=mock.Mock(side_effect=error))
            self.assertIs(caught.exception, error)
            self.wait_gone()

    def test_an_on_output_that_would_never_be_awaited_is_refused(self):
        async def show(*_):
            pass

        self.assertRaisesRegex(p2p.InvalidParams, "on_output", self.cluster.run, f"touch {self.mark}", on_output=show)
        self.assertFalse(self.mark.exists())

    def test_ctrl_c_cancels_the_job(self):
        program = f"import p2p_client; p2p_client.Cluster().run('echo $$ > {self.mark}; exec sleep 60', node='web-1')"
        with subprocess.Popen([sys.executable, "-B", "-c", program], env=self.environ | {"PYTHONPATH": str(CLIENT)},
                              stderr=subprocess.PIPE, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
            until(self.is_marked, "the command runs")
            process.send_signal(signal.SIGINT)
            self.assertIn(b"KeyboardInterrupt", process.communicate(timeout=30)[1])
        self.wait_gone()


def tree(root):
    return {path.relative_to(root): os.readlink(path) if path.is_symlink() else path.is_dir() or path.read_bytes()
            for path in root.rglob("*")}


class Copy(Case):
    def test_a_tree_goes_there_and_back_and_then_changes_nothing(self):
        source = self.place / "tree"
        (source / "папка/empty").mkdir(parents=True)
        for name, content in (("папка/100%41.bin", BINARY), (os.fsdecode(b"caf\xe9\n"), b"x"), ("nothing", b"")):
            (source / name).write_bytes(content)
        (source / "link").symlink_to("/nowhere")
        for changed in (True, False):
            there, = self.cluster.cp(source, f"web-1:{self.place}/there").check()
            back = self.cluster.cp(f":{self.place}/there/tree/", self.place / "back", node="web-*").check()
            self.assertEqual([each.changed for each in (there, *back)], [changed] * 3, back)
        for copy in ("there/tree", "back/web-1", "back/web-2"):
            self.assertTrue(tree(self.place / copy) == tree(source), copy)

    def test_a_download_treats_links_acls_and_holes_as_a_node_does(self):
        self.addCleanup(os.umask, os.umask(0o022))
        for seed in range(2):
            place, options = self.place / str(seed), {"backup": True, "in_place": seed == 1}
            source = make_tree(place / "source", f"source {seed}")
            up, down = (make_tree(place / name, f"target {seed}") for name in ("up", "down"))
            for paths in (source, f"web-1:{up}"), (f"web-1:{source}", down):
                with self.assertWarnsRegex(UserWarning, "in place of a link"):
                    self.cluster.cp(*paths, **options).check()
            self.assertEqual(describe(place / "down"), describe(place / "up"))

    def test_a_download_does_not_write_different_contents_into_two_hard_links(self):
        (target := self.place / "target").mkdir()
        (target / "a").touch()
        os.link(target / "a", target / "b")
        for texts in ("one", "two"), ("old", "two"), ("one", "old"), ("one", "one"):
            (target / "a").write_text("old")
            sources = [f"web-1:{self.secret(name, text)}" for name, text in zip("ab", texts)]
            result, = self.cluster.cp(sources, target, in_place=True)
            self.assertEqual((result.ok, (target / "b").read_text()), (texts[0] == texts[1], texts[0]))
            self.assertEqual(f"same file as {target}/a" in str(result.entries[-1]), not result.ok)

    def test_validation_guards_the_file_behind_a_link_and_stops_later_batches(self):
        source, real, link = self.secret("source", "new"), self.place / "real", self.place / "link"
        link.symlink_to(real)
        for paths in (source, f"web-1:{link}"), (f"web-1:{source}", link):
            real.write_text("old")
            for word in "old", "new":
                results = self.cluster.cp(*paths, follow_links=True, validate=f"grep {word} %s")
                self.assertEqual((results.ok, real.read_text()), (word == "new", word))
        self.cluster.cp(source, f":{self.place}/copy", node="web-*", batch=1, validate=f"cat %s >>{self.mark}; false")
        self.assertEqual(self.mark.read_text(), "new")

    def test_more_files_than_may_be_offered_at_once(self):
        for folder in ("many", "there"):
            (self.place / folder).mkdir()
            for number in range(1100):
                (self.place / folder / str(number)).write_text(str(number))
        (self.place / "many/1099").write_text("next")
        result, = self.cluster.cp(f"{self.place}/many/", f"web-1:{self.place}/there").check()
        self.assertEqual([entry.path for entry in result.entries if entry.outcome == "changed"], [f"{self.place}/there/1099"])
        result, = self.cluster.cp(f"web-1:{self.place}/there/*", self.place / "many").check()
        self.assertEqual((len(result.entries), result.changed), (1100, False))

    def test_one_file_with_a_mode_a_dry_run_and_a_diff(self):
        source, target = self.secret("a:b", "one\n"), self.place / "target"
        self.cluster.cp(source, f"web-1:{target}", mode=0o640).check()
        source.write_text("two\n")
        result, = self.cluster.cp(source, f":{target}", node="web-1", dry_run=True, diff=True)
        self.assertIn("-one\n+two\n", result.entries[0].diff)
        self.cluster.cp(f"web-1:{target}", source).check()
        self.assertEqual([(path.read_text(), path.stat().st_mode & 0o777) for path in (target, source)],
                         [("one\n", 0o640), ("one\n", 0o600)])

    def test_a_mode_that_looks_decimal_copies_nothing(self):
        source = self.secret("source", "one\n")
        for mode in (644, 755, 400, -1):
            self.assertRaisesRegex(p2p.InvalidParams, "octal", self.cluster.cp, source, f"web-1:{self.mark}", mode=mode)
        self.assertFalse(self.mark.exists())
        self.cluster.cp(source, f"web-1:{self.mark}", mode="644").check()
        self.assertEqual(self.mark.stat().st_mode & 0o7777, 0o644)

    def test_failures_are_results_of_their_machine(self):
        results = self.cluster.cp(":/no/such/file", f"{self.place}/out/", node=["db-1", "web-1"])
        self.assertIsInstance(results[0].error, p2p.Unreachable)
        self.assertEqual([(each.node, each.ok) for each in results], [("db-1", False), ("web-1", False)])
        self.assertIn("No such file", results[1].entries[0].text)
        os.mkfifo(self.place / "pipe")
        self.assertFalse(self.cluster.cp([self.place / "pipe", __file__], f"web-1:{self.place}/out").ok)
        self.assertFalse(self.cluster.cp(__file__, "web-1:/no/such/folder/").ok)
        self.assertRaises(p2p.InvalidParams, self.cluster.cp, self.place / "none", "web-1:/tmp/")
        self.assertRaises(p2p.InvalidParams, self.cluster.cp, ":/etc/passwd", self.mark, node="web-*")

    def test_an_interrupted_upload_resumes(self):
        (self.place / "data").write_bytes(BINARY)
        queue, sent = p2p.Channel.queue_data, []

        def two_pieces(channel, data):
            if len(sent) == 2:
                sent.append(0)
                until(lambda: sum(part.stat().st_size for part in self.place.glob(".p2p-part-*")) == sum(sent), "they are stored")
                raise KeyboardInterrupt
            sent.append(len(data))
            queue(channel, data)

        with mock.patch.object(p2p.Channel, "queue_data", two_pieces):
            self.assertRaises(KeyboardInterrupt, self.cluster.cp, self.place / "data", f"web-1:{self.mark}")
            until(lambda: not self.cluster.request("GET", "/channels")["channels"], "the channel has closed")
            self.assertFalse(self.mark.exists())
            self.cluster.cp(self.place / "data", f"web-1:{self.mark}").check()
        self.assertEqual((self.mark.read_bytes() == BINARY, sum(sent)), (True, len(BINARY)))

    def test_a_cut_download_leaves_the_old_file_and_resumes(self):
        (self.place / "data").write_bytes(BINARY)
        self.mark.write_text("old")
        result, = self.through_cutter((b"/channels/", 2_000_000)).cp(f"web-1:{self.place}/data", self.mark)
        self.assertIsInstance(result.error, p2p.ConnectionLost)
        self.assertEqual((self.mark.read_text(), len(list(self.place.glob(".p2p-part-*")))), ("old", 1))
        self.cluster.cp(f"web-1:{self.place}/data", self.mark).check()
        self.assertTrue(self.mark.read_bytes() == (self.place / "data").read_bytes())
        self.assertEqual(sorted(os.listdir(self.place)), ["data", "mark"])


class Channels(Case):
    def test_a_channel_writes_while_it_reads(self):
        with socket.create_server((LOOP, 0)) as server:
            def echo():
                with server.accept()[0] as connection:
                    while data := connection.recv(65536):
                        connection.sendall(data)

            in_background(self, echo)
            with self.cluster.open_channel("web-1", "forward", {"port": server.getsockname()[1]}) as channel:
                self.assertEqual(channel.receive(10).type, "message")
                self.assertIsNone(channel.receive_nowait())
                self.assertRaises(p2p.Timeout, channel.receive, 0.01)
                channel.send_data(b"x")
                select.select([channel], [], [], 10)
                self.assertEqual(channel.receive(10).data, b"x")
                channel.queue_data(BINARY * 8)
                channel.queue_end()
                self.assertTrue(b"".join(each.data for each in iter(lambda: channel.receive(10), p2p.Frame("end"))) == BINARY * 8)
                self.assertRaises(p2p.ConnectionLost, channel.receive, 10)


class Async(Case, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.cluster = await self.enterAsyncContext(p2p.AsyncCluster(environ=self.environ))

    async def cancel_when_marked(self, call):
        task = asyncio.create_task(call)
        await asyncio.to_thread(until, self.is_marked, "it has begun")
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task

    async def test_calls_jobs_and_copies_run_side_by_side(self):
        # The job ends only after the copy, which begins later.
        (self.place / "data").write_bytes(BINARY)
        waiting, copied, *pings = await asyncio.gather(
            self.cluster.run(f"until test -e {self.mark}; do sleep 0.02; done; cmp - {self.mark}", stdin=BINARY, node="web-*",
                             timeout=30),
            self.cluster.cp(self.place / "data", f"web-1:{self.mark}"), *(self.cluster.proxy.system.ping() for _ in range(40)))
        self.assertTrue(waiting.ok and copied.ok and all(each["pong"] for each in pings))
        self.assertTrue((await self.cluster.cp(f":{self.mark}", f"{self.place}/back/", node="web-*")).ok)
        self.assertEqual([item async for item in self.cluster.stream("shop.count", {"to": 3})], [0, 1, 2])

    def test_a_plain_with_says_what_to_write(self):
        with self.assertRaisesRegex(TypeError, "async with"), self.cluster:
            pass

    async def test_cancelling_a_task_cancels_its_call(self):
        await self.cancel_when_marked(self.cluster.proxy.shop.mark(path=str(self.mark), seconds=20))
        until((self.place / "mark.cancelled").exists, "the method is cancelled")

    async def test_cancelling_a_task_cancels_its_job(self):
        await self.cancel_when_marked(self.cluster.run(f"echo $$ > {self.mark}; exec sleep 60", node="web-1"))
        self.wait_gone()

    async def test_cancelling_a_download_leaves_no_part(self):
        with open(self.place / "data", "wb") as file:
            file.truncate(4 << 30)
        self.is_marked = lambda: list(self.place.glob(".p2p-part-*"))
        await self.cancel_when_marked(self.cluster.cp(f"web-1:{self.place}/data", self.mark))
        self.assertEqual(os.listdir(self.place), ["data"])


if __name__ == "__main__":
    main()
