"""The tests that client_test.py runs on Windows. The environment names the cluster, which has the nodes ctl and web1."""

import asyncio
import contextlib
import os
import pathlib
import random
import socket
import tempfile
import threading
import unittest

import p2p_client as p2p

BINARY = b"\r\n\n\x1a" + random.Random(1).randbytes(3_000_000)


class OnWindows(unittest.TestCase):
    def setUp(self):
        self.assertEqual(os.name, "nt")
        self.cluster = self.enterContext(p2p.Cluster())
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.remote = f"{os.environ['REMOTE_HOME']}/{self._testMethodName}"
        self.cluster.run(["mkdir", self.remote], node="web1").check()

    def shell(self, command):
        return self.cluster.run(command, node="web1", cwd=pathlib.Path(self.remote)).check()[0].stdout

    def test_calls_and_commands_keep_their_bytes(self):
        self.assertEqual(self.cluster.proxy.system["web1"].ping()["node_id"], "web1")
        self.assertEqual([each.outcome for each in self.cluster.broadcast("system.ping")], ["ok", "ok"])
        self.assertTrue(self.cluster.run("cat", stdin=BINARY, node="web1").check()[0].stdout_bytes == BINARY)

    def test_asyncio_calls_runs_and_copies_on_the_proactor_loop(self):
        async def work():
            self.assertIsInstance(asyncio.get_running_loop(), asyncio.ProactorEventLoop)
            async with p2p.AsyncCluster() as cluster:
                *pongs, results = await asyncio.gather(*(cluster.proxy.system.ping() for _ in range(10)), cluster.run("echo hi"))
                self.assertEqual([pong["pong"] for pong in pongs], [True] * 10)
                self.assertEqual([each.stdout for each in results], ["hi\n"] * 2)
                (await cluster.cp(self.place / "there", f"web1:{self.remote}/file")).check()
                (await cluster.cp(f"web1:{self.remote}/file", self.place / "back")).check()

        (self.place / "there").write_bytes(BINARY)
        asyncio.run(work())
        self.assertTrue((self.place / "back").read_bytes() == BINARY)

    def test_cancelling_a_task_cancels_its_job_and_leaves_no_thread(self):
        async def work():
            async with p2p.AsyncCluster() as cluster:
                began = asyncio.Event()
                task = asyncio.create_task(cluster.run("echo; sleep 300", node="web1", name="long",
                                                       on_output=lambda *_: began.set()))
                await began.wait()
                task.cancel()
                with self.assertRaises(asyncio.CancelledError):
                    await task

        asyncio.run(work())
        self.assertEqual(threading.active_count(), 1)
        self.assertFalse(self.cluster.attach(next(job.id for job in self.cluster.jobs() if job.title == "long")).ok)

    def test_a_refused_connection_says_so(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            with p2p.Cluster(f"127.0.0.1:{unused.getsockname()[1]}", retries=0) as cluster:
                self.assertRaisesRegex(p2p.Unreachable, "refused", cluster.nodes)

    def test_contexts_are_found_in_the_profile(self):
        (self.place / ".config/p2p_admin").mkdir(parents=True)
        (self.place / "key").write_text(os.environ["P2P_API_TOKEN"] + "\n")
        (self.place / ".config/p2p_admin/contexts.toml").write_text(
            f"current = 'a'\n[contexts.a]\ncoord = '{os.environ['P2P_COORD']}'\ntoken_file = '{self.place / 'key'}'\n")
        with p2p.Cluster(environ={"USERPROFILE": str(self.place)}) as cluster:
            self.assertEqual(len(cluster.nodes()), 2)

    def test_a_folder_is_copied_there_and_back(self):
        (self.place / "tree/sub").mkdir(parents=True)
        (self.place / "tree/sub/größe").write_bytes(BINARY)
        self.cluster.cp(f"{self.place}\\tree", f"web1:{self.remote}/").check()
        self.assertEqual(self.shell("find tree -type f ! -perm /022 -printf '%p %s'"), f"tree/sub/größe {len(BINARY)}")
        for changed in True, False:
            result, = self.cluster.cp(f":{self.remote}/tree", f"{self.place}\\back\\", node="web1").check()
            self.assertEqual(result.changed, changed)
        self.assertTrue((self.place / "back/web1/tree/sub/größe").read_bytes() == BINARY)

    def test_a_folder_is_deployed_with_the_version_that_it_has_on_linux(self):
        done = self.cluster.deploy(os.environ["SERVICE_FOLDER"], node="web1", healthy_for=0, timeout=120)
        self.assertEqual((done.version, done.left_out), (os.environ["SERVICE_VERSION"], ["sub/key"]))
        self.assertEqual(self.cluster.call("greeter.version", target="web1"), "hello")

    def test_a_file_is_replaced_with_a_backup(self):
        self.shell("echo new >a")
        (self.place / "a").write_bytes(b"old\n")
        with contextlib.chdir(self.place):
            self.cluster.cp(f"web1:{self.remote}/a", "a", backup=True).check()
        self.assertEqual({path.name: path.read_bytes() for path in self.place.iterdir()}, {"a": b"new\n", "a.~1~": b"old\n"})
        self.assertRaisesRegex(p2p.InvalidParams, "Windows", self.cluster.cp, f"web1:{self.remote}/a", self.place, in_place=True)

    def test_names_that_windows_cannot_store_fail_and_the_rest_is_copied(self):
        names = ["..\\x", "C:x", "CON", "nul.txt", "good:stream", "dot.", "space ", "what?"]
        self.cluster.run(["touch", *names, "good", "GOOD"], node="web1", cwd=self.remote).check()
        self.shell("touch \"$(printf '\\377')\" && ln -s .. link")
        result, = self.cluster.cp(f"web1:{self.remote}/", self.place / "target")
        failed = [entry for entry in result.entries if entry.outcome == "failed"]
        self.assertEqual(len(failed), len(names) + 3, result)
        for entry in failed:
            self.assertIn("Windows", entry.text)
            self.assertTrue(entry.path.startswith(str(self.place / "target")), entry)
        self.assertEqual([path.name.lower() for path in self.place.rglob("*")], ["target", "good"])
        self.cluster.cp(f"web1:{self.remote}/..\\x", self.place / "renamed").check()
        self.assertTrue((self.place / "renamed").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
