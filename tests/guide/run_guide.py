"""Runs a page of the manual as a test: executes its commands, compares their output, and compiles and loads its services.

    tests/run.py tests/guide/run_guide.py docs/guide/first-steps.md [--verbose]

Each page gets a temporary folder, which is also its home directory and contains the link ./p2p_admin. The page starts its
own nodes: a coordinator first, then any workers. The ports 8001 to 8003 are replaced by free ones. Fenced blocks are
processed in order, and indented blocks are ignored. $CHECKOUT is the repository.

    ```console   Lines that start with `$ ` are commands (a trailing \\ continues one); the others are the expected output.
                 Each command must exit with status 0, so append `; echo $?` to show another status.
    ```sh        A script in which every command must succeed.
    ```cpp       A whole service (with EXPORT_SERVICE) becomes services/<SERVICE_NAME>/main.cpp. It must run if there is a
                 node, and otherwise pass `p2p_admin lint`. Other code is linted as the body of a class Run.
    ```python    A main.py, which must pass `p2p_admin lint`.
    ```toml      Must be valid TOML; likewise ```json.
    ```text      Is not checked, and neither is yaml.

The expected output must match exactly, with these exceptions:

  * If a command shows no output, its output is not compared.
  * `...` matches any text, including line breaks.
  * The number of spaces between columns may differ, and so may clock times, timestamps, measured durations (`0.3 ms`,
    `2.1 s`) and process ids.
  * Standard error may be omitted, or shown before, after or between the lines of standard output.

A comment on the line before a block changes how it is treated:

    <!-- guide: background -->              The command starts a node, which keeps running. The next block runs when the
                                            node is ready and all running nodes know about it. A coordinator with
                                            `--listen 0.0.0.0` begins network mode, which has users, labels and rules.
    <!-- guide: file services/a/x.toml -->  The block is written to this file. If that changes a service, the next block
                                            runs when the node has loaded it.
    <!-- guide: varies k7m2xq "4s ago" -->  These values in the expected output differ from run to run. Each matches any
                                            text within a line.

Any other language or directive is an error, so that nothing is skipped by mistake.
"""

import argparse
import contextlib
import ctypes
import difflib
import http.client
import json
import os
import pathlib
import re
import secrets
import select
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time

import tomllib
from testbed.crashes import crash_report

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("P2P_ADMIN", ROOT / "p2p_admin")).resolve()
QUICK_COMPILER = ROOT / "tests/testbed/local/quick_compiler.py"
STAND_INS = ROOT / "tests/guide/programs"  # for what a machine of the guides has: systemd
MANY = 5  # blocks in C++: a page with fewer is compiled as for its readers
COMMAND_SECONDS, READY_SECONDS, SETTLE_SECONDS, NOTICED_SECONDS = 120, 90, 180, 10
FENCE = re.compile(r"^(?P<mark>```|~~~)(?P<language>[^\n]*)\n(?P<text>.*?)^(?P=mark)[ \t]*$", re.M | re.S)
DIRECTIVE = re.compile(r"^<!-- guide: (?P<words>.*?) -->\s*\Z", re.M)
STATED = re.compile(r"(?<![\w.])800[123](?!\w)|(?<=coordinator-)8001|(?<=worker-)800[23]")
VOLATILE = (r"\d{4}-\d\d-\d\dT[\d:.]+Z", r"\d\d:\d\d:\d\d", r"(?:\d+(?:\.\d+)? ms|\d+\.\d s)\b", r"pid \d+")
KEPT = ("PATH", "LANG", "LC_ALL", "TERM", "TMPDIR", "ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS", "LSAN_OPTIONS")


class Wrong(Exception):
    """What the guide says is not so."""


class Block:
    def __init__(self, page, match):
        before = page[: match.start()]
        self.line = before.count("\n") + 1
        self.language = match["language"].strip()
        self.text = match["text"]
        found = DIRECTIVE.search(before[before.rfind("\n\n") + 1 :])
        self.words = shlex.split(found["words"]) if found else []

    @property
    def background(self):
        return self.words == ["background"]

    @property
    def file(self):
        return self.words[1] if len(self.words) == 2 and self.words[0] == "file" else None

    @property
    def varying(self):
        return self.words[1:] if self.words[:1] == ["varies"] else []

    def check(self):
        if self.language not in ("console", "sh", "cpp", "python", "toml", "text", "json", "yaml") and not self.file:
            raise Wrong(f"a block in '{self.language}' is none of console, sh, cpp, python, toml, json, yaml, text")
        if self.words and not (self.background or self.file or self.varying):
            raise Wrong(f"'guide: {' '.join(self.words)}' is not known")
        for value in self.varying:
            if value not in self.text:
                raise Wrong(f"'guide: varies' names '{value}', which is not in the block")


def blocks_of(page):
    return [Block(page, match) for match in FENCE.finditer(page)]


def steps_of(text):
    """[(command, what it prints)] of a console block."""
    steps = []
    for line in text.splitlines():
        if line.startswith("$ "):
            steps.append([line[2:], []])
        elif not steps:
            raise Wrong(f"a console block begins with a command, not with: {line}")
        elif not steps[-1][1] and steps[-1][0].endswith("\\"):
            steps[-1][0] += "\n" + line
        else:
            steps[-1][1].append(line)
    return [(command, "\n".join(shown).strip("\n")) for command, shown in steps]


def fits(shown, printed, varying=()):
    """Whether a text is the expected one, with the exceptions listed at the top of this file."""
    rules = [(r"\.\.\.", r"[\s\S]*?")]  # (what the page shows, what may be printed in its place)
    rules += [(rf"(?<![\w.]){re.escape(value)}(?!\w)", r".+?") for value in varying]
    rules += [(pattern, pattern) for pattern in (*VOLATILE, r"(?<=\S)  +")]
    pieces = re.compile("|".join(f"({pattern})" for pattern, _ in rules) + "|.", re.S)
    expected = pieces.sub(lambda piece: rules[piece.lastindex - 1][1] if piece.lastindex else re.escape(piece[0]), shown)
    return re.fullmatch(expected, printed) is not None


def interleaves(shown, first, second, varying):
    """Whether the lines `shown` are those of two streams, each in its own order."""
    if not shown:
        return not first and not second
    return any(one and fits(shown[0], one[0], varying) and interleaves(shown[1:], one[1:], other, varying)
               for one, other in ((first, second), (second, first)))


def shows(shown, output, talk, varying):
    """Whether the page shows what a command wrote to stdout (`output`) and stderr (`talk`)."""
    return (any(fits(shown, printed, varying) for printed in (output, joined(output, talk), joined(talk, output)))
            or interleaves(shown.splitlines(), output.splitlines(), talk.splitlines(), varying))


def joined(*texts):
    return "\n".join(text for text in texts if text)


class Shell:
    """A bash that keeps its folder and variables from block to block. Commands have no stdin."""

    def __init__(self, folder, environment):
        self.talk = folder / ".talk"
        self.process = subprocess.Popen(
            ["bash", "--norc", "--noprofile"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            cwd=folder,
            env=environment,
            start_new_session=True,
        )

    def run(self, text, script=False):
        """(exit code, what went to stdout, to stderr). A script ends at its first failure."""
        mark = "end-" + secrets.token_hex(8)
        strict = ("set -e\n", "set +e\n") if script else ("", "")
        whole = f"{{\n{strict[0]}{text}\n{strict[1]}}} </dev/null 2>{self.talk}\nprintf '\\n{mark} %s\\n' $?\n"
        self.process.stdin.write(whole.encode())
        self.process.stdin.flush()
        code, output = self.until(re.compile(rb"\n" + mark.encode() + rb" (\d+)\n"), text)
        return code, output, self.talk.read_text(errors="replace")

    def until(self, mark, text):
        output, end = b"", time.monotonic() + COMMAND_SECONDS
        while not (found := mark.search(output)):
            left = end - time.monotonic()
            if left <= 0 or not select.select([self.process.stdout], [], [], left)[0]:
                raise Wrong(f"it did not end within {COMMAND_SECONDS} s: {text}\n{output.decode(errors='replace')}")
            more = os.read(self.process.stdout.fileno(), 65536)
            if not more:
                return self.process.wait(10) or 1, output.decode(errors="replace")
            output += more
        return int(found[1]), output[: found.start()].decode(errors="replace")

    def close(self):
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:  # a script's failure has ended it
            pass
        for pipe in (self.process.stdin, self.process.stdout):
            pipe.close()
        self.process.wait(10)


def free_ports(*names):
    """{name: a port}, in the order of ids in lists. The kernel does not reuse a port that was just closed for a while."""
    with contextlib.ExitStack() as probes:
        sockets = [probes.enter_context(socket.socket()) for _ in names]
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        return dict(zip(names, sorted((one.getsockname()[1] for one in sockets), key=str)))


def end(node):
    node.terminate()
    try:
        node.wait(30)
    except subprocess.TimeoutExpired:
        node.kill()
        node.wait(10)


class Guide:
    def __init__(self, path, verbose):
        self.page, self.path, self.verbose = path.read_text(encoding="utf-8"), path, verbose
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="p2p-guide-"))
        self.folder.chmod(0o700)
        (self.folder / "p2p_admin").symlink_to(PROGRAM)
        self.ports = free_ports("8001", "8002", "8003")
        self.port = self.ports["8001"]
        self.workers, self.ports_of_workers = [], []
        self.logs = {}  # of each node's process
        self.shell = Shell(self.folder, self.environment())
        self.node = self.token = self.tls = None

    def environment(self):
        clean = {name: os.environ[name] for name in KEPT if name in os.environ}
        clean["PATH"] = f"{PROGRAM.parent}:{STAND_INS}:{clean.get('PATH', '/usr/bin:/bin')}"
        clean.update(HOME=str(self.folder), P2P_COORD=f"127.0.0.1:{self.port}", NO_COLOR="1", no_proxy="127.0.0.1")
        clean["ANSIBLE_COLLECTIONS_PATH"] = str(PROGRAM.parent / "share/ansible/collections")
        clean["REDIS_URL"] = ""  # the default would reach a Redis that happens to run on this machine
        clean["CHECKOUT"] = str(ROOT)
        if "p2p_client" in self.page:  # as if it were installed
            clean.update(PYTHONPATH=str(ROOT / "sdk/client"), PYTHONDONTWRITEBYTECODE="1")
        if self.page.count("\n```cpp\n") > MANY:
            clean["P2P_SERVICES_COMPILER"] = str(QUICK_COMPILER)
        return clean

    def close(self):
        """Returns the reports of nodes that have crashed."""
        crashes = ""
        for node, log in reversed(self.logs.items()):
            end(node)
            crashes += crash_report(node.returncode, log.read_text(errors="replace"))
        self.shell.close()
        shutil.rmtree(self.folder, ignore_errors=True)
        return crashes

    def run(self):
        """Raises Wrong with the place. The number of blocks."""
        blocks = blocks_of(self.page)
        for block in blocks:
            try:
                block.check()
                self.take(block)
            except Wrong as wrong:
                log = self.folder / "node.log"
                tail = "\nthe node's log ends with:\n" + log.read_text()[-3000:] if log.exists() else ""
                raise Wrong(f"{self.path}:{block.line}: {wrong}{tail}") from None
        return len(blocks)

    def take(self, block):
        if block.file:
            said = self.said()
            self.put(self.folder / block.file, block.text)
            self.settle({block.file}, said=said)
        elif block.background:
            self.start(block)
        elif block.language == "console":
            for command, shown in steps_of(block.text):
                self.step(command, shown, varying=block.varying)
        elif block.language == "sh":
            self.step(block.text, "", script=True)
        elif block.language == "cpp":
            self.compile(block)
        elif block.language == "python":
            self.lint("main.py", block.text)
        elif block.language == "toml":
            self.parse(tomllib.loads, block)
        elif block.language == "json":
            self.parse(json.loads, block)

    def parse(self, reader, block):
        try:
            reader(block.text)
        except ValueError as error:
            raise Wrong(f"is no {block.language}: {error}") from None

    # ---- commands

    def step(self, command, shown, script=False, varying=()):
        before, seen = self.programs(), self.versions()
        code, output, talk = self.shell.run(self.meant(command), script)
        output, talk = self.as_written(output), self.as_written(talk)
        if self.verbose:
            print(f"$ {command}\n{joined(output, talk)}")
        if code != 0:
            raise Wrong(f"ended with {code}: {command}\n{joined(output, talk)}")
        if shown and not shows(shown, output, talk, varying):
            printed = joined(output, talk)
            diff = difflib.unified_diff(shown.splitlines(), printed.splitlines(), "expected", "printed", lineterm="")
            raise Wrong(f"{command}\n" + "\n".join(diff))
        after = self.programs()
        self.settle({name for name, stamp in after.items() if before.get(name) != stamp},
                    {name: seen.get(name) for name, (code, _) in after.items() if before.get(name, ("",))[0] != code})

    def as_written(self, text):
        """With the ports and the home directory of the page, without trailing blanks."""
        for name, port in self.ports.items():
            text = text.replace(str(port), name)
        text = text.replace(str(self.folder), "/home/you")
        return "\n".join(line.rstrip() for line in text.strip("\n").splitlines())

    def meant(self, text):
        return STATED.sub(lambda stated: str(self.ports[stated[0]]), text)

    def start(self, block):
        command = self.meant(block.text.strip().removeprefix("$ "))
        words = re.match(r"(?:\./)?p2p_admin (coordinator|worker)\b", command)
        if not words or (words[1] == "coordinator") == bool(self.node):
            raise Wrong("a guide starts one coordinator, and then perhaps workers")
        _, folder, _ = self.shell.run("pwd")
        if words[1] == "worker":
            port = re.search(r"--port (\d+)", command)
            if not port:
                raise Wrong("a worker of a guide says its --port")
            node = self.launch("exec " + command, folder.strip(), f"node-{port[1]}.log")
            self.workers.append(node)
            self.ports_of_workers.append(int(port[1]))
            self.ready(node, int(port[1]))
            self.until(self.all_know_all, "the nodes do not know one another", READY_SECONDS, node)
            return self.until(lambda: self.knows_services_of(int(port[1])), "its services are not known", SETTLE_SECONDS, node)
        self.services = pathlib.Path(folder.strip()) / "services"
        if "--listen 0.0.0.0" in command:  # its CA does not exist yet, and the runner connects only to loopback
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        command = f"exec {words[0]} --port {self.port}{command.removeprefix(words[0])}"
        self.node = self.launch(command, folder.strip(), "node.log")
        return self.ready(self.node, self.port)

    def launch(self, command, folder, log):
        with open(self.folder / log, "wb") as output:
            node = subprocess.Popen(
                ["bash", "-c", command], cwd=folder, env=self.environment(), stdin=subprocess.DEVNULL,
                stdout=output, stderr=output,
            )
        self.logs[node] = self.folder / log
        return node

    def ready(self, node, port):
        self.until(lambda: self.ask("GET", "/readyz", port=port)[0] == 200, "the node is not ready", READY_SECONDS, node)

    def all_know_all(self):
        """Whether every running node lists all others: gossip takes a moment to reach all of them."""
        living = [port for node, port in zip([self.node, *self.workers], [self.port, *self.ports_of_workers])
                  if node.poll() is None]
        return all(self.members(port) >= len(living) for port in living)

    def knows_services_of(self, port):
        """Whether that worker has started its Python services, and the coordinator lists them."""
        if not any(self.services_folder().glob("*/main.py")):
            return True
        own = self.services_now(port)
        if any(entry["status"] == "starting" for entry in own.values()):
            return False
        running = {name for name, entry in own.items() if entry["status"] == "running"}
        rows = json.loads(self.ask("GET", "/cluster/nodes", token=self.own_token())[1])["nodes"]
        return any(row["port"] == port and running <= set(row["services"]) for row in rows)

    def members(self, port):
        status, body = self.ask("GET", "/health", token=self.tls and self.own_token(), port=port)
        return json.loads(body)["active_nodes"] if status == 200 else 0

    # ---- the node

    def ask(self, verb, path, body=None, token=None, port=None):
        address = ("127.0.0.1", port or self.port)
        connection = (http.client.HTTPSConnection(*address, timeout=10, context=self.tls) if self.tls
                      else http.client.HTTPConnection(*address, timeout=10))
        headers = {"Content-Type": "application/json"} if body else {}
        if token:
            headers["Authorization"] = "Bearer " + token
        try:
            connection.request(verb, path, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read()
        except OSError:
            return 0, b""
        finally:
            connection.close()

    def until(self, holds, otherwise, seconds, node=None):
        node, deadline = node or self.node, time.monotonic() + seconds
        while not holds():
            if node.poll() is not None:
                raise Wrong(f"the node ended with {node.returncode}")
            if time.monotonic() > deadline:
                raise Wrong(otherwise() if callable(otherwise) else otherwise)
            time.sleep(0.05)

    def own_token(self):
        if self.token is None and self.tls:
            self.token = self.shell.run("p2p_admin token issue -q")[1].strip()
        elif self.token is None:
            self.token = json.loads(self.ask("POST", "/auth/token", '{"node_id": "guide"}')[1])["access_token"]
        return self.token

    def services_now(self, port=None):
        return json.loads(self.ask("GET", "/local/services", token=self.own_token(), port=port)[1])["services"]

    def programs(self):
        """{folder of a service: (its code, stamp of all that lies in it)}."""
        stamps = {}
        folder = self.services_folder()
        for main in [*folder.glob("*/main.cpp"), *folder.glob("*/main.py"), *folder.glob("*/*.so")]:
            files = sorted(p for p in main.parent.rglob("*") if p.is_file())
            code = b"".join(p.read_bytes() for p in files if p.suffix in (".cpp", ".hpp", ".py", ".so"))
            stamps[main.parent.name] = code, tuple((str(p), p.stat().st_mtime_ns, p.stat().st_size) for p in files)
        return stamps

    def versions(self):
        """{service: which version of it runs, and what became of the last one that did not}."""
        if self.node is None or self.node.poll() is not None:
            return {}
        return {name: (entry.get("generation"), entry.get("update", entry.get("reason")))
                for name, entry in self.services_now().items()}

    def said(self):
        """How much the node's log holds."""
        log = self.folder / "node.log"
        return log.stat().st_size if log.exists() else 0

    def settle(self, changed, outdated=(), said=None):
        """Until the node has looked at what changed in its services: a reader is slower than it is. `outdated`: the
        versions of those whose code is other now, which the node is sure to judge. `said`: where its log ended before
        the change, if it is one that the log tells of (for NOTICED_SECONDS; perhaps it has changed nothing)."""
        names = {name.split("/")[1] if "/" in name else name for name in changed}
        names = {name for name in names if any((self.services_folder() / name).glob("main.*"))}
        if self.node is None or not names:
            return
        begin = time.monotonic()
        quiet_since = [begin, None]

        def noticed():
            with open(self.folder / "node.log", "rb") as log:
                log.seek(said)
                more = log.read().decode(errors="replace")
            return all(f"{name}: " in more or f"ing {name}" in more for name in names)

        def settled():
            if said is not None and not noticed() and time.monotonic() - begin < NOTICED_SECONDS:
                return False
            versions = self.versions()
            if any(name in names and versions.get(name) == before for name, before in dict(outdated).items()):
                return False
            now = {name: self.services_now().get(name) for name in names}
            if any(entry is None or entry["status"] in ("starting", "stopping") for entry in now.values()):
                quiet_since[:] = [time.monotonic(), now]
            seen = {name: (e or {}).get("generation") for name, e in now.items()}, [
                (e or {}).get("update", (e or {}).get("reason")) for e in now.values()]
            if quiet_since[1] != seen:
                quiet_since[:] = [time.monotonic(), seen]
            return time.monotonic() - quiet_since[0] > 1.5 and self.idle()

        self.until(settled, lambda: f"the node does not come to rest: {self.services_now()}", SETTLE_SECONDS)

    def services_folder(self):
        return getattr(self, "services", self.folder / "services")

    def idle(self):
        """No compiler runs below the node."""
        threads = pathlib.Path(f"/proc/{self.node.pid}/task").glob("*/children")  # each lists what it has started
        return not any("clang" in self.name_of(pid) for thread in threads for pid in self.read(thread).split())

    def name_of(self, pid):
        return self.read(pathlib.Path(f"/proc/{pid}/comm"))

    @staticmethod
    def read(path):
        try:
            return path.read_text()
        except OSError:  # it has ended meanwhile
            return ""

    # ---- code

    @staticmethod
    def put(path, text):
        """In one step, as a careful editor saves."""
        path.parent.mkdir(parents=True, exist_ok=True)
        aside = path.parent / f".{path.name}.new"
        aside.write_text(text, encoding="utf-8")
        aside.chmod(0o644)
        aside.rename(path)

    def compile(self, block):
        name = re.search(r'SERVICE_NAME\s*=\s*"([^"]+)"', block.text)
        whole = "EXPORT_SERVICE" in block.text
        if whole and not name:
            raise Wrong("a whole service names itself: SERVICE_NAME")
        if whole and self.node:
            before = self.versions()
            self.put(self.services_folder() / name[1] / "main.cpp", block.text)
            self.settle({name[1]}, {name[1]: before.get(name[1])})
            entry = self.services_now()[name[1]]
            if entry["status"] != "running" or "update" in entry:
                raise Wrong(f"{name[1]} does not run: {entry}")
            return
        place = self.folder / "lint" / (name[1] if whole else "fragment")
        shutil.rmtree(place.parent, ignore_errors=True)
        for contract in self.services_folder().glob("*/api.hpp"):
            self.put(place.parent / contract.parent.name / contract.name, contract.read_text())
        self.lint("main.cpp", block.text if whole else as_service(block.text), place)

    def lint(self, file, text, place=None):
        place = place or self.folder / "lint" / "script"
        self.put(place / file, text)
        done = subprocess.run(
            [PROGRAM, "lint", place], env=self.environment(), capture_output=True, text=True, timeout=COMMAND_SECONDS,
            check=False,
        )
        if done.returncode != 0:
            raise Wrong(f"lint finds fault with it:\n{done.stdout}{done.stderr}")


def as_service(inside):
    includes = "".join(line + "\n" for line in inside.splitlines() if line.startswith("#include"))
    body = "\n".join(line for line in inside.splitlines() if not line.startswith("#include"))
    return (f"#include <p2p/service.hpp>\n{includes}using namespace p2p;\n"
            f"class Run : public BaseService {{\n public:\n{body}\n}};\nEXPORT_SERVICE(Run)\n")


def leave_hosts_network():
    """A node in network mode listens on all addresses, so it gets a network that has only loopback."""
    new_network = 0x40000000
    if ctypes.CDLL(None).unshare(new_network) != 0:
        print("skipped: a page in network mode needs root, for a network of its own")
        sys.exit(77)
    subprocess.run([shutil.which("ip", path="/usr/sbin:/sbin:/usr/bin"), "link", "set", "lo", "up"], check=True)


def main():
    parser = argparse.ArgumentParser(description="runs a guide")
    parser.add_argument("guide", type=pathlib.Path)
    parser.add_argument("--verbose", action="store_true")
    asked = parser.parse_args()
    if not os.access(PROGRAM, os.X_OK):
        sys.exit(f"{PROGRAM} is missing: build it, or name it in P2P_ADMIN")
    if re.search(r"guide: background -->\n```sh\n.*--listen 0\.0\.0\.0", asked.guide.read_text()):
        leave_hosts_network()
    if "--lang node\n" in asked.guide.read_text() and not shutil.which("node"):
        print("skipped: Node.js is not installed (apt install nodejs)")
        sys.exit(77)
    guide = Guide(asked.guide, asked.verbose)
    try:
        count = guide.run()
    except Wrong as wrong:
        sys.exit(str(wrong))
    finally:
        if crashes := guide.close():
            sys.exit(crashes)
    print(f"{asked.guide}: {count} blocks passed")


if __name__ == "__main__":
    main()
