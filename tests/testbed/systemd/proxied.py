"""Programs behind nginx on machines: shared by programs_test.py, the tutorial's test and the benchmark."""

import json
import subprocess
import sys

from testbed.local.programs import program_files
from testbed.local.requester import Requester
from testbed.systemd.images import ROOT
from testbed.systemd.machines import wait_for

UPSTREAMS = "/var/lib/p2p_admin-endpoints/nginx.conf"


class Requests(Requester):
    """Continuous requests from a machine's network."""

    def __init__(self, machine, url):
        super().__init__(url)
        self.command = [*machine.network.enter, sys.executable, "-B", ROOT / "tests/testbed/local/requester.py", url]

    def results(self):
        with subprocess.Popen(self.command, stdout=subprocess.PIPE) as process:
            for line in process.stdout:
                yield json.loads(line)
                if self._ended.is_set():
                    process.kill()

    def next(self, count=20):
        """Waits for that many further good responses, and returns them."""
        first = len(self.responses)
        wait_for(lambda: f"responses from {self.url}: {self.failures[-1:]}", lambda: len(self.responses) >= first + count)
        return self.responses[first:]


def write_program(machine, folder, *settings, **options):
    for name, text in program_files(*settings, **options).items():
        machine.put(f"{folder}/{name}", text)


def location(service):
    return f"location /{service}/ {{ proxy_pass http://p2p-{service}/; proxy_connect_timeout 1s; }}"


def start_nginx(ctl, proxy, *services):
    """Serves each as http://127.0.0.1/SERVICE/ on `proxy`, also after a reboot."""
    node = "coordinator-8001" if proxy is ctl else proxy.name
    ctl.run(f"p2p_admin config set endpoints.write=true endpoints.expect={','.join(services)} --node {node} --yes")
    wait_for("the upstreams", lambda: proxy.run(f"grep p2p-{services[0]} {UPSTREAMS}"))
    proxy.put("/etc/nginx/sites-enabled/default", f"server {{ {' '.join(map(location, services))} }}\n")
    proxy.run("systemctl start p2p-admin-nginx && systemctl enable --now nginx p2p-admin-nginx.path")
