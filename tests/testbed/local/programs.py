"""For tests of programs: the files of a service that runs web_program.py, and real servers that read the endpoint files.

    files = program_files(version=2, start_seconds=1)
    proxy = self.enterContext(nginx(folder, upstreams_file, "shop"))

requester.py sends requests to `proxy.url`.
"""

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import threading
from pathlib import Path
from typing import NamedTuple

from testbed.conda import conda_program
from testbed.local.node import PROGRAM, die_with
from testbed.wire import LOOP, free_ports, until

WEB_PROGRAM = Path(__file__).with_name("web_program.py").read_text()
WEB = 'port = "auto"\ncheck = "/health"\nlinger = "1s"\n'


def program_files(program=WEB, top="", arguments=(), is_stateless=True, **options):
    """`program` follows `run` in service.toml, and `top` precedes [program]. `options` are those of web_program.py.

    The program keeps a log in its data folder. `is_stateless` says that this is no data, unless `top` states `stateful`."""
    if is_stateless and "stateful" not in top:
        top = "stateful = false\n" + top
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
    run = json.dumps(["python3", "web.py", *flags, *arguments])
    return {"service.toml": f"{top}\n[program]\nrun = {run}\n{program}\n", "web.py": WEB_PROGRAM}


class Server(NamedTuple):
    process: subprocess.Popen
    url: str
    log: Path


def accepts(port):
    with socket.socket() as client:
        return client.connect_ex((LOOP, port)) == 0


@contextlib.contextmanager
def serving(folder, port, program, *arguments):
    log = folder / f"{Path(program).name}.log"
    found = shutil.which(program, path=os.environ["PATH"] + ":/usr/sbin") or program
    with open(log, "w") as output, subprocess.Popen([found, *arguments], cwd=folder, env={}, stdin=subprocess.DEVNULL,
                                                    stdout=output, stderr=output, start_new_session=True,
                                                    preexec_fn=die_with(os.getpid())) as process:
        try:
            until(lambda: accepts(port) or process.poll() is not None, log.read_text, 90)
            assert process.poll() is None, log.read_text()
            yield Server(process, f"http://{LOOP}:{port}", log)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@contextlib.contextmanager
def reloading(starting, file, number):
    """Starts a server, and signals it whenever `file` changes, as the path unit and the runner do."""
    def watch(loaded):
        while not ended.wait(0.05):
            if (current := file.read_bytes()) != loaded:
                loaded = current
                server.process.send_signal(number)

    ended, watcher = threading.Event(), threading.Thread(target=watch, args=(file.read_bytes(),))
    with starting as server:
        watcher.start()
        try:
            yield server
        finally:
            ended.set()
            watcher.join()


def nginx(folder, file, upstream):
    port, = free_ports(1)
    temporary = "".join(f"{kind}_temp_path {folder}/nginx-temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (config := folder / "nginx-main.conf").write_text(f"""daemon off; pid {folder}/nginx.pid; error_log stderr; events {{}}
        http {{ access_log off; {temporary} include {file};
          server {{ listen {LOOP}:{port}; location / {{ proxy_pass http://{upstream}; proxy_connect_timeout 1s; }} }} }}""")
    return reloading(serving(folder, port, "nginx", "-e", "stderr", "-c", config), file, signal.SIGHUP)


def haproxy(folder, file, relay_port, *earlier_files):
    files = [word for each in (*earlier_files, file) for word in ("-f", each)]
    return reloading(serving(folder, relay_port, "haproxy", "-W", "-db", *files), file, signal.SIGUSR2)


def prometheus(folder, file):
    """/api/v1/targets lists what it has discovered, after up to five seconds."""
    port, = free_ports(1)
    job = {"job_name": "programs", "scrape_interval": "1s", "file_sd_configs": [{"files": [str(file)]}]}
    (config := folder / "prometheus-main.yml").write_text(json.dumps({"scrape_configs": [job]}))
    return serving(folder, port, "prometheus", f"--config.file={config}", f"--web.listen-address={LOOP}:{port}",
                   f"--storage.tsdb.path={folder}/prometheus-data")


def traefik(folder, watched, service):
    """Adds a router for `service` to the directory `watched`, and responds with 404 until it has read that. Needs micromamba."""
    port, = free_ports(1)
    router = {"rule": "PathPrefix(`/`)", "service": service}
    (watched / "router.yml").write_text(json.dumps({"http": {"routers": {"all": router}}}, indent=1))
    return serving(folder, port, conda_program(PROGRAM.parent, "traefik", "3.7"), "--global.checkNewVersion=false",
                   "--global.sendAnonymousUsage=false", f"--entryPoints.web.address={LOOP}:{port}",
                   f"--providers.file.directory={watched}", "--providers.providersThrottleDuration=100ms")
