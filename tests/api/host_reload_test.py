"""Reloads of services in processes of their own, while they are called (docs/protocol/service-host.md)."""

import itertools
import os
import pathlib
import shutil
import time
import unittest

from steady_caller import Caller
from testbed.local import node as harness
from testbed.local.hosts import Calling, group, python_service
from testbed.local.node import NodeCase, replace, write
from testbed.wire import until

CHANGES, SERVICES = 100, 10  # in all; so many change at once
MARK = """
    @method()
    async def mark(self) -> str:
        await asyncio.sleep(0.02)
        return WORD

    @method()
    def in_a_thread(self) -> str:
        time.sleep(0.02)
        return WORD

    @method()
    async def inside(self) -> str:
        return await self.proxy[self.service_name].mark()

    @method(stream=True)
    async def marks(self):
        await asyncio.sleep(0.02)
        for _ in range(100):
            yield WORD
"""


def marked(word, members="", toml=""):
    """A service that says `word`."""
    return python_service(MARK.replace("WORD", repr(word)) + members, toml=toml)


class Storm(NodeCase):
    names = [f"storm-{i}" for i in range(SERVICES)]
    services = {name: marked("v0") for name in names}

    def test_100_changes_lose_no_call(self):
        node = self.node
        good = lambda answer: answer.status == 200 and answer.json["result"][0].startswith("v")
        whole = lambda answer: good(answer) and [answer.json["result"][0]] * 100 == answer.json["result"]
        callers = [
            Caller(node.port, node.token("viewer"), f"{name}/{method}", whole if method == "marks" else good)
            for name, method in zip(self.names, itertools.cycle(["mark", "in_a_thread", "inside", "marks"]))
        ]
        for caller in callers:
            caller.start()
        try:
            for i in range(1, CHANGES // SERVICES + 1):
                for name in self.names:
                    replace(node.folders.services / name / "main.py", marked(f"v{i}")["main.py"])
                for name in self.names:
                    node.wait_call(name + "/mark", wanted=f"v{i}")
                until(lambda i=i: all(caller.calls >= 5 * i or caller.wrong for caller in callers), "each has called", 60)
        finally:
            for caller in callers:
                caller.stopping.set()
        for caller in callers:
            caller.join(30)
            self.assertEqual(caller.wrong, [], f"{caller.path}: {len(caller.wrong)} of {caller.calls}")
        self.assertEqual(node.metric("p2p_service_reloads_total"), CHANGES)


class Changes(NodeCase):
    """One node; each test has a service of its own."""

    def start(self, files):
        """Puts it in under the name of the test; its folder."""
        self.name = self._testMethodName.removeprefix("test_").replace("_", "-")[:60]
        self.node.folders.put(self.name, files)
        self.addCleanup(shutil.rmtree, self.node.folders.services / self.name, True)
        return self.node.folders.services / self.name

    def call(self, method, *params):
        return self.node.call(f"{self.name}/{method}", *params)

    def wait_mark(self, word):
        self.node.wait_call(self.name + "/mark", wanted=word)

    def wait_refusal(self, words):
        """Until the newest version is refused for this; its reason."""
        refused = lambda entry: words in str((entry.get("update") or entry).get("reason"))
        entry = self.node.wait_service(self.name, refused)
        return (entry.get("update") or entry)["reason"]

    def test_two_changes_within_a_second_with_equal_size_are_both_detected(self):
        folder = self.start(marked("v0"))
        now = time.time_ns() // 10**9 * 10**9
        for i in range(1, 4):
            self.wait_mark(f"v{i - 1}")
            aside = self.node.folders.path / "aside.py"
            write(aside, marked(f"v{i}")["main.py"])
            os.utime(aside, ns=(now + i, now + i))
            aside.rename(folder / "main.py")
        self.wait_mark("v3")

    def test_a_version_that_fails_reports_its_position_and_the_old_one_keeps_running(self):
        folder = self.start(marked("good"))
        self.wait_mark("good")
        text = marked("bad")["main.py"]
        line = text.count("\n") + 1
        for wrong, words in (
            ("    def x(:", "SyntaxError: invalid syntax"),
            ("    async def initialize(self): raise KeyError('DB_URL')", "KeyError: 'DB_URL'"),
            ("    x = unknown", "NameError: name 'unknown' is not defined"),
            ("    @service_method(pubic=True)\n    async def x(self): pass", "pubic"),
            ("    @method()\n    async def x(self, a: complex): pass", "complex"),
        ):
            with self.subTest(wrong):
                replace(folder / "main.py", text + wrong)
                reason = self.wait_refusal(words)
                self.assertEqual((reason["file"], reason["line"]), (f"{self.name}/main.py", line), reason)
                self.node.wait_log(f"{self.name}/main.py:{line}:")
                self.assertEqual(self.call("mark"), "good")
        replace(folder / "main.py", marked("mended")["main.py"])
        self.wait_mark("mended")
        self.assertFalse(self.node.service(self.name).get("update"))

    def test_a_change_of_an_imported_file_reloads_the_service(self):
        folder = self.start({**python_service(MARK, "from words import WORD"), "words.py": "WORD = 'one'"})
        self.wait_mark("one")
        replace(folder / "words.py", "WORD = 'another'")
        self.wait_mark("another")

    def test_new_settings_are_passed_to_the_running_process(self):
        members = """
    @method()
    async def look(self) -> list:
        return [os.getpid(), self.config, self.seen]

    seen = 0

    async def config_changed(self):
        if self.config["interval"] < 0:
            raise ValueError("interval: is negative")
        self.seen = self.config["interval"]
"""
        folder = self.start(marked("x", members, "config.interval = 1\n"))
        pid, config, seen = self.node.wait_call(self.name + "/look")
        self.assertEqual((config, seen), ({"interval": 1}, 0))
        replace(folder / "service.toml", "config.interval = 2\n")
        self.node.wait_call(self.name + "/look", wanted=[pid, {"interval": 2}, 2])
        replace(folder / "service.toml", "config.interval = -1\n")
        self.wait_refusal("interval: is negative")
        self.assertEqual(self.call("look"), [pid, {"interval": 2}, 2])

    def test_the_state_is_handed_over_and_returns_to_the_old_version_if_the_new_one_fails(self):
        members = """
    count = 0

    @method()
    async def add(self) -> int:
        self.count += 1
        return self.count

    def hand_over(self):
        return {"count": self.count}

    def take_over(self, state):
        self.count = state["count"]
"""
        folder = self.start(marked("one", members))
        self.wait_mark("one")
        first = self.call("pid")
        self.assertEqual([self.call("add") for _ in range(3)], [1, 2, 3])
        replace(folder / "main.py", marked("another", members)["main.py"])
        self.wait_mark("another")
        self.assertFalse(group(first))
        self.assertEqual(self.call("add"), 4)
        replace(folder / "main.py", marked("bad", members)["main.py"] + "    def x(:")
        self.wait_refusal("SyntaxError")
        self.assertEqual(self.call("add"), 5)
        replace(folder / "main.py", marked("bad", members)["main.py"] + "    async def initialize(self): 1 / 0")
        self.wait_refusal("ZeroDivisionError")
        self.wait_mark("another")
        self.assertEqual(self.call("add"), 6)
        replace(folder / "main.py", marked("mended", members)["main.py"])
        self.wait_mark("mended")
        self.assertEqual(self.call("add"), 7)

    def test_an_update_fails_if_the_state_is_not_handed_over_until_the_service_is_disabled_for_it(self):
        folder = self.start(marked("plain"))
        self.wait_mark("plain")
        for word, body, cause in (("raises", "1 / 0", "ZeroDivisionError"), ("large", "return 'x' * 2**24", "too large"),
                                  ("exits", "import os; os._exit(1)", "")):
            with self.subTest(word):
                replace(folder / "main.py", marked(word, f"    def hand_over(self): {body}\n")["main.py"])
                self.wait_mark(word)
                replace(folder / "main.py", marked("after " + word)["main.py"])
                self.assertIn(cause, self.wait_refusal("its state in memory was lost")["message"])
                self.wait_mark(word)
                for action in "disable", "enable":
                    self.node.post(f"/admin/services/{self.name}/{action}")
                self.wait_mark("after " + word)

    def test_the_state_is_handed_over_although_cleanup_fails(self):
        members = """
    async def cleanup(self):
        raise OSError("already closed")

    def hand_over(self):
        return 7

    def take_over(self, state):
        self.got = state

    @method()
    async def state(self) -> int:
        return self.got
"""
        folder = self.start(marked("one", members))
        self.wait_mark("one")
        replace(folder / "main.py", marked("two", members)["main.py"])
        self.wait_mark("two")
        self.assertEqual(self.call("state"), 7)

    def test_a_service_with_files_stops_first_unless_it_is_stateless(self):
        members = """
    async def initialize(self):
        self.note("start")

    async def cleanup(self):
        self.note("stop")

    def note(self, event):
        with open(self.data_dir / "events", "a") as file:
            file.write(event + " ")

    @method()
    async def events(self) -> str:
        return (self.data_dir / "events").read_text()
"""
        folder = self.start(marked("one", members))
        self.wait_mark("one")
        replace(folder / "main.py", marked("two", members)["main.py"])
        self.wait_mark("two")
        self.assertEqual(self.call("events"), "start stop start ")
        replace(folder / "service.toml", "stateful = false\n")
        replace(folder / "main.py", marked("three", members)["main.py"])
        self.wait_mark("three")
        self.assertTrue(self.call("events").endswith(" start start stop "))

    def test_writes_during_reloads_are_there_afterwards(self):
        members = """
    async def initialize(self):
        self.file = self.data_dir / "all"
        self.all = set(self.file.read_text().split()) if self.file.exists() else set()
        await asyncio.sleep(0.1)  # others write meanwhile, if they can

    @method()
    def put(self, key: str) -> int:
        self.all.add(key)
        self.file.write_text(" ".join(self.all))
        return len(self.all)

    async def cleanup(self):
        self.file.write_text(" ".join(self.all))
"""
        folder = self.start(marked("v0", members))
        self.wait_mark("v0")
        written = 0
        for i in range(1, 4):
            replace(folder / "main.py", marked(f"v{i}", members)["main.py"])
            while self.call("mark") != f"v{i}":
                written += 1
                self.assertEqual(self.call("put", {"key": f"key-{written}"}), written)

    def test_a_restart_with_broken_files_leaves_the_running_version(self):
        folder = self.start(marked("good", toml='reload = "manual"\n'))
        self.wait_mark("good")
        replace(folder / "main.py", marked("bad")["main.py"] + "    async def initialize(self): 1 / 0")
        self.node.wait_service(self.name, lambda entry: (entry.get("update") or {}).get("pending"))
        answer = self.node.post(f"/admin/services/{self.name}/restart", role="operator")
        self.assertError(answer, 503, "unavailable")
        self.assertIn("division by zero", str(answer.json))
        self.assertEqual(self.call("mark"), "good")

    def test_removing_the_folder_finishes_running_calls_and_ends_the_process(self):
        members = """
    @method()
    async def home(self) -> str:
        return str(self.data_dir)

    @method()
    async def until_there(self, file: str) -> int:
        self.napping += 1
        while not os.path.exists(file):
            await asyncio.sleep(0.01)
        return self.napping

    async def cleanup(self):
        (self.data_dir / "cleaned").touch()
"""
        folder = self.start(marked("x", members))
        self.wait_mark("x")
        pid, home = self.call("pid"), self.call("home")
        enough = self.node.folders.path / "enough"
        call = Calling(self.node, self.name + "/until_there", {"file": str(enough)})
        until(lambda: self.call("nap") == 1, "it naps")
        shutil.rmtree(folder)
        self.node.wait_service(self.name, lambda entry: entry["status"] == "stopping")
        enough.touch()
        self.assertEqual(call.answer().json["result"], 1)
        until(lambda: not group(pid), "the process ends")
        self.assertTrue((pathlib.Path(home) / "cleaned").exists())


class Deployment(unittest.TestCase):
    """`current` leads to one release; a deployment lets it lead to the next."""

    def test_a_link_above_is_followed_and_the_old_process_stays_in_its_release(self):
        members = """
    async def initialize(self): 1 / WORKS

    @method()
    async def look(self) -> list:
        import release  # late
        return [RELEASE, release.NUMBER]
"""
        folders = harness.Folders()
        self.addCleanup(folders.close)
        for number, works in ((1, 1), (2, 0), (3, 1)):
            app = folders.path / "releases" / str(number) / "services" / "app"
            app.mkdir(parents=True)
            text = members.replace("WORKS", str(works)).replace("RELEASE", str(number))
            for name, content in {**python_service(text), "release.py": f"NUMBER = {number}"}.items():
                write(app / name, content)
        current = folders.path / "current"
        current.symlink_to("releases/1")
        folders.services = current / "services"
        node = harness.Node(folders=folders)
        self.addCleanup(node.close)
        node.wait_service("app", lambda entry: entry and entry["status"] == "running")

        def deploy(number):
            new = folders.path / "new"
            new.symlink_to(f"releases/{number}")
            new.rename(current)

        deploy(2)
        node.wait_service("app", lambda entry: "division by zero" in str(entry.get("update")), seconds=30)
        self.assertEqual(node.call("app/look"), [1, 1])
        deploy(3)
        node.wait_call("app/look", wanted=[3, 3], seconds=30)


if __name__ == "__main__":
    harness.main()
