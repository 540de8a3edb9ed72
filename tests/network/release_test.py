"""`program.release` with real processes: when it runs, what a failure shows, and what becomes of it when nodes die."""

import os
import shutil
import signal
import time
import unittest
import warnings

import p2p_client as p2p
from credentials import request
from testbed.files import find
from testbed.local.programs import program_files
from testbed.network.machines import NetworkCase, cluster, network_of
from testbed.wire import until

SECRET = "hunter2-hunter2"
# It records its start and its end in the folder $NOTES, and meanwhile does what the file `script` says.
RELEASE = """import os, pathlib, sys, time
notes, version = pathlib.Path(os.environ["NOTES"]), pathlib.Path("version").read_text()
def note(event):
    with open(notes / "runs", "a") as file:
        print(event, version, os.uname().nodename, file=file)
def wait():
    (notes / f"pids-{version}").write_text(f"{os.getpid()} {os.getppid()}")
    while not (notes / f"go-{version}").exists():
        time.sleep(0.05)
note("start")
print("migrating to", version, "with", os.environ["PASSWORD"], sys.argv[1:], flush=True)
exec(pathlib.Path("script").read_text())
note("end")
"""
# The build backend of an empty Python package. It keeps pip waiting until the file `go-pip` exists.
SLOW_BACKEND = """import pathlib, time, zipfile
def build_wheel(folder, *_, **__):
    notes, name = pathlib.Path("NOTES"), "slow-1-py3-none-any.whl"
    (notes / "pip").touch()
    while not (notes / "go-pip").exists():
        time.sleep(0.05)
    with zipfile.ZipFile(f"{folder}/{name}", "w") as wheel:
        wheel.writestr("slow-1.dist-info/METADATA", "Metadata-Version: 2.1\\nName: slow\\nVersion: 1\\n")
        wheel.writestr("slow-1.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr("slow-1.dist-info/RECORD", "")
    return name
"""


class ReleaseCommands(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("ctl", "web1", "web2"))
        self.ctl, self.workers = self.net["ctl"], [self.net["web1"], self.net["web2"]]
        (notes := self.net.folder / "notes").mkdir()
        notes.chmod(0o777)
        (notes / "runs").touch()
        (notes / "runs").chmod(0o666)
        self.notes = notes
        self.set_password(SECRET)

    def set_password(self, value):
        code, said = self.ctl.tool(None, "var", "set", "PASSWORD", "--for", "shop", "--node", "web1,web2", "--healthy-for", "0s",
                                   text=value)
        self.assertEqual(code, 0, said)

    def files(self, version, script="", timeout="2m"):
        program = (f'port = "auto"\nlinger = "0s"\nenv.NOTES = "{self.notes}"\nrelease_timeout = "{timeout}"\n'
                   'release = ["python3", "release.py", "it\'s $HOME", "${DATA_DIR}"]')
        return program_files(program, top='vars.PASSWORD = "PASSWORD"', version=version) | {
            "release.py": RELEASE, "version": str(version), "script": script}

    def write(self, *args, **options):
        (folder := self.ctl.home / "shop").mkdir(exist_ok=True)
        for name, text in self.files(*args, **options).items():
            (folder / name).write_text(text)
        return folder

    def said(self, *words, status=0):
        ran = self.ctl.ran(*words)
        self.assertEqual(ran.returncode, status, f"{ran.stdout}\n{ran.stderr}")
        self.assertNotIn(SECRET, ran.stdout + ran.stderr)
        return ran.stdout + ran.stderr

    def deploy(self, *options, status=0, where=("--role", "worker")):
        return self.said("deploy", "shop", *where, "--healthy-for", "0s", "--yes", *options, status=status)

    def runs(self):
        return (self.notes / "runs").read_text().splitlines()

    def events(self):
        """The starts and stops of all copies."""
        return [f"{' '.join(line.split()[:2])} {worker.name}" for worker in self.workers
                for file in find(worker.state, "shop/events") for line in file.read_text().splitlines()]

    def begin(self, version):
        """Returns the pids of its release command and of that one's parent, once it waits."""
        self.write(version, "wait()")
        self.deploy("--detach")
        file = self.notes / f"pids-{version}"
        return [int(pid) for pid in until(lambda: file.exists() and file.read_text().split(), self.ctl.text, 60)]

    def test_it_runs_once_before_each_new_version_and_a_failure_changes_no_copy(self):
        self.write(1, "assert not os.listdir(os.environ['DATA_DIR']) and sys.argv[2] == os.environ['DATA_DIR']")
        self.assertRegex(self.deploy("--dry-run"), "release +`python3 release.py .*` runs once on web1")
        self.assertRegex(self.deploy("--copies", "1"), r"""(?s)migrating to 1 with \*\*\* \["it's \$HOME".*succeeded on web1""")
        self.deploy("--copies", "2")
        self.said("service", "restart", "shop", "--node", "web1")
        self.set_password(SECRET + "!")
        self.write(2)
        self.deploy("--canary", where=("--node", "web2"))
        self.deploy()
        self.said("deploy", "rollback", "shop", "--yes")
        self.assertEqual(self.runs(), ["start 1 web1", "end 1 web1", "start 2 web2", "end 2 web2"])
        self.set_password(SECRET)

        before = self.events()
        self.write(3, "sys.exit('no such table: orders')")
        self.assertRegex(self.deploy(status=7), r"(?s)migrating to 3 with \*\*\*.*no such table: orders.*no copy has changed")
        self.assertIn("no such table: orders", self.said("deploy", "ls"))
        self.assertRegex(self.said("audit", "--action", "deploy.release"), "failed .*shop.*exit code 1")
        (self.ctl.home / "cluster.toml").write_text(
            'format = 1\n[deployments.shop]\nfolder = "shop"\nselect = { role = "worker" }\ncopies = 2\n')
        self.assertRegex(self.said("apply", "cluster.toml", "--yes", status=7), "(?s)runs once on web1.*migrating to 3")

        self.write(4, "print('many\\n' * 5000); wait()", timeout="2s")
        said = self.deploy(status=7)
        self.assertRegex(said, r"(?s)lines not shown.*the whole output is in \S+ on web1.*time.*no copy has changed")
        log, = find(self.workers[0].state, "releases/shop.log")
        self.assertRegex(log.read_text(), r"^migrating to 4 with \*\*\* .*\n(many\n){5000}")
        self.assertFalse(os.path.exists("/proc/" + (self.notes / "pids-4").read_text().split()[0]))

        key = self.ctl.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()
        self.enterContext(warnings.catch_warnings(action="ignore", category=p2p.ClusterWarning))  # of the shared account
        with network_of(self.ctl), p2p.Cluster(environ={"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": key}) as client:
            with self.assertRaisesRegex(p2p.PartialFailure, r"migrating to 5 with \*\*\*"):
                client.deploy(self.write(5, "sys.exit(3)"), same_nodes=True)
            self.assertEqual(self.events(), before)
            release = client.deploy(self.write(6), same_nodes=True, healthy_for=0).release
        self.assertEqual((release.status, release.node), ("done", "web1"))
        self.assertIn("started 6 web2", self.events())

    def test_it_never_runs_twice_or_beside_another_when_nodes_die(self):
        web1, web2 = self.workers
        self.begin(1)
        self.write(2)
        self.assertIn("is in progress", self.deploy(status=1))
        for machine, role in ((self.ctl, "coordinator"), (web1, "worker")):
            machine.stop(signal.SIGKILL)
            machine.start(role)
        self.ctl.wait_nodes("ctl", "web1", "web2")
        self.assertEqual(self.events(), [])
        (self.notes / "go-1").touch()
        self.assertRegex(self.said("deploy", "watch", "shop"), "(?s)migrating to 1.*succeeded on web1")
        before = self.events()

        # The machine loses power.
        pids = self.begin(2)
        web1.stop(signal.SIGKILL)
        for pid in reversed(pids):
            os.kill(pid, signal.SIGKILL)
        web1.start("worker")
        self.assertRegex(self.said("deploy", "watch", "shop", status=7), "is unknown: .*check what it has done")
        self.assertEqual([each for each in self.events() if each.split()[1] != "1"], [])

        # A rollback stops the command before another one can start.
        pid, _ = self.begin(3)
        self.said("deploy", "rollback", "shop", "--yes")
        self.assertFalse(os.path.exists(f"/proc/{pid}"))

        # Its node stays down, while the command continues.
        self.begin(4)
        self.addCleanup((self.notes / "go-4").touch)
        web1.stop(signal.SIGKILL)
        self.assertIn("has not responded", self.said("deploy", "watch", "shop", status=7))
        self.write(5)
        self.assertIn("may still be running on web1", self.deploy(status=1))
        web1.start("worker")
        until(lambda: self.ctl.ran("deploy", "shop", "--same-nodes", "--dry-run").returncode == 0, self.ctl.text, 60)
        self.assertEqual([each for each in self.events() if each.endswith("web2")], before[1:])

        # All of its machines are off.
        for worker in self.workers:
            worker.stop()
        self.ctl.wait_nodes("ctl")
        self.assertIn("the rollout waits", self.deploy("--detach", where=(), status=7))
        web2.start("worker")
        self.assertIn("succeeded on web2", self.said("deploy", "watch", "shop", status=7))  # web1 is still off
        self.assertEqual(self.runs(), ["start 1 web1", "end 1 web1", "start 2 web1", "start 3 web1", "start 4 web1",
                                       "start 5 web2", "end 5 web2"])

    def test_a_suspended_task_is_killed_and_the_log_belongs_to_the_last_run(self):
        web1 = self.workers[0]
        self.write(1, "import signal\n"
                      "task = pathlib.Path(f'/proc/{os.getppid()}')\n"
                      "while b'--in-service' not in (task / 'cmdline').read_bytes():\n"
                      "    task = task.with_name((task / 'stat').read_text().rsplit(')')[1].split()[1])\n"
                      "time.sleep(1); os.kill(int(task.name), signal.SIGSTOP); wait()", timeout="5s")
        self.addCleanup((self.notes / "go-1").touch)
        self.deploy("--detach")
        until(lambda: "and was killed" in self.ctl.ran("deploy", "ls").stdout, web1.text, 120)
        self.said("deploy", "watch", "shop", status=7)
        until(lambda: not os.path.exists("/proc/" + (self.notes / "pids-1").read_text().split()[0]), web1.text)
        log, = find(web1.state, "releases/shop.log")

        (self.write(2) / "release.py").write_text("")
        self.deploy()
        self.assertFalse(log.exists())
        self.write(3)
        self.deploy()
        self.assertIn("migrating to 3", log.read_text())
        self.said("deploy", "rm", "shop", "--yes")
        until(lambda: not log.exists(), web1.text)

    def test_it_does_not_start_if_it_is_cancelled_while_pip_runs(self):
        folder = self.write(1)
        (folder / "requirements.txt").write_text("--no-index\n./slow\n")
        (folder / "slow").mkdir()
        (folder / "slow/pyproject.toml").write_text(
            '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n')
        (folder / "slow/backend.py").write_text(SLOW_BACKEND.replace("NOTES", str(self.notes)))
        self.addCleanup((self.notes / "go-pip").touch)
        web1 = self.workers[0]
        self.deploy("--detach")
        until((self.notes / "pip").exists, web1.text, 120)
        self.said("deploy", "rollback", "shop", "--yes", "--detach")
        time.sleep(3)  # until web1 has the table
        (self.notes / "go-pip").touch()
        until(lambda: "stopped while its environment was being prepared" in web1.text(), web1.text, 60)
        self.assertEqual(self.runs(), [])

    def test_it_does_not_fill_the_folder_of_a_stateful_copy_that_has_lost_its_data(self):
        def deploy(version, status):
            settings = self.write(version, "pathlib.Path(os.environ['DATA_DIR'], 'tables').touch()") / "service.toml"
            settings.write_text(settings.read_text().replace("stateful = false", "stateful = true"))
            return self.deploy(where=("--node", "web1"), status=status)

        web1 = self.workers[0]
        deploy(1, 0)
        self.said("drain", "web1", "--dry-run", "--accept", "outage")  # a plan looks at the data
        tables, = find(web1.state, "shop/tables")
        web1.stop()
        shutil.rmtree(tables.parent)
        web1.start("worker")
        until(lambda: "had data" in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status"), 60)
        self.assertIn("data on this machine is missing", deploy(2, 7))
        self.assertEqual(self.runs(), ["start 1 web1", "end 1 web1"])

        # A version without `stateful` is refused. While the machine is off, nobody can know, so `status` reports the loss.
        unstated = program_files('port = "auto"', is_stateless=False, version=3)
        (self.ctl.home / "shop/service.toml").write_text(unstated["service.toml"])
        self.assertIn("accept-loss shop --node web1", self.deploy(where=("--same-nodes",), status=1))
        web1.stop()
        self.ctl.wait_nodes("ctl", "web2")
        self.ctl.ran("deploy", "shop", "--same-nodes", "--yes", "--detach")
        web1.start("worker")
        until(lambda: "data_lost" in self.ctl.ran("status", "-o", "json").stdout, lambda: self.ctl.ran("status"), 60)

    def test_it_is_not_skipped_silently_for_a_folder_or_a_package_that_no_plan_has_seen(self):
        web1, web2 = self.workers
        web1.serve("shop", self.files(1))
        until(lambda: "program.release is not run for a folder" in web1.text(), web1.text, 30)

        web2.stop()
        self.ctl.wait_nodes("ctl", "web1")
        folder = self.write(2)
        package = self.ctl.json("deploy", "shop", "--node", "web2", "--dry-run")["package"]
        self.ctl.token = self.ctl.run("token", "issue", "--role", "admin").strip()
        body = {"service": "shop", "package": package, "select": {"nodes": ["web2"]}, "accept": ["data"]}
        response = request(self.ctl, "POST", "/deployments", body)
        self.assertLess(response.status, 300, response)
        folder.rename(folder.with_name("till"))
        self.said("deploy", "till", "--node", "ctl", status=7)  # uploads the package; it lacks its variable there
        web2.start("worker")
        until(lambda: "program.release has not run" in self.ctl.run("deploy", "ls"), lambda: self.ctl.run("deploy", "ls"), 60)
        self.assertFalse((web2.home / "services/shop").exists())
        self.assertEqual(self.runs(), [])


if __name__ == "__main__":
    unittest.main()
