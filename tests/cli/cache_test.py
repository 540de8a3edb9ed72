"""`cache invalidate`, and how `call` and `broadcast` show cached results."""

from session import CliCase
from testbed.local.counted import COUNTED
from testbed.local.node import main


class Cache(CliCase):
    services = {"counted": COUNTED}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.runs("counted")

    def get(self, *words):
        """The result of a call, and the word for where it is from."""
        done = self.works("call", "counted.get", *words)
        return int(done.out), done.err.split(", ")[1]

    def test_a_cached_result_is_marked_and_no_cache_runs_the_method(self):
        first, how = self.get("key=says")
        self.assertEqual(how, "local")
        done = self.works("call", "counted.get", "key=says")
        self.assertRegex(done.err, rf"^{self.node.id}, cache, \S+ ms, \d+ s old\n$")
        self.assertEqual(self.get("key=says", "--no-cache"), (first + 1, "local"))
        told = self.works("broadcast", "counted.get", "key=says", "--include-self", "-o", "json")
        self.assertEqual(told.json["results"][0]["result"], first + 1)
        told = self.works("broadcast", "counted.get", "key=says", "--include-self", "--no-cache", "-o", "json")
        self.assertEqual(told.json["results"][0]["result"], first + 2)

    def test_an_invalidated_result_is_computed_again(self):
        row = f"{self.node.id}  ok             "
        for words, methods in (
            (["counted.get", "key=007"], "counted.get"),
            (["counted/get"], "counted.get"),
            (["--service", "counted"], "counted.brief, counted.get, counted.here, counted.large, counted.mine, counted.shared"),
            (["--tag", "stock"], "counted.get"),
            (["--all"], "counted.brief, counted.get, counted.here, counted.large, counted.mine, counted.shared, "
                        "system.get_system_info, system.list_services"),
        ):
            with self.subTest(words):
                first, _ = self.get("key=007")
                self.assertEqual(self.works("cache", "invalidate", *words).out, f"{row}{methods}\n1 of 1 ok\n")
                self.assertGreater(self.get("key=007")[0], first)
        first, _ = self.get("key=007")
        self.works("cache", "invalidate", "counted.get", "key=7")
        self.assertEqual(self.get("key=007"), (first, "cache"), "another key")

    def test_invalid_arguments_and_unknown_names_fail(self):
        self.block(self.cli("cache", "invalidate"), 2, "specify exactly one of METHOD, --service, --tag and --all",
                   "p2p_admin help cache invalidate")
        self.assertEqual(self.cli("cache", "invalidate", "counted.get", "--tag", "stock").code, 2)
        self.assertEqual(self.cli("cache", "invalidate", "--tag", "stock", "-d", "{}").code, 2)
        self.assertEqual(self.cli("cache", "invalidate", "counted.get", "kye=a").code, 2)
        for words in (["counted.gte"], ["--service", "conted"]):
            done = self.cli("cache", "invalidate", *words)
            self.assertEqual(done.code, 5, done)
            self.assertIn("counted", done.err)
        for words in (["--tag", "stok"], ["counted.runs"]):
            done = self.cli("cache", "invalidate", *words)
            self.assertEqual((done.code, "has no matching cached results" in done.out), (8, True), done)


if __name__ == "__main__":
    main()
