"""Packages of services: uploaded in pieces, checked, and passed on to other nodes."""
import hashlib
import io
import random
import tarfile
import unittest

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import Node, NodeCase
from testbed.wire import LOOP, until

PIECE = 1024 * 1024
SERVICE = b"""from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def version(self) -> int:
        return %d
"""


def package(files):
    """The archive of a service's folder, and its hash."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return out.getvalue(), hashlib.sha256(out.getvalue()).hexdigest()


class Packages(NodeCase):
    def put(self, name, body, query="", **more):
        return self.node.request("PUT", f"/packages/{name}{query}", body, self.node.token(), **more)

    def test_an_interrupted_upload_goes_on_where_it_stopped(self):
        archive, name = package({"main.py": b"x" * 3 * PIECE})
        path, received = f"/packages/{name}", 0
        self.assertEqual(self.node.get(path).json, {"package": name, "size": None, "received": 0, "complete": False})
        while received < len(archive):
            answer = self.put(name, archive[received:received + PIECE], f"?offset={received}&size={len(archive)}")
            self.assertEqual(answer.status, 200, answer)
            self.assertEqual(self.node.get(path).json["received"], answer.json["received"])
            received = answer.json["received"]
        done = {"package": name, "size": len(archive), "received": len(archive), "complete": True}
        self.assertEqual(answer.json, done)
        self.assertEqual(self.put(name, archive[:PIECE]).json, done, "sent again")
        self.assertIn(("package.upload", name), [(row["action"], row["object"]) for row in self.node.audit()])

    def test_a_piece_of_four_mebibytes_is_taken_and_none_larger(self):
        archive, name = package({"main.py": b"x" * (4 * PIECE - 20480)})
        self.assertTrue(self.put(name, archive).json["complete"])
        self.assertEqual(self.put("1" * 64, bytes(4 * PIECE + 1)).status, 413)

    def test_wrong_bytes_names_and_places_are_refused(self):
        archive, name = package({"main.py": b"pass"})
        wrong = self.put("1" * 64, archive, f"?size={len(archive)}")
        self.assertEqual((wrong.status, wrong.json["code"]), (400, "invalid_request"), wrong)
        self.assertIn("do not match this hash", wrong.json["detail"])
        gap = self.put(name, archive, "?offset=100")
        self.assertEqual((gap.status, gap.json["received"]), (409, 0), gap)
        for query in ("?offset=-1", "?offset=x", "?size=1x", "?offest=1"):
            self.assertEqual(self.put(name, archive, query).status, 400, query)
        for bad in ("..", "A" * 64, "1" * 63):
            self.assertIn(self.put(bad, archive).status, (400, 404), bad)
            self.assertEqual(self.node.get(f"/packages/{bad}").status, 404, bad)


class Chunks(NodeCase):
    """The requests of docs/protocol/packages.md, as another client would make them."""

    def put(self, path, body):
        return self.node.request("PUT", path, body, self.node.token())

    def put_index(self, name, chunks):
        index = b"".join(len(chunk).to_bytes(4, "big") + hashlib.sha256(chunk).digest()[:16] for chunk in chunks)
        return self.put(f"/packages/{name}/index", index)

    def put_chunks(self, *chunks):
        return self.put("/package-chunks", b"".join(b"p" + len(chunk).to_bytes(4, "big") + chunk for chunk in chunks))

    @staticmethod
    def cut(archive):
        return [archive[offset:offset + 100_000] for offset in range(0, len(archive), 100_000)]

    def test_only_the_missing_chunks_are_sent(self):
        data = random.Random(1).randbytes(250_000)
        for version, missing in (b"1", [0, 1, 2]), (b"2", [2]):
            archive, name = package({"data": data, "main.py": version})
            chunks = self.cut(archive)
            self.assertEqual(self.put_index(name, chunks).json["missing"], missing)
            self.assertEqual(self.put_chunks(*(chunks[number] for number in missing)).json, {"stored": len(missing)})
            self.assertFalse(self.node.get(f"/packages/{name}").json["complete"])
            done = {"package": name, "size": len(archive), "received": len(archive), "complete": True}
            self.assertEqual(self.put_index(name, chunks).json, done | {"missing": []})
            self.assertEqual(self.node.get(f"/packages/{name}").json, done)
            self.assertIn(("package.upload", name), [(row["action"], row["object"]) for row in self.node.audit()])

    def test_wrong_indexes_and_chunks_are_refused(self):
        archive, name = package({"main.py": b"wrong"})
        self.put_chunks(archive, b"no archive")
        for answer, status, said in ((self.put_index("1" * 64, [archive]), 400, "do not match this hash"),
                                     (self.put_index(hashlib.sha256(b"no archive").hexdigest(), [b"no archive"]), 422, "archive"),
                                     (self.put_index("A" * 64, [archive]), 400, "hexadecimal"),
                                     (self.put_index(name, [b"small", archive]), 400, "only the last one may be smaller"),
                                     (self.put_index(name, [bytes(256 * 1024)] * 4097), 413, "at most 1 GiB"),
                                     (self.put(f"/packages/{name}/index", b"short"), 400, "20 bytes for each chunk"),
                                     (self.put_chunks(bytes(256 * 1024 + 1)), 400, "256 KiB"),
                                     (self.put_chunks(*[b"x"] * 257), 400, "at most 256"),
                                     (self.put("/package-chunks", b"z\0\0\0\4zstd"), 400, "not one zstd frame"),
                                     (self.put("/package-chunks", b"p\0\0\0\4x"), 400, "ends before")):
            self.assertEqual(answer.status, status, answer)
            self.assertIn(said, answer.json["detail"])
        self.assertFalse(self.node.get(f"/packages/{'1' * 64}").json["complete"])


class InterruptedStart(NodeCase):
    def test_a_service_starts_again_after_a_change_that_leaves_its_code_the_same(self):
        begun, released = self.node.folders.path / "begun", self.node.folders.path / "released"
        waits = f"""import os, time
print(os.getpid(), file=open({str(begun)!r}, "a"), flush=True)
while not os.path.exists({str(released)!r}):
    time.sleep(0.02)
"""
        self.node.folders.put("web", {"main.py": waits.encode() + SERVICE % 1})
        until(begun.exists, self.node.log, 60)
        (self.node.folders.services / "web/main.py").touch()
        until(lambda: len(begun.read_text().split()) == 2, self.node.log, 60)
        released.touch()
        self.node.wait_call("web/version", wanted=1)


class SharedFolder(ClusterCase):
    """Two nodes of one machine, with one services folder."""

    env = QUICK

    def test_both_run_a_version_that_one_of_them_has_installed(self):
        first = Node("coordinator", folders=self.folders, env=self.env)
        self.addCleanup(first.close)
        second = Node("worker", folders=self.folders, args=("--coord", f"{LOOP}:{first.port}"), env=self.env)
        self.addCleanup(second.close)
        self.wait_all_see([first, second])
        for version in (1, 2, 3):
            archive, name = package({"main.py": SERVICE % version})
            self.assertEqual(first.request("PUT", f"/packages/{name}", archive, first.token()).status, 200)
            begun = first.post("/deployments", {"service": "shared", "package": name, "healthy_for_ms": 100})
            self.assertEqual(begun.status, 200, begun)
            for node in (first, second):
                node.wait_call("shared/version", {}, version)
            until(lambda: first.get("/deployments/shared").json["rollout"]["status"] == "done",
                  lambda: f"{first.get('/deployments/shared')}\n{first.log()[-3000:]}", 60)
        rows = first.audit() + second.audit()  # of one of them, or of both when they install it at the same time
        installed = {row["object"] for row in rows if row["action"] == "service.install"}
        self.assertEqual(len(installed), 3, rows)
        kept = [path for path in (self.folders.services / ".deploy").rglob("*") if path.name == "main.py"]
        self.assertEqual(kept, [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
