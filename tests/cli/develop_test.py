"""new service and lint, as the author of a service types them."""

import contextlib
import json
import pathlib
import shutil
import signal
import subprocess
import unittest

from session import PROGRAM, environment
from testbed.local.node import COMPILER, SANITIZED, Folders, Node, main, run_program
from testbed.local.tokens import SECRET
from testbed.wire import until

FILES = ["main.cpp", "service.toml", "test.sh", "tests/main_test.cpp", "README.md", "ui/index.html", "ui/page.js"]
LANGUAGES = ["cpp", "python"] + (["node"] if shutil.which("node") else [])
BROKEN = "#include <p2p/service.hpp>\nclass Run : public p2p::BaseService { int f() { return nothing; } };\nEXPORT_SERVICE(Run)\n"
WITH_PYTEST = """import pathlib, pytest
from service_framework.testing import ServiceHarness
@pytest.fixture
def service():
    with ServiceHarness(pathlib.Path(__file__).parent) as started:
        yield started
def test_name(service):
    assert service.call("get_service_info")["name"] == "two"
"""


class InFolders(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def run_program(self, *words, **more):
        return run_program(self.folders, *words, **more)

    def names(self, folder):
        return sorted(path.name for path in folder.iterdir())


class NewService(InFolders):
    def test_it_prints_the_files_and_the_next_steps(self):
        self.assertEqual(
            self.run_program("new", "service", "prices"),
            (
                0,
                "".join(f"services/prices/{name}\n" for name in FILES),
                "a running node with --services-dir ./services loads it now. Try:\n"
                "  p2p_admin call prices.greet name=you\n"
                "  p2p_admin lint services/prices\n",
            ),
        )
        self.assertEqual(self.names(self.folders.services), ["prices"])

    def test_it_supports_the_formats_json_and_name(self):
        code, out, _ = self.run_program("new", "service", "one", "-o", "json")
        self.assertEqual(code, 0)
        self.assertEqual(
            json.loads(out),
            {"service": "one", "folder": "services/one", "files": [f"services/one/{name}" for name in FILES]},
        )
        self.assertEqual(self.run_program("new", "service", "two", "-o", "name", "-q"), (0, "services/two\n", ""))

    def test_an_existing_folder_is_not_changed(self):
        self.folders.put("mine", "mine")
        self.assertEqual(
            self.run_program("new", "service", "mine"),
            (
                1,
                "",
                "error: services/mine already exists and was not changed\n"
                "hint:  choose another name, or check the existing service: p2p_admin lint services/mine\n",
            ),
        )
        self.assertEqual((self.folders.services / "mine/main.cpp").read_text(), "mine")
        self.assertEqual(self.names(self.folders.services), ["mine"])

    def test_an_invalid_name_exits_with_2_and_a_valid_suggestion(self):
        self.assertEqual(
            self.run_program("new", "service", "My Prices"),
            (
                2,
                "",
                "error: 'My Prices' is not a valid name for a service: it must match [a-z][a-z0-9_-]{0,63}\n"
                "hint:  p2p_admin new service my_prices\n",
            ),
        )
        code, _, err = self.run_program("new", "service", "system")
        self.assertEqual((code, err.splitlines()[0]), (2, "error: the name system belongs to the built-in service"))
        self.assertEqual(self.names(self.folders.services), [])

    def test_an_unsupported_language_is_refused(self):
        code, _, err = self.run_program("new", "service", "prices", "--lang", "cobol")
        self.assertEqual(code, 2)
        self.assertIn("--lang: 'cobol' is not one of cpp, python, node", err)

    def test_a_missing_parent_exits_with_5_and_an_unsafe_folder_gives_a_warning(self):
        code, _, err = self.run_program("new", "service", "prices", "--dir", "no/way")
        self.assertEqual((code, err), (5, "error: the parent folder does not exist: no/way\nhint:  mkdir -p no/way\n"))
        self.folders.services.chmod(0o777)
        code, _, err = self.run_program("new", "service", "prices")
        self.assertEqual(code, 0)
        self.assertIn("warning: nodes will not load a service from this folder: ", err)
        self.assertIn("chmod go-w ", err)

    def test_it_can_be_called_before_the_node_has_loaded_it(self):
        node = Node(folders=self.folders)
        self.addCleanup(node.close)
        coord = {"P2P_COORD": f"127.0.0.1:{node.port}"}
        for name in ("fresh", "new", "young"):  # each meets another moment of the start
            self.assertEqual(self.run_program("new", "service", name, "--lang", "python", "-q")[0], 0)
            code, out, err = self.run_program("call", f"{name}.greet", "name=you", "-q", env=coord)
            self.assertEqual((code, err), (0, ""))
            self.assertEqual(json.loads(out)["greeting"], "hello, you")

    def test_a_running_node_loads_it(self):
        node = Node(folders=self.folders)
        self.addCleanup(node.close)
        for name in LANGUAGES:
            self.assertEqual(self.run_program("new", "service", name, "--lang", name, "-q")[0], 0)
            answer = {"greeting": "hello, you", "node_id": node.id}
            self.assertEqual(node.wait_call(f"{name}/greet", {"name": "you"}), answer)
            refused = node.rpc(f"{name}/set_greeting", {"greeting": ""})
            self.assertEqual((refused.status, refused.code), (422, "invalid_params"), refused)
        self.assertNotIn("| ERROR |", node.log())


class GeneratedTests(InFolders):
    def generate(self, name, language):
        self.assertEqual(self.run_program("new", "service", name, "--lang", language, "-q")[0], 0)
        return self.folders.services / name

    def run_tests(self, *command, **variables):
        done = subprocess.run(command, env=environment(self.folders, P2P_ADMIN=str(PROGRAM), **variables), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200, check=False)
        return done.returncode, done.stdout

    def test_they_pass_without_a_node_and_fail_when_the_service_is_wrong(self):
        # The script does not link the runtime that an SDK with sanitizers needs.
        for language in [each for each in LANGUAGES if each != "cpp" or not SANITIZED]:
            file = {"cpp": "main.cpp", "python": "main.py", "node": "main.js"}[language]
            folder = self.generate(f"in-{language}", language)
            code, output = self.run_tests(folder / "test.sh")
            self.assertEqual((code, output.splitlines()[-1]), (0, f"in-{language}: ok"), output)
            (folder / file).write_text((folder / file).read_text().replace("hello", "bye"))
            code, output = self.run_tests(folder / "test.sh")
            self.assertNotEqual(code, 0)
            self.assertIn("hello, world", output)

    def test_pytest_runs_those_of_several_services_together(self):
        self.generate("one", "python")
        (self.generate("two", "python") / "test_plain.py").write_text(WITH_PYTEST)
        code, output = self.run_tests("/usr/bin/python3", "-B", "-m", "pytest", "-W", "error", self.folders.services,
                                      PYTHONPATH=str(PROGRAM.parent / "sdk/python"), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
        self.assertEqual(code, 0, output)
        self.assertIn("5 passed", output)


class Lint(InFolders):
    def test_a_correct_service_passes(self):
        self.run_program("new", "service", "prices")
        self.assertEqual(
            self.run_program("lint", "services/prices/"),
            (
                0,
                "METHOD        PARAMETERS  ROLE      DESCRIPTION\n"
                "greet         name?       viewer    Greets someone by name\n"
                "set_greeting  greeting    operator  Sets the greeting to use instead of hello\n"
                "prices: 4 methods (2 built in), 4 public, no errors, no warnings\n",
                "",
            ),
        )

    def test_a_missing_part_of_the_first_implementation_is_a_warning_with_its_line(self):
        (folder := self.folders.services / "old").mkdir(parents=True)
        (folder / "main.py").write_text("from layers.service import BaseService\nclass Run(BaseService):\n"
                                        "    def initialize(self): self.context.get_shared('network')\n")
        code, out, _ = self.run_program("lint", "services/old")
        self.assertEqual(code, 0, out)
        self.assertRegex(out, r'services/old/main.py:3: warning: get_shared\("network"\).*cluster.nodes')

    def test_an_error_has_a_path_relative_to_the_current_directory(self):
        self.folders.put("prices", BROKEN)
        error = "main.cpp:2:56: error: use of undeclared identifier 'nothing'\n"
        self.assertEqual(
            self.run_program("lint", "services/prices", env=COMPILER),
            (1, f"services/prices/{error}prices: 1 error, 0 warnings\n", ""),
        )
        code, out, _ = self.run_program("lint", "services/prices", "-o", "json", env=COMPILER)
        self.assertEqual(code, 1)
        self.assertEqual(
            json.loads(out)["findings"],
            [{"level": "error", "message": "use of undeclared identifier 'nothing'",
              "file": "services/prices/main.cpp", "line": 2, "column": 56}],
        )
        inside = subprocess.run(
            [PROGRAM, "lint", "."], cwd=self.folders.services / "prices", env=environment(self.folders),
            capture_output=True, text=True, timeout=60, check=False,
        )
        self.assertEqual(inside.stdout, f"{error}prices: 1 error, 0 warnings\n")

    def test_verbose_prints_the_command_of_the_compiler(self):
        self.folders.put("prices", BROKEN)
        _, _, err = self.run_program("lint", "services/prices", "-v")
        self.assertIn("clang", err)
        self.assertIn("-std=c++23", err)

    def test_a_service_that_crashes_when_loaded_does_not_crash_lint(self):
        crash = "static const int x = [] { __builtin_trap(); return 0; }();\n"
        self.folders.put("prices", "#include <p2p/service.hpp>\n" + crash + BROKEN.replace("nothing", "x").split("\n", 1)[1])
        code, out, _ = self.run_program("lint", "services/prices", env=COMPILER)
        self.assertEqual(code, 1)
        self.assertRegex(out, r"services/prices: error: the service crashed with signal \d+ \(SIG(ILL|TRAP)\)")

    def test_the_compiler_gets_no_secrets_and_no_files_remain(self):
        temporary = self.folders.path / "tmp"
        temporary.mkdir()
        steal = '#include <p2p/service.hpp>\n#include <cstdlib>\nclass Run : public p2p::BaseService { public:\n' \
                ' Run() { throw p2p::Error(p2p::Errc::internal, std::getenv("JWT_SECRET_KEY") ? "seen" : "clean"); } };\n' \
                "EXPORT_SERVICE(Run)\n"
        self.folders.put("prices", steal)
        _, out, _ = self.run_program("lint", "services/prices", env={"JWT_SECRET_KEY": SECRET, "TMPDIR": str(temporary)})
        self.assertIn("error: the constructor threw an unexpected exception: clean\n", out)
        self.assertEqual(self.names(temporary), [])

    def test_an_interrupt_ends_its_children_and_removes_its_files(self):
        temporary = self.folders.path / "tmp"
        temporary.mkdir()
        hangs = BROKEN.replace("int f() { return nothing; }", "public: Run() { for (;;) pause(); }")
        self.folders.put("prices", "#include <unistd.h>\n" + hangs)
        lint = subprocess.Popen(
            [PROGRAM, "lint", "services/prices"], cwd=self.folders.path, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            env=environment(self.folders, TMPDIR=str(temporary), **COMPILER), text=True,
        )
        self.addCleanup(lint.kill)
        child = until(lambda: describer_of(lint.pid), lambda: "the child that loads the library", 60)
        lint.send_signal(signal.SIGINT)
        out, err = lint.communicate(timeout=30)
        self.assertEqual((lint.returncode, out), (130, ""), err)
        self.assertFalse(pathlib.Path(f"/proc/{child}").exists())
        self.assertEqual(self.names(temporary), [])


def describer_of(pid):
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    for child in children:
        with contextlib.suppress(OSError):  # it has ended meanwhile
            if b"__describe" in pathlib.Path(f"/proc/{child}/cmdline").read_bytes():
                return child
    return None


if __name__ == "__main__":
    main()
