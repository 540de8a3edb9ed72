"""Methods with `cache_ttl` run once for equal calls, however they are made (docs/guide/cache.md). Memory only; with
several loops: cache_loops_test.py; with Redis: cache_redis_test.py."""

import concurrent.futures
import unittest

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.counted import COUNTED, PYTHON
from testbed.local.node import NodeCase, replace
from testbed.wire import expect_status, until

OFF = {"REDIS_URL": ""}


class Cached(NodeCase):
    services = {
        "counted": COUNTED,
        "apart": {"main.cpp": COUNTED, "service.toml": 'isolation = "process"\n'},
        "snake": {"main.py": PYTHON},
    }
    options = {"env": OFF}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in cls.services:
            cls.node.wait_call(f"{name}/get_service_info", seconds=200)

    def get(self, path, params=None, **more):
        """The result, and where it is from."""
        answer = self.node.rpc(path, params, **more)
        expect_status(answer.status == 200, answer)
        return answer.json["result"], answer.headers["x-p2p-path"]

    def test_a_repeated_call_returns_the_cached_result_and_says_so(self):
        first, how = self.get("counted/get", {"key": "says"})
        self.assertEqual(how, "local")
        answer = self.node.rpc("counted/get", {"pause": 0, "key": "says"}, query="?meta=1")
        self.assertEqual(answer.json["result"], first)
        self.assertEqual((answer.headers["x-p2p-path"], answer.headers["x-p2p-node"]), ("cache", self.node.id))
        self.assertRegex(answer.headers["age"], r"^\d+$")
        meta = answer.json["meta"]
        self.assertEqual((meta["path"], meta["cached"]), ("cache", True))
        self.assertGreaterEqual(meta["age_ms"], 0)
        self.assertEqual(self.get("counted/get", ["says"]), (first, "cache"))
        self.assertEqual(self.get("counted/get", {"key": "other"}), (first + 1, "local"))

    def test_every_route_and_every_kind_of_service_uses_the_cache(self):
        for service in self.services:
            with self.subTest(service):
                one, two, three = self.node.call(f"{service}/through", {"key": "ways"})
                self.assertEqual((one, three), (two, two + 1), "twice the same; then it was void")
                self.assertEqual(self.get(f"{service}/get", {"key": "ways"}), (three, "cache"))
                batch = [{"jsonrpc": "2.0", "id": 1, "method": f"{service}/get", "params": {"key": "ways"}}]
                self.assertEqual(self.node.post("/rpc", batch).json[0]["result"], three)
                local = self.node.post(f"/local/call/{service}/get", {"key": "ways"})
                self.assertEqual(local.json["result"], three)
                told = self.node.post("/admin/broadcast",
                                      {"method": f"{service}/get", "params": {"key": "ways"}, "include_self": True})
                self.assertEqual([row["result"] for row in told.json["results"]], [three])

    def test_bypassing_the_cache_runs_the_method(self):
        first, _ = self.get("counted/get", {"key": "fresh"})
        again = self.get("counted/get", {"key": "fresh"}, headers={"Cache-Control": "no-cache"})
        self.assertEqual(again, (first + 1, "local"))
        self.assertEqual(self.get("counted/get", {"key": "fresh"}), (first + 1, "cache"))

    def test_errors_are_not_cached(self):
        said = [self.node.rpc("counted/get", {"key": "broken"}).json["error"]["message"] for _ in range(2)]
        self.assertNotEqual(*said)

    def test_results_per_caller_are_not_shared(self):
        first, _ = self.get("counted/mine")
        self.assertEqual(self.get("counted/mine"), (first, "cache"))
        self.assertEqual(self.get("counted/mine", role="viewer")[1], "local", "less rights may see less")

    def test_a_result_expires(self):
        first, _ = self.get("counted/brief")
        until(lambda: self.get("counted/brief")[0] == first + 1, "another result within seconds", 20)

    def test_a_hundred_equal_calls_at_once_run_the_method_once(self):
        token = self.node.token()

        def one(_):
            body = {"method": "get", "id": 1, "params": {"key": "crowd", "pause": 500}}
            return self.node.request("POST", "/rpc/counted/get", body, token=token).json["result"]
        with concurrent.futures.ThreadPoolExecutor(100) as crowd:
            answers = list(crowd.map(one, range(100)))
        self.assertEqual(len(set(answers)), 1, answers)

    def test_operators_can_invalidate_results(self):
        for words, void in (
            ({"method": "counted/get", "params": {"key": "void"}}, True),
            ({"method": "counted/get", "params": {"key": "not this"}}, False),
            ({"method": "counted/get"}, True),
            ({"service": "counted"}, True),
            ({"tag": "stock"}, True),
            ({"tag": "sto"}, False),
        ):
            with self.subTest(words):
                first, _ = self.get("counted/get", {"key": "void"})
                answer = self.node.post("/admin/cache/invalidate", words, role="operator")
                self.assertEqual((answer.status, answer.json["success_count"]), (200, 1), answer)
                self.assertEqual("counted/get" in answer.json["results"][0]["result"]["methods"], words != {"tag": "sto"})
                self.assertEqual(self.get("counted/get", {"key": "void"})[1], "local" if void else "cache")
        wrong = self.node.post("/admin/cache/invalidate", {"tags": "stock"})
        self.assertEqual((wrong.status, wrong.code), (422, "invalid_params"), wrong)
        slip = self.node.post("/admin/cache/invalidate", {"method": "counted/get", "params": {"kye": "void"}})
        self.assertEqual((slip.status, slip.code), (422, "invalid_params"), slip)
        self.assertEqual(self.node.post("/admin/cache/invalidate", {"tag": "a"}, role="viewer").status, 403)

    def test_a_service_can_invalidate_results_from_every_host(self):
        for seller in self.services:
            first, _ = self.get("snake/get")
            self.node.call(f"{seller}/sell")
            until(lambda first=first: self.get("snake/get")[0] > first, f"{seller} has made it void", 10)

    def test_a_new_version_never_returns_results_of_an_old_one(self):
        self.node.folders.put("changing", {"main.py": PYTHON})
        self.node.wait_call("changing/get")
        self.node.call("changing/get")
        for text in ("one", "two"):
            replace(self.node.folders.services / "changing" / "main.py",
                    PYTHON.replace("return self.runs", f'return "{text}"').replace("-> int", "-> str"))
            self.node.wait_call("changing/get", wanted=text)
            self.assertEqual(self.node.call("changing/get"), text)
        before = self.node.service("changing")["generation"]
        self.assertEqual(self.get("changing/get")[1], "cache")
        self.assertEqual(self.node.post("/admin/services/changing/reload").status, 200)
        self.node.wait_service("changing", lambda entry: entry["generation"] > before and entry["status"] == "running")
        self.assertEqual(self.get("changing/get")[1], "local", "the same code, and a new object")

    def test_large_results_are_returned_but_not_cached(self):
        for size, how in ((10_000, "cache"), (2_000_000, "local")):
            self.get("counted/large", {"size": size})
            result, path = self.get("counted/large", {"size": size})
            self.assertEqual((len(result), path), (size, how))

    def test_status_and_metrics_show_hits_misses_and_size(self):
        self.get("counted/get", {"key": "figures"})
        self.get("counted/get", {"key": "figures"})
        cache = self.node.get("/cluster/status").json["cache"]
        self.assertGreater(cache["hits"], 0)
        self.assertGreater(cache["misses"], 0)
        self.assertIsNone(cache["redis"])
        self.assertGreaterEqual(self.node.metric("p2p_cache_requests_total", level="memory", result="hit"), cache["hits"])
        self.assertGreater(self.node.metric("p2p_cache_bytes"), 0)
        self.assertGreater(self.node.metric("p2p_rpc_requests_total", service="counted", method="get", path="cache"), 0)
        self.assertIn("[+]redis ok: turned off", self.node.request("GET", "/readyz?verbose").body.decode())


class Everywhere(ClusterCase):
    env = {**QUICK, **OFF}

    def setUp(self):
        super().setUp()
        self.folders.supply("counted", COUNTED)
        self.first = self.coordinator()
        self.other = self.worker(self.first)
        self.nodes = [self.first, self.other]
        self.wait_all_see(self.nodes)
        for node in self.nodes:
            until(lambda node=node: len(node.get("/methods/counted/get").json.get("nodes", [])) == 2, "both offer it", 90)

    def test_other_nodes_use_their_cache_and_invalidations_reach_all(self):
        ask = lambda **more: self.first.rpc("counted/get", target=self.other.id, **more)
        first = ask()
        self.assertEqual(first.headers["x-p2p-path"], "remote")
        again = ask()
        self.assertEqual(again.json["result"], first.json["result"])
        self.assertEqual((again.headers["x-p2p-path"], again.headers["x-p2p-node"]), ("cache", self.other.id))
        self.assertIn("age", again.headers)
        fresh = ask(headers={"Cache-Control": "no-cache"})
        self.assertEqual((fresh.json["result"], fresh.headers["x-p2p-path"]), (first.json["result"] + 1, "remote"))
        self.assertEqual(self.first.call("counted/get"), 1, "each node has results of its own")
        # By a service of one node: within a second on the other.
        self.first.call("counted/sell")
        until(lambda: self.other.call("counted/get") > fresh.json["result"], "the other has heard of it", 5)
        # By an operator: when the response arrives, all nodes have dropped it.
        known = self.other.call("counted/get")
        told = self.first.post("/admin/cache/invalidate", {"method": "counted/get"}).json
        self.assertEqual((told["success_count"], told["total_count"]), (2, 2), told)
        self.assertEqual(self.other.call("counted/get"), known + 1)


if __name__ == "__main__":
    unittest.main()
