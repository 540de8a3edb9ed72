"""Deploys the folders of services/examples on machines that are network namespaces, and changes their variables."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import urllib.error
import urllib.request

from testbed import ROOT
from testbed.network.bridge import IP, done
from testbed.network.machines import Machine, NetworkCase, cluster, network_of
from testbed.wire import until

EXAMPLES = ROOT / "services/examples"
MARK = "n0t-f0r-l0gs"  # survives any quoting of the password
ODD_PASSWORD = f" it's \"{MARK}\" \\' $$ $(false) `false` %s %41 :@/#?;*\nпароль\\"


class ExamplesCase(NetworkCase):
    def start(self, *workers: str, spare: tuple[str, ...] = ()) -> None:
        self.net = self.enterContext(cluster("ctl", *workers, spare=spare))
        self.ctl = self.net["ctl"]
        shutil.copytree(EXAMPLES, self.ctl.home, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copytree(ROOT / "packaging/relay", self.ctl.home / "relay")

    def deploy(self, folder: str, *options: str) -> None:
        self.ctl.run("deploy", folder, *options, "--healthy-for", "0s")

    def set_variable(self, name: str, value: str, *options: str, codes: tuple[int, ...] = (0,), watch: str = "0s") -> str:
        code, said = self.ctl.tool(None, "var", "set", name, *options, "--healthy-for", watch, text=value)
        self.assertIn(code, codes, said)
        return said

    def change_shared_password(self, name: str, value: str, *selectors: str) -> None:
        """The steps of docs/guide/variables.md. The node itself restarts a client that was too early."""
        self.set_variable(name, value, *selectors, "--force", codes=(0, 7))
        self.wait_healthy()

    def wait_healthy(self) -> None:
        until(lambda: self.ctl.ran("status", "--check").returncode == 0, lambda: self.ctl.ran("status").stdout, 90)

    def fetch(self, machine: Machine, url: str, body: bytes | None = None) -> tuple[int, bytes]:
        """The status is 0 if there was no response."""
        with network_of(machine):
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, body, 30) as response:
                    return response.status, response.read()
            except urllib.error.HTTPError as error:
                return error.code, error.read()
            except OSError:
                return 0, b""

    def addresses(self, service: str) -> dict[str, str]:
        groups = json.loads(self.ctl.run("endpoints", service, "-o", "prometheus"))
        return {group["labels"]["node"]: group["targets"][0] for group in groups}

    def client(self, *command: str, **variables: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(self.ctl.words(*command[1:], program=command[0]), env=self.ctl.env | variables, cwd="/",
                              capture_output=True, text=True, timeout=60, check=False)

    def assert_password_is_hidden(self) -> None:
        for machine in self.net.all.values():
            self.assertNotIn(MARK, machine.text())
            for pid in done(IP, "netns", "pids", machine.space).split():
                with contextlib.suppress(OSError):
                    self.assertNotIn(MARK.encode(), pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
