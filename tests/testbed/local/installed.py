"""For the tests of this folder: the program as `cmake --install` lays it down, in a folder of its own."""

import json
import pathlib
import select
import shutil
import subprocess
import tempfile
import time

from testbed.crashes import crash_report

CLEAN = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "REDIS_URL": ""}

PYTHON_SERVICE = """from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def greet(self, name: str = "world") -> str:
        return f"hello {name}"
"""
CPP_SERVICE = """#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(greet, (name = "world"), public = true, role = "viewer");
  std::string greet(std::string name) { return "hello " + name; }
};
EXPORT_SERVICE(Run)
"""
CPP_TEST = """#include <p2p/testing.hpp>
int main() {
  p2p::ServiceHarness service;
  service.start();
  return service.call("greet") == "hello world" && service.service().config["fee"] == 5 ? 0 : 1;
}
"""


def run(*command, env=None, code=0, cwd="/", seconds=300):
    """Runs a command with a clean environment; returns all that it prints."""
    done = subprocess.run(
        [str(word) for word in command], env=CLEAN | (env or {}), cwd=cwd, text=True, timeout=seconds, check=False,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert code is None or done.returncode == code, f"{command} ended with {done.returncode}:\n{done.stdout}"
    return done.stdout


def temporary_folder(case):
    """For others to read, too. It goes with the test case, or class."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="p2p-package-"))
    folder.chmod(0o755)
    getattr(case, "addClassCleanup" if isinstance(case, type) else "addCleanup")(shutil.rmtree, folder, True)
    return folder


def add_and_run_cpp_test(project):
    """For a CMake project with CPP_SERVICE that is configured in its folder `build`."""
    put(project / "tests/main_test.cpp", CPP_TEST)
    put(project / "service.toml", "config.fee = 5\n")
    with open(project / "CMakeLists.txt", "a") as file:
        file.write("enable_testing()\np2p_add_service_test(greeter_test main.cpp tests/main_test.cpp)\n")
    run("cmake", "--build", project / "build", seconds=900)
    run("ctest", "--test-dir", project / "build", "--no-tests=error", "--output-on-failure")


def put(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


class Started:
    """A node that an arbitrary command line starts, the last words of which are its own. It ends with the test."""

    def __init__(self, case, program, command, env):
        self.program = program
        words = [*map(str, command), "--port", "0", "--ready-fd", "1"]
        self.errors = tempfile.TemporaryFile()
        case.addCleanup(self.errors.close)
        self.process = subprocess.Popen(
            words, env=CLEAN | env, cwd="/", stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self.errors)
        case.addCleanup(self.stop)
        ready, _, _ = select.select([self.process.stdout], [], [], 60)
        line = self.process.stdout.readline() if ready else b""
        assert line, f"the node did not start:\n{self.log()}"
        self.coord = f"127.0.0.1:{json.loads(line)['port']}"

    def log(self):
        self.errors.seek(0)
        return self.errors.read().decode()

    def stop(self):
        if self.process.poll() is None:
            self.process.terminate()
            self.process.wait(60)
        self.process.stdout.close()
        crash = crash_report(self.process.returncode, self.log())
        assert not crash, crash

    def run(self, *words, code=0):
        end = words.index("--") if "--" in words else len(words)
        return run(self.program, *words[:end], "--coord", self.coord, *words[end:], code=code)

    def call(self, method, *parameters, seconds=120):
        """The result, once the service is there."""
        end = time.monotonic() + seconds
        while True:
            text = self.run("call", method, *parameters, "-q", "-o", "json", code=None)
            if '"error"' not in text or time.monotonic() > end:
                return text.strip()
            time.sleep(0.2)

    def failure_of(self, service, seconds=60):
        """Why the service cannot run, once the node says so."""
        end = time.monotonic() + seconds
        while "failed" not in (text := self.run("services", service, code=None)) and time.monotonic() < end:
            time.sleep(0.2)
        return text
