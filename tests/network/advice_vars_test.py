"""Each problem about variables ends when its advice is followed, and a plan says when it would cause one."""

import contextlib
import json
import re
import subprocess
import unittest

from testbed.local.hosts import python_service
from testbed.local.vars_kit import SHOP
from testbed.network.machines import NetworkCase, cluster, done
from testbed.wire import expect_status, until

LOOK = """
    @method()
    async def look(self) -> dict:
        return dict(self.config)
"""
PAIR = python_service(LOOK, toml='vars = { key = "KEY", size = { name = "SIZE", type = "integer" } }\n')
TILL = python_service("""
    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.info.dependencies = ["shop"]
""" + LOOK, toml="config.ready = true\n")
# The server accepts a new password only when the test permits it, and the client logs in at once.
SERVER = python_service("""
    async def initialize(self):
        open(self.config["file"], "w").write(self.config["word"])

    async def config_changed(self):
        while not os.path.exists(self.config["file"] + ".permitted"):
            await asyncio.sleep(0.1)
        await self.initialize()
""", toml='vars = { word = "WORD", file = "FILE" }\n')
CLIENT = python_service("""
    async def initialize(self):
        if open(self.config["file"]).read() != self.config["word"]:
            raise ValueError("wrong password")

    async def config_changed(self):
        await self.initialize()
""" + LOOK, toml='vars = { word = "WORD", file = "FILE" }\n')


@contextlib.contextmanager
def unwritable(folder):
    folder.chmod(0o500)
    try:
        yield
    finally:
        folder.chmod(0o700)


class Advice(NetworkCase):
    def start(self, *workers):
        self.net = self.enterContext(cluster("ctl", *workers))
        self.ctl = self.net["ctl"]

    def enter(self, command, value="", code=0):
        """As typed into a shell, with `value` as the answer to its prompt."""
        quick = " --healthy-for 0s" if re.match("p2p_admin (var (set|move|rm)|deploy [.])", command) else ""
        status, printed = self.ctl.tool("sh", "-c", re.sub("^p2p_admin", str(self.ctl.program), command) + quick, text=value)
        expect_status(status == code, f"{command}: {status}\n{printed}")
        return printed

    def problems(self):
        return self.ctl.ran_json("status")["problems"]

    def problem(self, code):
        return until(lambda: next((row for row in self.problems() if row["code"] == code), None), self.problems, 90)

    def follow(self, code, value=""):
        """Runs the command in the problem's text, and returns it."""
        [command] = re.findall(r"`(p2p_admin [^`]+)`", self.problem(code)["problem"])
        self.assertIn(command, self.ctl.ran("status").stdout)
        self.enter(command, value)
        return command

    def ends(self, *codes):
        until(lambda: not [row for row in self.problems() if row["code"] in codes], self.problems, 60)

    def look(self, service="shop", machine="web"):
        ran = self.ctl.ran("call", f"{service}.look", "--node", machine)
        expect_status(ran.returncode == 0, ran)
        return json.loads(ran.stdout)

    def has(self, key, value, service="shop", machine="web"):
        until(lambda: self.look(service, machine)[key] == value, self.problems, 60)

    def start_shop(self, *workers):
        self.start(*workers)
        self.enter(f"p2p_admin var set PASSWORD --node {','.join(workers)} --for shop", "first-password")
        self.net["web"].serve("shop", SHOP)
        self.has("password", "first-password")

    def test_a_service_that_lacks_a_variable_starts_and_so_does_one_that_waits_for_it(self):
        self.start("web")
        self.net["web"].serve("shop", SHOP)
        self.net["web"].serve("till", TILL)
        self.problem("service_waiting")
        self.follow("service_not_running", "first-password")
        self.ends("service_not_running", "service_waiting")
        self.has("password", "first-password")
        self.has("ready", True, "till")

    def test_a_service_gets_a_value_again_however_it_has_lost_it(self):
        self.start_shop("web")
        for cause, value, answer, wanted in (
                ("set PASSWORD --node web", "refused-value", "second-password", "second-password"),
                ("move PASSWORD --node web --for blog", "", "", "second-password"),
                ("set PASSWORD --node web,ctl --for shop", "rival-password", "", "rival-password"),
                ("rm PASSWORD --node web,ctl", "", "third-password", "third-password")):
            with self.subTest(cause):
                self.enter(f"p2p_admin var {cause} --force", value, code=7)
                self.follow("variable_not_applied", answer)
                self.ends("variable_not_applied")
                self.has("password", wanted)

    def test_variables_are_restored_one_by_one_and_plans_name_their_loss(self):
        self.start("web", "spare")
        self.enter("p2p_admin label web env=prod")
        self.enter("p2p_admin var set KEY SIZE=1 --label env=prod --for pair", "first-key")
        (self.ctl.home / "pair").mkdir()
        for name, text in PAIR.items():
            (self.ctl.home / "pair" / name).write_text(text)
        done("chown", "-R", self.ctl.user, self.ctl.home / "pair")
        self.assertNotIn("cannot start", self.enter("p2p_admin deploy ./pair --node web"))
        self.assertRegex(self.enter("p2p_admin deploy ./pair --node web,spare --dry-run"), "pair cannot start on spare .* SIZE")
        self.assertIn("pair still needs SIZE, but loses it on web", self.enter("p2p_admin var move SIZE --node spare", code=7))
        until(lambda: "pair" in self.ctl.json("nodes", "web")["services"], self.ctl.text, 60)   # `label` relies on gossip
        for option in "--dry-run", "":
            self.assertIn("pair loses SIZE on web", self.enter(f"p2p_admin label web env- {option}"))
        self.problem("variable_not_applied")
        printed = self.enter("p2p_admin var set KEY --node web --for pair", "second-key", code=7)
        self.assertRegex(printed, "is stored.*keeps its earlier values")
        self.assertEqual(self.look("pair"), {"key": "first-key", "size": 1})
        self.assertIn("SIZE", self.enter("p2p_admin var set KEY --node web", "unused-key", code=7))
        self.enter("p2p_admin var set SIZE=2 --node web --for pair")
        self.assertEqual(self.look("pair"), {"key": "second-key", "size": 2})
        self.enter("p2p_admin var set SIZE=large --node web --force", code=2)
        self.enter("p2p_admin var set SIZE=large --label size=any --for pair --force")
        self.enter("p2p_admin var rm SIZE --node web --force", code=7)
        self.enter("p2p_admin label web size=any")
        until(lambda: "not an integer" in self.problem("variable_not_applied")["problem"], self.problems, 60)
        self.assertIn("--plain", self.follow("variable_not_applied", "3"))
        self.ends("variable_not_applied")
        self.has("size", 3, "pair")

        (self.ctl.home / "pair/service.toml").write_text('vars = { key = "KEY" }\n')
        self.enter("p2p_admin deploy ./pair --node web")
        self.enter("p2p_admin var rm SIZE --label size=any")
        self.assertRegex(self.enter("p2p_admin deploy rollback pair --dry-run"), "pair cannot start on web .* SIZE")

    def test_a_secret_is_withdrawn_from_a_removed_machine_without_a_restart(self):
        self.start_shop("web", "stolen")
        before = self.look()
        self.enter("p2p_admin var set TOKEN --node stolen", "own-token")
        self.enter("p2p_admin forget stolen --remove --yes")
        for _ in "PASSWORD", "TOKEN":
            command = self.follow("secret_for_unknown_machine")
            until(lambda c=command: c not in str(self.problems()), self.problems)
        self.ends("secret_for_unknown_machine")
        self.assertEqual(self.look(), before)
        self.assertEqual([row["nodes"] for row in self.ctl.json("var", "ls")["vars"]], [["web"]])

    def lose(self, command, value=""):
        """Makes a change, and restores the coordinator from a backup that lacks it."""
        self.ctl.run("backup", "state.tar.gz")
        self.enter(command, value)
        self.ctl.forget_state()
        self.ctl.run("restore", "state.tar.gz")
        self.ctl.start("coordinator", ready=False)
        self.problem("variable_change_lost")

    def lose_move_from_label(self):
        self.start("web")
        self.enter("p2p_admin label web tier=web")
        self.enter("p2p_admin var set PASSWORD --label tier=web --for shop", "first-password")
        self.net["web"].serve("shop", SHOP)
        self.has("password", "first-password")
        self.lose("p2p_admin var move PASSWORD --node web --node ctl")

    def test_a_move_with_a_new_value_that_a_restore_has_lost_is_repeated(self):
        self.start_shop("web")
        self.lose("p2p_admin var set PASSWORD --from-node web --node web,ctl", "second-password")
        self.assertIn("lacks its latest value", self.enter("p2p_admin var move PASSWORD --node web,ctl", code=1))
        self.assertIn("var set PASSWORD --from-node web", self.follow("variable_change_lost", "third-password"))
        self.ends("variable_change_lost", "variable_not_applied")
        self.has("password", "third-password")

    def test_a_move_that_a_restore_has_lost_is_repeated_without_the_value(self):
        self.lose_move_from_label()
        self.assertIn("var move", self.follow("variable_change_lost"))
        self.ends("variable_change_lost", "variable_not_applied")
        self.has("password", "first-password")
        self.assertEqual([row["nodes"] for row in self.ctl.json("var", "ls")["vars"]], [["ctl", "web"]])
        for action, second in ("move", "ctl"), ("move", "web-2"), ("rm", "ctl"), ("set", "ctl"):
            ran = self.ctl.ran("var", action, "PASSWORD", "--node", "web", second)
            self.assertNotEqual(ran.returncode, 0)
            self.assertIn("repeat --node or use commas", ran.stderr)

    def test_a_value_that_a_lost_entry_hides_is_not_reported_as_applied(self):
        self.lose_move_from_label()
        self.enter("p2p_admin var rm PASSWORD --label tier=web")
        for option in "", " --force":
            printed = self.enter("p2p_admin var set PASSWORD --label tier=web --for shop" + option, "hidden-password", code=7)
            self.assertIn("that the coordinator has lost", printed)
            self.assertEqual(self.look()["password"], "first-password")
        self.enter(re.search(r"starting with `(p2p_admin [^`]+)`", printed)[1], "second-password")
        self.ends("variable_change_lost", "variable_not_applied")
        self.has("password", "second-password")

    def test_variables_and_their_change_are_saved_once_the_named_folder_is_writable(self):
        self.start_shop("web")
        saved = next(self.net["web"].state.glob("nodes/*/own-vars.json"))
        with unwritable(saved.parent):
            self.enter("p2p_admin var set PASSWORD --node web", "second-password", code=7)
            problem = self.problem("variables_not_saved")
            until(lambda: "disks" in self.enter(problem["hint"]).lower(), "the machine's disks", 60)
            self.net["web"].tool(*re.search("run: ([^;]+)", problem["problem"])[1].split())
            self.ends("variables_not_saved")
        self.assertIn("second-password", saved.read_text())

        words = self.ctl.words("var", "set", "PASSWORD", "--node", "web", "--healthy-for", "5s")
        with subprocess.Popen(words, env=self.ctl.env, stdin=subprocess.PIPE, text=True) as change:
            change.stdin.write("third-password")
            change.stdin.close()
            self.has("password", "third-password")
            with unwritable(self.ctl.state):
                found = self.enter(self.problem("variable_change_waiting")["hint"], code=1)
                self.enter(re.search(r"FAIL .*\n +-> (.*)", found)[1])
                self.ends("variable_change_waiting")
            self.assertEqual(change.wait(60), 0)
        self.assertIn("third-password", saved.read_text())

    def test_a_shared_password_changes_as_the_error_says_although_the_client_is_first(self):
        self.start("app", "db")
        file = self.net.folder / "password"
        file.touch()
        file.chmod(0o666)
        self.enter(f"p2p_admin var set WORD FILE={file} --node app,db --for server,client", "stolen-word")
        self.net["db"].serve("server", SERVER)
        until(file.read_text, self.problems, 60)
        self.net["app"].serve("client", CLIENT)
        self.has("word", "stolen-word", "client", "app")
        command = "p2p_admin var set WORD --node app,db"
        [option] = re.findall(r"set it with (--\w+), and then reload", self.enter(command, "fresh-word", code=7))
        printed = self.net.folder / "printed"
        words = self.ctl.words(*command.split()[1:], option, "--healthy-for", "0s")
        with printed.open("w") as output, subprocess.Popen(
                words, env=self.ctl.env, stdin=subprocess.PIPE, stdout=output, stderr=output, text=True) as change:
            change.stdin.write("fresh-word")
            change.stdin.close()
            until(lambda: "waiting for db: server is loading or applying the value" in printed.read_text(), printed.read_text)
            [failed] = until(lambda: re.findall(r"app: failed: (\w+):", printed.read_text()), printed.read_text)
            file.with_suffix(".permitted").touch()
            self.assertEqual(change.wait(60), 7, printed.read_text())
        self.problem("variable_not_applied")
        [fix] = re.findall(r"fix: (.*)  #", self.ctl.ran("status").stdout)
        self.assertEqual(fix, f"p2p_admin service reload {failed} --node app")
        self.enter(fix)
        self.ends("variable_not_applied")
        self.assertEqual((file.read_text(), self.look("client", "app")["word"]), ("fresh-word", "fresh-word"))


if __name__ == "__main__":
    unittest.main()
