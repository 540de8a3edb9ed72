"""A change to a large package sends about as much as has changed, and every file arrives, whatever is killed meanwhile."""

import collections
import os
import pathlib
import random
import signal
import subprocess
import tarfile
import time
import unittest

from testbed import ROOT
from testbed.network.machines import NetworkCase, cluster, done
from testbed.wire import until

MIB = 1024 * 1024
DEPLOY = ("--role", "worker", "--batch", "100%", "--healthy-for", "0s", "--yes", "--accept", "outage")
PROGRAM = """#!/bin/sh
echo "written beside the code" >beside.log
echo "changed by the program" >>lib/changed-in-place
echo $$ >"$DATA_DIR/pid"
exec sleep 600
"""
PYTHON = """import sys
sys.path.insert(0, ".")
from p2p_client import Cluster
Cluster().deploy("shop", role="worker", batch="100%", healthy_for=0, accept=["outage"])
"""
# Most batches repeat one chunk, which counts the same.
FLOOD = """import http.client, json, ssl, sys
node = http.client.HTTPSConnection(sys.argv[1], context=ssl._create_unverified_context())
node.request("POST", "/auth/token", headers={"Authorization": "Bearer " + sys.argv[2]})
token = json.load(node.getresponse())["access_token"]
for sent in range(500):
    batch = b"".join(b"p\\0\\0\\0\\4" + (sent * 256 + i if sent < 8 else 0).to_bytes(4, "big") for i in range(256))
    node.request("PUT", "/package-chunks", batch,
                 {"Authorization": "Bearer " + token, "Content-Type": "application/octet-stream"})
    response = node.getresponse()
    text = response.read().decode()
    if response.status != 200:
        break
print(sent, response.status, text)
"""


def files_of(folder):
    return {str(path.relative_to(folder)): (path.lstat().st_mode, path.is_file() and path.read_bytes())
            for path in folder.rglob("*") if path.name not in (".deployed", "beside.log")}


def traffic(machine, column):
    lines = subprocess.check_output(["ip", "netns", "exec", machine.space, "cat", "/proc/net/dev"], text=True).splitlines()
    return sum(int(line.split(":")[1].split()[column]) for line in lines[2:] if "lo:" not in line)


class Application:
    def __init__(self, folder, seed):
        self.folder, self.random, self.files = folder, random.Random(seed), []
        (folder / "lib").mkdir(parents=True)
        (folder / "service.toml").write_text('[program]\nrun = ["./run"]\n')
        (folder / "run").write_text(PROGRAM)
        (folder / "run").chmod(0o755)
        (folder / "lib/changed-in-place").write_text("shipped\n")
        for _ in range(300):
            self.add_file()

    def add_file(self, size=None):
        path = self.folder / f"lib/{self.random.randrange(12)}/{self.random.randrange(10**9)}"
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(self.random.randbytes(size or 1 + self.random.randrange(50_000)))
        self.files.append(path)

    def change_line(self):
        path = self.random.choice(self.files)
        path.write_bytes(b"a new line\n" + path.read_bytes())

    def flip_byte(self):
        """The size and the time stay."""
        path = self.random.choice(self.files)
        facts, content = path.stat(), path.read_bytes()
        path.write_bytes(bytes([content[0] ^ 1]) + content[1:])
        os.utime(path, ns=(facts.st_atime_ns, facts.st_mtime_ns))

    def edit(self):
        self.add_file(self.random.randrange(2 * MIB, 6 * MIB))
        self.files.pop(self.random.randrange(len(self.files))).unlink()
        self.random.choice(self.files).chmod(self.random.choice((0o644, 0o755)))
        self.random.choice((self.change_line, self.flip_byte))()


class ChangedPackages(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("ctl", "web1", "web2", spare=("laptop",)))
        self.ctl, self.laptop, self.workers = self.net["ctl"], self.net["laptop"], [self.net["web1"], self.net["web2"]]
        self.log_in("ann", "admin")
        self.app = Application(self.laptop.home / "shop", int(os.environ.get("P2P_SEEDS", 1)))

    def log_in(self, name, role):
        claim = self.ctl.run("user", "add", name, "--role", role, "-q").split()[-1]
        self.laptop.env["HOME"] = str(self.laptop.home / name)
        done("install", "-d", "-o", self.laptop.user, self.laptop.env["HOME"])
        self.laptop.run("login", self.ctl.at, "--claim", claim)

    def deploy(self):
        ran = self.laptop.ran("deploy", "shop", *DEPLOY)
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)
        return ran.stderr

    def cost_of(self, work):
        """In MiB: the most that the laptop has sent or a worker has received."""
        def counters():
            return [traffic(self.laptop, 8), *(traffic(worker, 0) for worker in self.workers)]
        before = counters()
        work()
        cost = max(after - first for after, first in zip(counters(), before)) / MIB
        self.check_files()
        return cost

    def check_files(self, expected=None):
        expected = expected or files_of(self.app.folder)
        mode, shipped = expected["lib/changed-in-place"]
        for worker in self.workers:
            self.assertTrue(files_of(worker.home / "services/shop") == expected, f"the folder on {worker.name}")
            pid, = worker.state.glob("nodes/*/data/shop/pid")
            running = expected | {"lib/changed-in-place": (mode, shipped + b"changed by the program\n")}
            until(lambda: files_of(pathlib.Path(f"/proc/{pid.read_text().strip()}/cwd")) == running, "the program's own files")

    def test_a_changed_line_costs_little_from_either_client_and_old_versions_stay(self):
        self.assertGreater(self.cost_of(self.deploy), 6)
        first = files_of(self.app.folder)
        self.app.change_line()
        self.assertLess(self.cost_of(lambda: self.assertRegex(self.deploy(), r"upload: reused \d.* MiB of .* MiB; sent")), 1)
        self.laptop.run("deploy", "rollback", "shop", "--yes")
        self.check_files(first)
        self.app.flip_byte()
        self.assertLess(self.cost_of(self.deploy), 1)
        self.app.change_line()
        done("cp", "-r", ROOT / "sdk/client/p2p_client", self.laptop.home)
        python = ("/usr/bin/python3", "-Wignore", "-c", PYTHON)
        self.assertLess(self.cost_of(lambda: self.assertEqual(self.laptop.tool(*python), (0, ""))), 1)
        for machine in self.ctl, *self.workers:
            stored = sum(path.stat().st_size for path in (machine.state / "packages").rglob("*") if path.is_file())
            self.assertLess(stored, 1.3 * sum(len(content or b"") for _, content in first.values()), "four versions")

    def test_a_user_with_a_rule_cannot_tell_what_the_packages_of_others_contain(self):
        self.deploy()
        self.log_in("bob", "viewer")
        self.ctl.run("allow", "bob", "deploy:shop", "--node", "web1,web2")
        self.app.change_line()
        self.assertGreater(self.cost_of(lambda: self.assertIn("upload: reused 0 B of", self.deploy())), 6)
        self.app.change_line()
        self.assertLess(self.cost_of(self.deploy), 1)

    def test_a_restored_backup_has_the_kept_versions_and_holds_their_chunks_once(self):
        self.deploy()
        first = files_of(self.app.folder)
        self.app.change_line()
        self.deploy()
        self.ctl.run("backup", "state.tar.gz")
        self.assertLess((self.ctl.home / "state.tar.gz").stat().st_size,
                        1.3 * sum(len(content or b"") for _, content in first.values()))
        for machine in self.ctl, *self.workers:
            machine.stop()
            done("rm", "-r", machine.state / "packages")
        self.ctl.forget_state()
        self.ctl.run("restore", "state.tar.gz", "--yes")
        self.start_all()
        self.laptop.run("deploy", "rollback", "shop", "--yes")
        self.check_files(first)

    def test_backup_and_status_report_a_kept_version_that_is_damaged_until_it_is_deployed_again(self):
        self.deploy()
        stored = self.ctl.state / "packages"
        index, = stored.glob("*.index")
        chunks = set(stored.glob("chunks/*/*"))
        changed = self.app.files[0]
        original = changed.read_bytes()
        changed.write_bytes(b"another version")
        self.deploy()
        newer, = set(stored.glob("*.index")) - {index}
        only_in_first = next(chunk for chunk in chunks if bytes.fromhex(chunk.name) not in newer.read_bytes())
        for worker in self.workers:
            worker.stop()
        only_in_first.write_bytes(only_in_first.read_bytes()[:-1])
        backup = self.ctl.ran("backup", "state.tar.gz")
        self.assertIn(f"warning: shop {index.stem[:7]}", backup.stderr)
        self.assertIn("incomplete", backup.stderr)
        self.assertEqual(backup.returncode, 7)
        self.assertIn(f"warning: shop {index.stem[:7]}", self.ctl.run("restore", "--dry-run", "state.tar.gz", code=7))

        def is_reported():
            return f"version {index.stem[:7]}" in self.ctl.ran("status").stdout
        until(is_reported, "status names the version", 150)
        self.assertIn("has no complete copy", self.ctl.ran("deploy", "rollback", "shop", "--dry-run").stderr)
        for worker in self.workers:
            done("rm", "-r", worker.state / "packages")
        self.start_all()
        changed.write_bytes(original)
        self.deploy()
        until(lambda: not is_reported(), "the problem ends")
        self.assertIn("verified", self.ctl.ran("backup", "state.tar.gz", "--force").stderr)

    def test_chunks_that_a_user_never_deploys_are_limited_and_stay_out_of_backups(self):
        self.deploy()
        token = self.ctl.run("user", "add", "ci", "--role", "viewer", "--api-key", "-q").strip()
        self.ctl.run("allow", "ci", "deploy:shop", "--node", "web1")
        flood = self.laptop.tool("/usr/bin/python3", "-c", FLOOD, self.ctl.at, token)
        self.assertRegex(flood[1], "^391 413 .*may upload 16 GiB and 100000 chunks")
        self.app.change_line()
        self.deploy()
        self.ctl.run("backup", "state.tar.gz")
        with tarfile.open(self.ctl.home / "state.tar.gz") as archive:
            self.assertLess(len(archive.getnames()), 1000)

    def start_all(self):
        if not self.ctl.node:
            self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        for worker in self.workers:
            if not worker.node:
                worker.start("worker", "--coord", self.ctl.at, ready=False)
        self.ctl.wait_nodes("ctl", "web1", "web2")

    def interrupt_at(self, situation, command):
        """Kills a process as soon as a file shows that the step has begun. False if it was too late."""
        machine = self.ctl if situation in ("client", "coordinator") else self.app.random.choice(self.workers)
        place = machine.home / "services/.deploy/new" if situation == "installation" else machine.state / "packages/chunks"
        pattern = "*" if situation == "installation" else "*/[0-9a-f]*"
        before = set(place.glob(pattern))
        while not set(place.glob(pattern)) - before:
            if command.poll() is not None:
                return False
            time.sleep(0.002)
        if situation == "client":
            command.kill()
        else:
            machine.stop(signal.SIGKILL)
        return True

    def test_random_edits_arrive_although_each_step_is_interrupted(self):
        self.deploy()
        seen = collections.Counter()
        for situation in ("client", "coordinator", "download", "installation") * 2:
            old = files_of(self.app.folder)
            self.app.edit()
            command = self.laptop.launch(("deploy", "shop", *DEPLOY), {})
            seen[situation] += self.interrupt_at(situation, command)
            for worker in self.workers:
                if not worker.node:
                    self.assertTrue(files_of(worker.home / "services/shop") in (old, files_of(self.app.folder)), situation)
            self.start_all()
            command.wait(120)
            until(lambda: self.ctl.ran_json("deploy", "ls", "shop")["rollout"]["status"] in ("done", "rolled_back"),
                  lambda: self.ctl.ran("deploy", "ls").stdout, 120)
            self.deploy()
            self.check_files()
        self.assertEqual(len(+seen), 4, seen)


if __name__ == "__main__":
    unittest.main()
