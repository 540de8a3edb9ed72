"""An Idempotency-Key holds for the whole cluster: through any node, and across restarts and changes of the writer."""

from __future__ import annotations

import base64
import concurrent.futures
import contextlib
import hashlib
import http.client
import json
import signal
import unittest
from collections.abc import Iterator
from typing import Any

from other_day import OTHER_DAY
from store_faults import as_node
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import Machine, NetworkCase, cluster
from testbed.network.quorum import IS_LONG, QuorumCase
from testbed.network.store_kit import call_directly, forbid_conversion, is_converted, saved
from testbed.wire import UnixConnection, exchange, until

SOURCE = '''import asyncio
from service_framework import BaseService, Errc, RpcError, service_method

class Run(BaseService):
    runs = {}
    is_open = True

    @service_method(public=True)
    async def pay(self, order: str, size: int = 0, waits: bool = False) -> str:
        if not self.is_open:
            raise RpcError(Errc.overloaded, "closed")
        self.runs[order] = self.runs.get(order, 0) + 1
        while waits and not self.runs.get("go " + order):
            await asyncio.sleep(0.05)
        return "receipt of " + order + "x" * size

    @service_method(public=True, stream=True)
    async def items(self, order: str):
        yield await self.pay(order)

    @service_method(public=True)
    async def count(self, order: str) -> int:
        return self.runs.get(order, 0)

    @service_method(public=True)
    async def open(self, is_open: bool) -> None:
        self.is_open = is_open
'''
POOL = concurrent.futures.ThreadPoolExecutor(16)


@contextlib.contextmanager
def connection_to(machine: Machine) -> Iterator[http.client.HTTPConnection]:
    with contextlib.closing(UnixConnection(str(machine.state / "nodes/8001/run/api.sock"), 60)) as connection:
        yield connection


def short_hash(text: str, length: int) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(text.encode()).digest()).decode()[:length]


class Till:
    """The service, with one copy on a worker that keeps running."""

    def __init__(self, coordinator: Machine, home: Machine, *callers: Machine) -> None:
        self.home = home
        (coordinator.home / "till").mkdir()
        (coordinator.home / "till/main.py").write_text(SOURCE)
        coordinator.run("deploy", coordinator.home / "till", "--yes", "--healthy-for", "0s", "--node", home.name)
        self.token = self.token_of(coordinator, "ann")
        self.wait_until_known(coordinator, *callers)

    @staticmethod
    def token_of(machine: Machine, subject: str, role: str = "admin") -> str:
        with connection_to(machine) as node:
            return str(exchange(node, "POST", "/auth/token", {"node_id": subject, "role": role}).json["access_token"])

    def wait_until_known(self, *machines: Machine) -> None:
        for machine in machines:
            until(lambda m=machine: self.post(m, "/rpc/till/count", {"params": {"order": ""}}).status == 200, machine.text, 60)

    def post(self, machine: Machine, path: str, body: Any, headers: dict[str, str] | None = None, token: str = "") -> Any:
        with connection_to(machine) as node:
            return exchange(node, "POST", path, body, token or self.token, headers)

    def pay(self, machine: Machine, order: str, token: str = "", **params: Any) -> Any:
        return self.post(machine, "/rpc/till/pay", {"params": {"order": order, **params}}, {"Idempotency-Key": order}, token)

    def pay_patiently(self, machine: Machine, order: str, **params: Any) -> Any:
        """Repeats the request for as long as the response asks for that."""
        return until(lambda: "retry-after" not in (response := self.pay(machine, order, **params)).headers and response,
                     machine.text, 90)

    def begin(self, machine: Machine, order: str) -> concurrent.futures.Future[Any]:
        """A payment that runs until `end`."""
        payment = POOL.submit(self.pay, machine, order, waits=True)
        until(lambda: self.runs(order), machine.text, 30)
        return payment

    def end(self, order: str) -> None:
        call_directly(self.home, "till/pay", {"params": {"order": "go " + order}})

    def runs(self, order: str) -> Any:
        return call_directly(self.home, "till/count", {"params": {"order": order}})


class KeyCase(unittest.TestCase):
    def assert_replayed(self, response: Any, first: Any) -> None:
        marks = response.status, response.headers.get("idempotency-replayed")
        self.assertEqual(marks, (first.status, "true"), response.body[:500])
        self.assertEqual(response.body, first.body)

    def assert_refused(self, response: Any, status: int, words: str) -> None:
        self.assertEqual(response.status, status, response.body[:500])
        self.assertIn(words, response.json["detail"])

    def assert_runs_once_at_a_time(self, till: Till, machines: list[Machine]) -> None:
        for order in (f"race-{number}" for number in range(5)):
            responses = list(POOL.map(lambda machine, order=order: till.pay(machine, order), machines * 2))
            self.assertEqual(till.runs(order), 1)
            [first] = [each for each in responses if each.status == 200 and "idempotency-replayed" not in each.headers]
            self.assertLessEqual({each.status for each in responses}, {200, 409})
            for machine in machines:
                self.assert_replayed(till.pay(machine, order), first)


class OneCoordinator(KeyCase, NetworkCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        net = cls.enterClassContext(cluster("hub", "web", "app"))
        cls.hub, cls.web, cls.app = net["hub"], net["web"], net["app"]
        forbid_conversion(cls.hub)
        cls.till = Till(cls.hub, cls.app, cls.web)

    def restart(self, machine: Machine) -> None:
        machine.start("coordinator" if machine is self.hub else "worker")
        for each in (self.hub, self.web, self.app):
            each.wait_nodes("hub", "web", "app")
        self.till.wait_until_known(self.hub, self.web)

    def error_for_worker(self, request: Any) -> Any:
        batch = as_node(self.web, self.hub, "ticket", {}).json | {"requests": [request]}
        return as_node(self.web, self.hub, "requests", batch).json["results"][0].get("code")

    def test_simultaneous_requests_through_all_nodes_run_once_and_raise_no_state_format(self) -> None:
        self.assert_runs_once_at_a_time(self.till, [self.hub, self.web, self.app])
        self.assertTrue(is_converted(self.hub, "system"))
        self.assertEqual(json.loads((self.hub.state / "cluster.json").read_text())["format"], 1)

    def test_a_key_belongs_to_one_request_of_one_user(self) -> None:
        till = self.till
        till.pay(self.web, "mine")
        self.assert_refused(till.pay(self.app, "mine", size=1), 409, "a different request")
        self.assert_refused(till.pay(self.app, "mine", till.token_of(self.hub, "ann", "operator")), 409, "a different request")
        self.assertEqual(till.runs("mine"), 1)
        self.assertNotIn("idempotency-replayed", till.pay(self.app, "mine", till.token_of(self.hub, "bob")).headers)
        self.assertEqual(till.runs("mine"), 2)

    def test_large_and_streamed_responses_never_run_twice(self) -> None:
        till = self.till
        large = [till.pay(self.web, f"large-{number}", size=1_040_000) for number in range(6)]
        self.assert_replayed(till.pay(self.app, "large-5", size=1_040_000), large[5])
        self.assert_refused(till.pay(self.app, "large-0", size=1_040_000), 409, "no memory left")
        self.assertEqual(till.pay(self.web, "huge", size=1_100_000).status, 200)
        self.assert_refused(till.pay(self.app, "huge", size=1_100_000), 409, "too large")
        stream = "/rpc/till/items", {"params": {"order": "stream"}}, {"Idempotency-Key": "s", "Accept": "application/x-ndjson"}
        self.assertIn(b"receipt", till.post(self.web, *stream).body)
        until(lambda: "was streamed" in till.post(self.app, *stream).json["detail"], self.web.text)
        self.assertEqual([till.runs(order) for order in ("large-0", "large-5", "huge", "stream")], [1] * 4)

    def test_a_request_that_has_not_run_frees_its_key(self) -> None:
        call_directly(self.app, "till/open", {"params": {"is_open": False}})
        refused = self.till.pay(self.web, "later")
        call_directly(self.app, "till/open", {"params": {"is_open": True}})
        self.assertEqual((refused.status, self.till.pay(self.hub, "later").status, self.till.runs("later")), (503, 200, 1))
        for machine in (self.web, self.web, self.hub):
            response = self.till.post(machine, "/rpc/unknown/pay", {}, {"Idempotency-Key": "unknown"})
            self.assertEqual((response.status, response.headers.get("idempotency-replayed")), (404, None))

    def test_a_secret_in_a_response_is_neither_on_the_disk_nor_given_to_a_worker_without_the_users_token(self) -> None:
        request = "/admin/users", {"name": "robot", "role": "viewer", "api_key": True}, {"Idempotency-Key": "robot"}
        first = self.till.post(self.hub, *request)
        self.assertIn(b"p2pk", first.body)
        self.assert_replayed(self.till.post(self.web, *request), first)
        key = short_hash("user\nann", 12) + short_hash("ann\nrobot", 22)
        record = saved(self.hub, "system")[key][1]
        self.assertNotIn(b"robot", base64.urlsafe_b64decode(record["response"] + "=="))
        order = {"order": "claim", "id": key, "attempt": "1", "request": record["request"], "rights": "r" * 22}
        for token, code in (("", "unauthenticated"), (self.till.token_of(self.web, "ann"), "unauthenticated"),
                            (self.till.token_of(self.hub, "bob"), "forbidden")):
            self.assertEqual(self.error_for_worker({"key_order": [json.dumps(order | {"token": token})]}), code)
        read = {"method": "store_get", "store": "system", "epoch": 0, "params": json.dumps({"key": key})}
        self.assertEqual(self.error_for_worker(read), "forbidden")

    def test_keys_outlast_the_called_node(self) -> None:
        till, own_token = self.till, self.till.token_of(self.web, "local")
        first, own = till.pay(self.web, "done"), till.pay(self.web, "own", own_token)
        till.begin(self.web, "cut")
        self.assert_refused(till.pay(self.hub, "cut", waits=True), 409, "still running")
        self.web.stop(signal.SIGKILL)
        self.assert_replayed(till.pay(self.hub, "done"), first)
        self.assertEqual(till.pay_patiently(self.hub, "cut", waits=True).json["reason"], "outcome_unknown")
        self.restart(self.web)
        self.assert_refused(till.pay(self.web, "cut", waits=True), 409, "outcome unknown")
        self.assert_replayed(till.pay(self.web, "done"), first)
        self.assert_replayed(till.pay(self.web, "own", own_token), own)
        self.assertEqual([till.runs(order) for order in ("done", "own", "cut")], [1, 1, 1])

    def test_keys_outlast_the_writer_and_nothing_runs_without_one(self) -> None:
        till = self.till
        first, running = till.pay(self.hub, "before"), till.begin(self.web, "during")
        self.hub.stop(signal.SIGKILL)
        till.end("during")
        refused = till.pay(self.web, "without")
        self.assertEqual((refused.status, refused.json["sent"], till.runs("without")), (503, False, 0))
        self.assertEqual(running.result().status, 200)
        self.assertEqual(till.post(self.web, "/rpc/till/pay", {"params": {"order": "no key"}}).status, 200)
        self.restart(self.hub)
        self.assert_replayed(till.pay(self.web, "before"), first)
        self.assert_replayed(till.pay_patiently(self.app, "during", waits=True), running.result())
        self.assertEqual(till.pay_patiently(self.web, "without").status, 200)
        self.assertEqual([till.runs(order) for order in ("before", "during", "without")], [1, 1, 1])

    def test_nothing_runs_while_the_writer_cannot_save(self) -> None:
        first = self.till.pay(self.web, "saved")
        limit = "prlimit", f"--pid={self.hub.node.pid}"
        self.hub.tool(*limit, "--fsize=1:")
        try:
            self.assert_refused(self.till.pay(self.web, "unsaved"), 503, "has not recorded its key")
            self.assert_replayed(self.till.pay(self.app, "saved"), first)
        finally:
            self.hub.tool(*limit, "--fsize=unlimited:")
        self.assertEqual(self.till.runs("unsaved"), 0)
        self.assertEqual((self.till.pay_patiently(self.web, "unsaved").status, self.till.runs("unsaved")), (200, 1))

    if IS_LONG:
        def test_one_user_has_ten_thousand_keys_and_leaves_room_for_others(self) -> None:
            token = self.till.token_of(self.hub, "greedy")

            def ping(machine: Machine, keys: range) -> set[int]:
                with connection_to(machine) as node:
                    return {exchange(node, "POST", "/rpc/system/ping", {}, token, {"Idempotency-Key": str(key)}).status
                            for key in keys}
            statuses = POOL.map(lambda first: ping((self.hub, self.web)[first % 2], range(first, 10_000, 16)), range(16))
            self.assertEqual(set().union(*statuses), {200})
            self.assert_refused(self.till.pay(self.app, "more", token), 503, "too many keys")
            self.assertEqual((ping(self.app, range(3)), self.till.pay(self.app, "more").status), ({200}, 200))


class Expiry(KeyCase, NetworkCase):
    def test_the_writer_removes_keys_after_ten_minutes(self) -> None:
        net = self.enterContext(cluster("hub"))
        hub = net["hub"]

        def ping() -> Any:
            with connection_to(hub) as node:
                return exchange(node, "POST", "/rpc/system/ping", {}, Till.token_of(hub, "ann"), {"Idempotency-Key": "k"})

        def restart_after(seconds: int) -> None:
            hub.stop()
            (hub.home / "ahead").write_text(f"{seconds}s")
            hub.env |= {"LD_PRELOAD": str(OTHER_DAY), "DAYS_AHEAD_FILE": str(hub.home / "ahead")}
            hub.start("coordinator")
        first = ping()
        restart_after(500)
        self.assert_replayed(ping(), first)
        restart_after(602)
        until(lambda: saved(hub, "system") == {}, hub.text)
        self.assertNotIn("idempotency-replayed", ping().headers)


class BehindAHub(KeyCase, HubCase):
    def test_a_worker_that_dials_out_shares_the_keys(self) -> None:
        net = self.enterContext(hub_cluster(hubs=(), edges=("edge",), workers=("web",)))
        edge = net.dial("edge")
        self.assert_runs_once_at_a_time(Till(net.ctl, net["web"], edge), [net.ctl, net["web"], edge])


class Coordinators(KeyCase, QuorumCase):
    def test_keys_hold_while_one_coordinator_becomes_three_loses_its_writer_shrinks_and_recovers(self) -> None:
        self.start_single("web")
        web = self.workers[0]
        till = Till(self.hub, web)
        payments = {"single": till.pay(self.hub, "single")}

        def assert_all_replayed(machine: Machine) -> None:
            for order, first in payments.items():
                self.assert_replayed(till.pay_patiently(machine, order), first)
                self.assertEqual(till.runs(order), 1)
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        till.wait_until_known(*self.hubs)
        assert_all_replayed(self.hub3)
        self.assert_runs_once_at_a_time(till, [*self.hubs, web])

        lost = self.writer()
        payments["three"] = till.pay(lost, "three")
        till.begin(lost, "cut")
        running = till.begin(web, "during")
        lost.stop(signal.SIGKILL)
        till.end("during")
        payments["election"] = till.pay_patiently(web, "election")
        writer = self.writer(self.others(lost)[0])
        standby, = set(self.hubs) - {lost, writer}
        assert_all_replayed(standby)
        self.assert_replayed(till.pay_patiently(writer, "during", waits=True), running.result())
        self.assertEqual(till.pay_patiently(web, "cut", waits=True).json["reason"], "outcome_unknown")
        self.assertEqual((till.runs("cut"), till.runs("during")), (1, 1))

        self.assertIn(writer.ran("coordinators", "rm", lost.name, "--yes").returncode, (0, 7))
        payments["two"] = till.pay_patiently(writer, "two")
        until(lambda: saved(standby, "system") == saved(writer, "system"), standby.text)
        writer.stop(signal.SIGKILL)
        self.assertEqual((till.pay(standby, "refused").status, till.runs("refused")), (503, 0))
        until(lambda: standby.ran("coordinators", "recover", "--yes", "--accept", "data").returncode in (0, 7), standby.text, 60)
        till.token = till.token_of(standby, "ann")
        assert_all_replayed(standby)


if __name__ == "__main__":
    unittest.main()
