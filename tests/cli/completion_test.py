"""Completions, as bash requests them."""

import shutil
import subprocess

from session import PROGRAM, CliCase, environment
from testbed.local.node import main
from testbed.wire import until

DRIVER = r"""
source <("$1" completions bash)
complete -o default -F _p2p_admin "$1"
shift 1
COMP_WORDS=("$@")
COMP_CWORD=$(( ${#COMP_WORDS[@]} - 1 ))
_p2p_admin "${COMP_WORDS[0]}" "${COMP_WORDS[COMP_CWORD]}" "" 2>/dev/null
printf '%s\n' "${COMPREPLY[@]}"
"""


class Completion(CliCase):
    def complete(self, *words, env=None):
        place = {"P2P_COORD": f"127.0.0.1:{self.node.port}", "XDG_CACHE_HOME": str(self.node.folders.path / "cache")}
        done = subprocess.run(
            ["bash", "-c", DRIVER, "bash", str(PROGRAM), str(PROGRAM), *words],
            env=environment(self.node.folders, **{**place, **(env or {})}), capture_output=True, text=True, timeout=60,
            check=True,
        )
        return done.stdout.split()

    def completes(self, names, *words, env=None):
        """A node that has much to do is not waited for: then there are none."""
        found = until(lambda: self.complete(*words, env=env), f"names for {words}")
        self.assertEqual(found, names)

    def test_commands_and_options_are_completed(self):
        self.assertEqual(self.complete("nod"), ["nodes"])
        self.assertEqual(self.complete("service", "re"), ["reload", "restart", "restore"])
        self.assertEqual(self.complete("nodes", "--ti"), ["--timeout"])
        self.assertEqual(self.complete("nodes", "-o", "ya"), ["yaml"])

    def test_names_are_fetched_from_the_node(self):
        self.completes(["system.ping"], "call", "system.pi")
        self.completes(["working_dir="], "call", "system.execute_command", "wo")
        self.completes([self.node.id], "nodes", "--node", self.node.id[:3])
        self.completes(["system"], "services", "sys")

    def test_names_are_cached_for_a_while(self):
        cache = {"XDG_CACHE_HOME": str(self.node.folders.path / "cache-kept")}
        self.completes(["system"], "services", "sys", env=cache)
        before = self.node.metric("p2p_http_requests_total", route="/services")
        self.assertEqual(self.complete("services", "sys", env=cache), ["system"])
        self.assertEqual(self.node.metric("p2p_http_requests_total", route="/services"), before)

    def test_a_failure_completes_nothing_and_prints_nothing(self):
        for env in ({"P2P_COORD": "127.0.0.1:1"}, {"P2P_COORD": "no.such.host.invalid:1"}, {"P2P_COORD": "%%%"},
                    {"P2P_CONTEXT": "none", "P2P_COORD": ""}):
            env["XDG_CACHE_HOME"] = "/proc/nowhere"
            done = self.cli("__complete", "bash", "--", "call", "sys", env=env)
            self.assertEqual((done.code, done.out, done.err), (0, "", ""), env)
        self.assertEqual(self.cli("__complete", "bash", "--", "nodes", "-o", "").out.split(),
                         ["table", "wide", "json", "yaml", "ndjson", "name", "csv"])
        self.assertEqual(self.cli("__complete").code, 2)

    def test_fish_also_gets_descriptions(self):
        done = self.works("__complete", "fish", "--", "node")
        self.assertEqual(done.out, "nodes\tlist nodes, or show the details of one\n")

    def test_the_generated_scripts_are_valid_shell(self):
        for shell, check in (("bash", ["bash", "-n"]), ("zsh", ["zsh", "-n"]), ("fish", ["fish", "-n"])):
            script = self.works("completions", shell).out
            self.assertIn("__complete", script)
            if shutil.which(shell):
                subprocess.run(check, input=script, text=True, check=True, timeout=60)
        self.assertEqual(self.cli("completions", "tcsh").code, 2)


if __name__ == "__main__":
    main()
