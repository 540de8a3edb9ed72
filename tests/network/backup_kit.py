"""A stateful service behind a hub, and a spare machine, for the tests of backups and restores."""

import contextlib
import io
import os
import random
import shutil
import signal
import subprocess
import tarfile

from testbed.network.dial_out import HubCase, hub_cluster
from testbed.wire import until

# It logs its starts and stops beside the data folder. With the file `stubborn` it ignores SIGTERM, and with `broken` it fails.
SCRIPT = """cd "$DATA_DIR"
[ ! -e broken ] || { echo "unreadable database"; exit 1; }
[ -e rows ] || echo first >rows
echo "start $(cat rows)" >>../db.log
trap '[ -e stubborn ] || { echo stop >>../db.log; exit; }' TERM
while :; do [ ! -e busy ] || echo more >>large; sleep 0.05; done
"""
SETTINGS = 'stateful = true\n[timeouts]\nstop = "2s"\n[program]\nrun = ["sh", "db.sh"]\n'
# Its name differs from that of its folder.
LEDGER = """from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "accounts"

    @service_method(public=True)
    async def write(self, text: str) -> None:
        (self.data_dir / "rows").write_text(text)
"""
LARGE = random.Random(1).randbytes(40_000_000)  # more than the buffers on the way can hold


def archive(*entries):
    """Each entry is a name with its content, or with the attributes of another kind of entry."""
    with tarfile.open(fileobj=(out := io.BytesIO()), mode="w") as tar:
        for name, content in entries:
            entry = tarfile.TarInfo(name)
            for key, value in (content if isinstance(content, dict) else {"size": len(content)}).items():
                setattr(entry, key, value)
            tar.addfile(entry, None if isinstance(content, dict) else io.BytesIO(content))
    return out.getvalue()


class BackupCase(HubCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(hub_cluster(hubs=(), edges=("db1",), workers=("db2",)))
        cls.ctl, cls.db1, cls.db2 = cls.net.ctl, cls.net.dial("db1"), cls.net["db2"]
        (folder := cls.ctl.home / "db").mkdir()
        (folder / "service.toml").write_text(SETTINGS)
        (folder / "db.sh").write_text(SCRIPT)
        cls.ctl.run("deploy", "db", "--node", "db1", "--healthy-for", "0s")
        cls.data, cls.file = cls.db1.state / "nodes/8001/data/db", cls.ctl.home / "db.tar"

    def setUp(self):
        self.restore(archive(("rows", b"old\n")))
        shutil.rmtree(self.data / ".p2p-restore", ignore_errors=True)
        self.data.with_name("db.log").write_text("")

    def log(self, machine=None):
        return ((machine or self.db1).state / "nodes/8001/data/db.log").read_text().splitlines()

    def await_log(self, *lines):
        until(lambda: self.log() == list(lines), lambda: f"{self.log()}\n{self.db1.text()[-2000:]}", 60)

    def works(self, *words, code=0):
        ran = self.ctl.ran("service", *words)
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout + ran.stderr

    def restore(self, content, *options, code=0):
        """It accepts an archive without a manifest."""
        (self.ctl.home / "given.tar").write_bytes(content)
        return self.works("restore", "db", "given.tar", "--accept", "data:db", *options, code=code)

    @contextlib.contextmanager
    def piped(self, *words):
        with subprocess.Popen(self.ctl.words("service", *words), cwd=self.ctl.home, env=self.ctl.env, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
            try:
                yield client
            finally:
                client.kill()

    @contextlib.contextmanager
    def stalled_backup(self, *options):
        (self.data / "large").write_bytes(LARGE)
        os.chown(self.data / "large", self.db1.user, self.db1.user)
        with self.piped("backup", "db", "-", *options) as client:
            self.assertTrue(client.stdout.peek(1))
            yield client

    def restart_node(self, meanwhile=lambda: None):
        self.db1.stop(signal.SIGKILL)
        meanwhile()
        self.db1.start("worker", ready=False)
        until(lambda: self.net.answers(self.ctl, "db1"), self.db1.text, 60)
