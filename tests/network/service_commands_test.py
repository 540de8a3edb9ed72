"""`run --in` and `runbook set --in`, for services that share their node's account."""

import http.client
import json
import ssl
import unittest

import p2p_client as p2p
from testbed.files import find
from testbed.network.apply_kit import ApplyCase
from testbed.network.machines import NetworkCase, cluster, network_of
from testbed.network.recorded_changes import loads_recorded
from testbed.wire import until

SECRET = "correct-horse-battery"
SHOP = """vars = { PASSWORD = "PASSWORD" }
[program]
run = ["sleep", "600"]
env = { MODE = "production" }
"""
SLEEPER = '[program]\nrun = ["sleep", "600"]\n'


def deploy(hub, name, nodes, settings=SLEEPER, options=()):
    (folder := hub.home / name).mkdir(exist_ok=True)
    (folder / "service.toml").write_text(settings)
    (folder / "motto").write_text("tea\n")
    hub.run("deploy", name, "--node", nodes, "--healthy-for", "0s", "--batch", "2", "--yes", *options)


class MarkingCase(ApplyCase):
    def marked(self, mark, service="shop"):
        """The machines on which that file is in the service's data folder."""
        return [name for name in self.NAMES if list(find(self.net[name].state, f"{service}/{mark}"))]


class ServiceCommands(MarkingCase):
    """`shop` runs on web1 and web2, and not on the coordinator."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        code, said = cls.hub.tool(None, "var", "set", "PASSWORD", "--for", "shop", "--node", "web1,web2", text=SECRET)
        assert code == 0, said
        deploy(cls.hub, "shop", "web1,web2", SHOP)

    def key_of(self, name, role):
        return self.hub.run("user", "add", name, "--role", role, "--api-key", "-q").strip()

    def test_it_runs_once_with_the_files_variables_and_data_of_the_service(self):
        said = self.hub.run("run", "--in", "shop", "--", 'touch "$DATA_DIR/once"; echo $MODE $(cat motto)')
        self.assertEqual(said, "web1 | production tea\n")
        self.assertEqual(self.marked("once"), ["web1"])
        self.assertEqual(self.hub.json("jobs")["jobs"][0]["in"], "shop")
        heading, latest = self.hub.run("jobs", "-o", "csv").splitlines()[:2]
        self.assertEqual(heading, "JOB,STATUS,NODES,OK,FAILED,UNKNOWN,BY,AS,STARTED,ENDED,COMMAND,NOTE")
        self.assertRegex(latest, ",in the service shop$")
        self.assertIn("run in shop -- touch", self.hub.run("audit"))
        self.assertIn(", in shop: true", self.hub.run("run", "--in", "shop", "--dry-run", "--", "true"))
        self.assertEqual(self.hub.run("run", "--in", "shop", "--dir", "/", "--", "pwd"), "web1 | /\n")

    def test_the_secrets_of_the_service_are_masked_also_in_the_stored_output(self):
        ran = self.hub.ran("run", "--in", "shop", "--", "echo $PASSWORD ${#PASSWORD}; env >&2")
        self.assertIn(f"web1 | *** {len(SECRET)}\n", ran.stdout)
        self.assertNotIn(SECRET, ran.stderr)
        job = self.hub.json("jobs")["jobs"][0]["job_id"]
        stored = self.hub.ran("jobs", "log", job)
        self.assertIn("PASSWORD=***", stored.stdout + stored.stderr)
        self.assertNotIn(SECRET, stored.stdout + stored.stderr + self.hub.run("jobs", "show", job, "-o", "json"))

    def test_raw_output_fails_if_a_secret_was_masked_in_it(self):
        ran = self.hub.ran("run", "--in", "shop", "--raw", "--", "echo insert $PASSWORD")
        self.assertEqual((ran.returncode, ran.stdout), (7, "insert ***\n"))
        self.assertIn("the output is altered", ran.stderr)
        job = self.hub.json("jobs")["jobs"][0]["job_id"]
        for verb in "log", "attach":
            self.assertIn("the output is altered", self.hub.run("jobs", verb, job, "--raw", code=7))
        ran = self.hub.ran("run", "--in", "shop", "--raw", "--", f"echo $PASSWORD >&2; printf '*** {SECRET[:9]}'")
        self.assertEqual((ran.returncode, ran.stdout), (0, f"*** {SECRET[:9]}"), ran.stderr)

    def test_files_beside_the_code_are_named_when_they_are_discarded(self):
        ran = self.hub.ran("run", "--in", "shop", "--", 'echo rows >dump.sql; echo ale >motto; touch "$PASSWORD"')
        self.assertEqual(ran.returncode, 0, ran)
        self.assertIn("are discarded: ***, dump.sql", ran.stderr)
        self.assertIn("motto; write what must last to $DATA_DIR", ran.stderr)
        ran = self.hub.ran("run", "--in", "shop", "--", 'mkdir __pycache__; touch __pycache__/a "$DATA_DIR/kept"; cat motto; ls')
        self.assertIn("web1 | tea\n", ran.stdout)
        self.assertNotIn("dump.sql", ran.stdout)
        self.assertNotIn("warning", ran.stderr)

    def test_too_many_files_to_check_are_reported(self):
        ran = self.hub.ran("run", "--in", "shop", "--", "mkdir many; cd many; seq 4 | xargs touch; for n in 1 2 3 4; do "
                           "mkdir links$n; python3 -c \"import os; [os.link('$n', f'links$n/{i}') for i in range(25000)]\"; done")
        self.assertEqual(ran.returncode, 0, ran)
        self.assertIn("not all of them were checked", ran.stderr)

    def test_background_processes_are_named_when_they_are_killed(self):
        for start in "", "nohup", "setsid":
            ran = self.hub.ran("run", "--in", "shop", "--raw", "--", f"{start} sleep 600 & echo $!; sleep 0.5")
            self.assertEqual(ran.returncode, 0, ran)
            self.assertIn("background processes are killed, even after nohup or setsid: sleep;", ran.stderr)
            self.assertNotIn("start it with nohup", ran.stderr)

    def test_a_shell_and_a_release_command_name_what_is_lost_too(self):
        script = "touch assets.css; setsid sleep 600 & sleep 0.5"
        lost = r"(?s)are discarded: assets.css;.*background processes are killed.*: sleep;"
        code, said = self.hub.tool(None, "shell", "--in", "shop", text=script + "\n")
        self.assertEqual(code, 0, said)
        self.assertRegex(said, lost)
        (folder := self.hub.home / "site").mkdir()
        (folder / "service.toml").write_text(SLEEPER + f'release = ["sh", "-c", "{script}"]\n')
        ran = self.hub.ran("deploy", "site", "--node", "web1", "--healthy-for", "0s", "--yes")
        self.assertEqual(ran.returncode, 0, ran)
        self.assertRegex(ran.stdout + ran.stderr, lost)

    def test_a_script_gets_its_arguments_input_and_variables(self):
        self.write("load.sh", 'read line; echo "$1 $line $MODE $EXTRA"')
        code, said = self.hub.tool("env", "EXTRA=more", self.hub.program, "run", "--in", "shop", "--stdin", "--env", "EXTRA",
                                   "--script", "load.sh", "--", "first", text="rows\n")
        self.assertEqual(code, 0, said)
        self.assertIn("web1 | first rows production more", said)

    def test_each_selected_machine_runs_it_and_one_without_the_service_fails(self):
        said = self.hub.run("run", "--in", "shop", "--node", "*", "--", 'touch "$DATA_DIR/each"', code=7)
        self.assertRegex(said, "hub.*shop is not deployed to this machine")
        self.assertEqual(self.marked("each"), ["web1", "web2"])

    def test_a_retry_runs_in_the_service_again(self):
        self.hub.run("run", "--in", "shop", "--", 'cd "$DATA_DIR"; mv tried retried || ! touch tried', code=7)
        self.hub.run("jobs", "retry", self.hub.json("jobs")["jobs"][0]["job_id"], "--yes")
        self.assertEqual(self.marked("retried"), ["web1"])

    def test_a_mistake_runs_nothing(self):
        touch = ("--", "touch", mark := self.hub.home / "mistake")
        for options, words in ((("--in", "shoe"), "no service shoe is deployed"), (("--in", "../shop"), "expected the name"),
                               (("--in", ""), "--in"), (("--in", "shop", "--as", "root"), "cannot be combined"),
                               (("--in", "shoe", "--node", "hub"), "shoe")):
            ran = self.hub.ran("run", *options, *touch)
            self.assertNotEqual(ran.returncode, 0, options)
            self.assertIn(words, ran.stderr)
        self.assertFalse(mark.exists())

    def test_a_ready_copy_is_preferred_and_one_that_is_down_still_runs_commands(self):
        deploy(self.hub, "till", "web1,web2",
               '[program]\nrun = ["sh", "-c", \'test ! -e "$DATA_DIR/broken" && exec sleep 600\']\n')
        self.hub.run("run", "--in", "till", "--", 'touch "$DATA_DIR/broken"')
        self.hub.ran("service", "restart", "till", "--node", "web1", "--yes")
        until(lambda: self.hub.run("run", "--in", "till", "--", "echo here") == "web2 | here\n", "web2 is chosen")
        web1 = self.net["web1"]
        loads = loads_recorded(web1, "till")
        self.hub.run("run", "--in", "till", "--node", "web1", "--", 'rm "$DATA_DIR/broken"')
        self.assertEqual(self.marked("broken", "till"), [])
        until(lambda: loads_recorded(web1, "till") > loads, web1.text, 60)  # or a later case sees a change

    def test_a_service_that_was_installed_by_hand_is_found(self):
        self.net["web2"].serve("manual", {"service.toml": '[program]\nrun = ["sleep", "600"]\nenv = { MODE = "manual" }\n'})
        until(lambda: self.hub.run("run", "--in", "manual", "--", "echo $MODE") == "web2 | manual\n", "web2 runs it", 60)

    def test_only_a_runbook_opens_it_to_a_lower_role_and_then_on_one_machine(self):
        eve = {"P2P_API_TOKEN": self.key_of("eve", "operator"), "P2P_COORD": self.hub.at}
        self.hub.run("allow", "eve", "run", "--as", "root", "--node", "*", "--yes")
        for options in (), ("--node", "web1"):
            ran = self.hub.ran("run", "--in", "shop", *options, "--", 'touch "$DATA_DIR/hers"', env=eve)
            self.assertIn("no rule allows own:shop", ran.stderr)
        self.hub.run("runbook", "set", "hers", "--in", "shop", "--", 'touch "$DATA_DIR/hers"; echo $PASSWORD')
        self.assertNotEqual(self.hub.ran("run", "--runbook", "hers", env=eve).returncode, 0)
        self.assertEqual(self.marked("hers"), [])
        self.hub.run("allow", "eve", "runbook:hers", "--node", "*")
        ran = self.hub.ran("run", "--runbook", "hers", "--node", "*", env=eve)
        self.assertEqual((ran.returncode, ran.stdout), (0, "web1 | ***\n"), ran.stderr)
        self.assertIn("only web1 of the selected ones was chosen", ran.stderr)
        self.assertEqual(self.marked("hers"), ["web1"])

    def test_a_schedule_runs_it_on_one_machine(self):
        self.hub.run("runbook", "set", "tick", "--in", "shop", "--cron", "* * * * *", "--", 'touch "$DATA_DIR/tick"')
        self.addCleanup(self.hub.run, "runbook", "rm", "tick", "--yes")
        until(lambda: self.marked("tick"), lambda: self.hub.run("runbook", "ls", "tick"), 90)
        job, *_ = (job for job in self.hub.json("jobs")["jobs"] if job.get("runbook") == "tick")
        self.assertEqual((job["in"], job["total_count"]), ("shop", 1), json.dumps(job))

    def test_an_assistant_names_the_service_and_is_told_where_a_runbook_runs(self):
        self.hub.run("runbook", "set", "motto", "--in", "shop", "--", "cat motto")
        token = self.hub.run("token", "issue", "-q", "--role", "admin").strip()
        any_certificate = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        any_certificate.check_hostname, any_certificate.verify_mode = False, ssl.CERT_NONE

        def ask(method, **params):
            with network_of(self.hub):
                connection = http.client.HTTPSConnection(self.hub.at, context=any_certificate, timeout=60)
                self.addCleanup(connection.close)
                connection.request("POST", "/mcp", json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}),
                                   {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
                return json.load(connection.getresponse())["result"]

        tools = {tool["name"]: tool for tool in ask("tools/list")["tools"]}
        self.assertIn("one machine that has the service shop", tools["runbook_motto"]["description"])
        result = ask("tools/call", name="start_job", arguments={"in": "shop", "command": 'touch "$DATA_DIR/mcp"; echo $PASSWORD'})
        self.assertFalse(result.get("isError"), result)
        self.assertNotIn(SECRET, json.dumps(result))
        self.assertEqual(self.marked("mcp"), ["web1"])

    def test_the_python_client_names_the_service(self):
        environ = {"P2P_COORD": self.hub.at, "P2P_API_TOKEN": self.key_of("ci", "admin")}
        with network_of(self.hub), p2p.Cluster(environ=environ) as cluster:
            cluster.run('touch "$DATA_DIR/python"', in_service="shop")
            with self.assertWarnsRegex(UserWarning, "is incomplete"):
                [masked] = cluster.run("echo insert $PASSWORD", in_service="shop")
        self.assertEqual(self.marked("python"), ["web1"])
        self.assertEqual((masked.stdout, masked.outcome, masked.ok), ("insert ***\n", "ok", False))
        self.assertIn("was replaced by ***", " ".join(masked.notices))


class ClusterFile(MarkingCase):
    """In a cluster of its own, because the writer changes its table whenever it learns of a service's data."""

    def test_a_runbook_of_the_file_is_exported_and_follows_its_service(self):
        text = """[runbooks.dump]\njob = { in = "blog", command = 'echo dumped >"$DATA_DIR/dump"; echo done' }\n"""
        said = self.apply(text)
        self.assertIn("blog is not deployed", said)
        self.assertNotIn("all machines", said)
        self.matches(text)
        self.assertEqual(self.exported()["runbooks"]["dump"]["job"]["in"], "blog")
        for node in "web2", "web1":
            deploy(self.hub, "blog", node, options=("--accept", "removal,data"))
            self.assertEqual(self.hub.run("run", "--runbook", "dump"), f"{node} | done\n")
            self.assertIn(node, self.marked("dump", "blog"))


class MachineThatIsOff(NetworkCase):
    def test_another_copy_runs_it_unless_the_data_of_a_stateful_service_is_there(self):
        with cluster("hub", "web1", "web2") as net:
            hub = net["hub"]
            deploy(hub, "shop", "web1,web2")
            deploy(hub, "db", "web1,web2", "stateful = true\n" + SLEEPER)
            hub.run("run", "--in", "db", "--node", "web1", "--", 'touch "$DATA_DIR/rows"')
            until(lambda: "data_nodes" in (hub.state / "deployments.json").read_text(), "the writer knows of the data", 90)
            net["web1"].stop()
            hub.wait_nodes("hub", "web2")
            self.assertEqual(hub.run("run", "--in", "shop", "--", "echo here"), "web2 | here\n")
            said = hub.run("run", "--in", "db", "--", 'touch "$DATA_DIR/dump"', code=7)
            self.assertRegex(said, "web1.*the machine is off")
            self.assertEqual(list(find(net["web2"].state, "db/dump")), [])

            rows, = find(net["web1"].state, "db/rows")
            rows.unlink()
            net["web1"].start("worker", "--coord", hub.at, ready=False)
            until(lambda: "stateful_data_missing" in hub.ran("status", "-o", "json").stdout, lambda: hub.ran("status"), 90)
            hub.run("runbook", "set", "dump", "--in", "db", "--node", "web1", "--", 'touch "$DATA_DIR/dump"')
            self.assertIn("the data of db is missing", hub.run("run", "--runbook", "dump", code=7))
            ran = hub.ran("run", "--in", "db", "--", 'touch "$DATA_DIR/dump"')
            self.assertIn("the data of db is missing on web1", ran.stderr)
            self.assertEqual([path for name in ("web1", "web2") for path in find(net[name].state, "db/dump")], [])


if __name__ == "__main__":
    unittest.main()
