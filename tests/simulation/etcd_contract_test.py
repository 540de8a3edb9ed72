"""The simulation's etcd answers as the real one does. The same cases run against both, and so do seeded random transactions."""

import base64
import json
import os
import random
import shutil
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

from testbed.wire import free_ports, until

# The members of a response that the product reads.
READ_MEMBERS = {"succeeded", "responses", "response_range", "response_put", "response_delete_range", "kvs", "key", "value",
                "mod_revision", "more", "count"}


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def keys(first, end=None, **more):
    return {"key": encoded(first), **({"range_end": encoded(end)} if end else {}), **more}


def put(key, value):
    return {"request_put": keys(key, value=encoded(value))}


def delete(first, end=None):
    return {"request_delete_range": keys(first, end)}


def read(first, end=None, **more):
    return {"request_range": keys(first, end, **more)}


def written_at(key, revision):
    return keys(key, target="MOD", mod_revision=str(revision))


def has_value(key, value):
    return keys(key, target="VALUE", value=encoded(value))


def essence(part):
    if isinstance(part, list):
        return [essence(each) for each in part]
    if isinstance(part, dict):
        return {name: essence(each) for name, each in part.items() if name in READ_MEMBERS}
    return part


class Etcd:
    def ask(self, path, **request):
        response = self.send(path, request)
        if "header" not in response:
            return {"error": response.get("message") or response["error"]}
        return essence(response) | {"revision": int(response["header"]["revision"])}

    def close(self):
        self.process.kill()
        self.process.communicate()


class StandIn(Etcd):
    def __init__(self):
        program = os.environ["P2P_ETCD_STAND_IN"]
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def send(self, path, request):
        print(json.dumps({"path": path, "request": request}), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())


class Real(Etcd):
    def __init__(self):
        if not shutil.which("etcd"):
            raise unittest.SkipTest("needs etcd")
        self.folder = tempfile.TemporaryDirectory()
        self.url, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        self.process = subprocess.Popen(
            ["etcd", f"--data-dir={self.folder.name}/data", f"--listen-client-urls={self.url}",
             f"--advertise-client-urls={self.url}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
             f"--initial-cluster=default={peer}", "--logger=zap", "--log-level=error"])

    def send(self, path, request):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"{self.url}/v3/{path}", json.dumps(request).encode(), timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as refusal:
            return json.load(refusal)

    def responds(self):
        try:
            return "revision" in self.ask("kv/range", **keys("a"))
        except OSError:
            return False

    def close(self):
        super().close()
        self.folder.cleanup()


def start(kind, add_cleanup):
    etcd = kind()
    add_cleanup(etcd.close)
    if kind is Real:
        until(etcd.responds, "etcd to respond", 60)
    return etcd


class Contract:
    @classmethod
    def setUpClass(cls):
        cls.etcd = start(cls.kind, cls.addClassCleanup)

    def setUp(self):
        self.began = self.run_all(delete("a", "z"))["revision"]

    def run_all(self, *operations, compare=(), failure=()):
        return self.etcd.ask("kv/txn", compare=compare, success=operations, failure=failure)

    def test_all_changes_of_a_transaction_share_one_revision(self):
        self.assertEqual(self.run_all(put("a", "1"), put("b", "2"))["revision"], self.began + 1)
        rows = self.etcd.ask("kv/range", **keys("a", "z"))["kvs"]
        self.assertEqual([row["mod_revision"] for row in rows], [str(self.began + 1)] * 2)

    def test_a_transaction_without_a_change_keeps_the_revision(self):
        self.assertEqual(self.run_all(delete("a"), read("a"))["revision"], self.began)

    def test_a_transaction_that_arrives_twice_succeeds_once_if_it_changes_what_it_compares(self):
        first, second = (self.run_all(put("a", "1"), compare=[written_at("a", 0)], failure=[read("a")]) for _ in range(2))
        self.assertTrue(first["succeeded"])
        self.assertNotIn("succeeded", second)
        self.assertEqual(second["responses"][0]["response_range"]["kvs"][0]["mod_revision"], str(first["revision"]))

    def test_a_missing_key_has_no_value_not_even_an_empty_one(self):
        self.assertNotIn("succeeded", self.run_all(compare=[has_value("a", "")]))

    def test_the_count_ignores_the_limit_and_the_filter(self):
        self.run_all(put("a", "1"), put("b", "2"))
        page = self.etcd.ask("kv/range", **keys("a", "z", limit="1", keys_only=True))
        self.assertEqual((page["count"], page["more"], len(page["kvs"])), ("2", True, 1))
        self.assertNotIn("value", page["kvs"][0])
        later = self.etcd.ask("kv/range", **keys("a", "z", min_mod_revision=str(self.began + 2)))
        self.assertEqual(later, {"count": "2", "revision": self.began + 1})

    def test_an_earlier_revision_can_be_read_until_it_is_compacted(self):
        old = str(self.run_all(put("a", "1"))["revision"])
        new = str(self.run_all(delete("a"))["revision"])
        self.assertEqual(self.etcd.ask("kv/range", **keys("a", revision=old))["kvs"][0]["value"], encoded("1"))
        self.etcd.ask("kv/compaction", revision=new)
        self.assertIn("compacted", self.etcd.ask("kv/range", **keys("a", revision=old))["error"])

    def test_a_transaction_may_not_change_a_key_twice(self):
        for second in put("a", "2"), delete("a", "z"):
            self.assertIn("duplicate key", self.run_all(put("a", "1"), second)["error"])


class StandInTest(Contract, unittest.TestCase):
    kind = StandIn


class RealTest(Contract, unittest.TestCase):
    kind = Real


def random_transaction(dice, revision):
    def key():
        return dice.choice("abcde")

    def operations():
        choices = [put(key(), dice.choice(["", "1", "2"])), put(key(), "1"), delete(key()), delete(key(), "e"), read(key()),
                   read("a", "z", limit=str(dice.randrange(4)), keys_only=dice.random() < 0.5),
                   read("a", "z", revision=str(dice.randint(1, revision))),
                   read("a", "z", min_mod_revision=str(dice.randint(1, revision + 1)), limit="1")]
        return dice.sample(choices, dice.randrange(4))

    conditions = [written_at(key(), dice.choice([0, revision])), has_value(key(), "1")]
    return {"compare": dice.sample(conditions, dice.randrange(2)), "success": operations(), "failure": operations()}


class ComparisonTest(unittest.TestCase):
    def test_both_answer_random_transactions_alike(self):
        real, stand_in = (start(kind, self.addCleanup) for kind in (Real, StandIn))
        dice, revision, outcomes = random.Random(1), 1, set()
        for _ in range(400):
            transaction = random_transaction(dice, revision)
            expected = real.ask("kv/txn", **transaction)
            self.assertEqual(stand_in.ask("kv/txn", **transaction), expected, transaction)
            revision = expected.get("revision", revision)
            outcomes.add("error" if "error" in expected else expected.get("succeeded", False))
        self.assertEqual(outcomes, {True, False, "error"})


if __name__ == "__main__":
    unittest.main()
