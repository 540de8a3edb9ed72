"""Variables in local mode: how a change reaches services, and when it is undone."""

import json
import shutil
import time
from typing import Any

from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.local.hosts import python_service
from testbed.local.vars_kit import SHOP, VARS, Vars
from testbed.wire import until

CPP_SHOP = """
#include <csignal>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  Task<> config_changed() override {
    if (config["password"] == Value("refused-value")) throw Error(Errc::invalid_params, "cannot log in");
    if (config["password"] == Value("deadly-value")) std::raise(SIGKILL);
    ++changes_;
    co_return;
  }
  SERVICE_METHOD(look, (), public = true, role = "viewer");
  Value look() { return Value{{"password", config["password"]}, {"size", config["size"]}, {"changes", changes_}}; }
 private:
  int changes_ = 0;
};
EXPORT_SERVICE(Run)
"""
# These read the password only at their start.
STARTING = {"shop": python_service("""
    async def initialize(self):
        self.password = self.config["password"]

    @method()
    async def look(self) -> dict:
        return {"password": self.password}
""", toml=VARS), "native": {"service.toml": VARS, "main.cpp": """
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  Task<> initialize() override { password_ = config["password"]; co_return; }
  SERVICE_METHOD(look, (), public = true);
  Value look() { return Value{{"password", password_}}; }
 private:
  Value password_;
};
EXPORT_SERVICE(Run)
"""}, "script": {"service.toml": VARS + 'nodejs = "node"', "main.mjs": """
import { BaseService } from 'p2p-admin-service';
export default class Run extends BaseService {
  static methods = { look: { public: true } };
  initialize() { this.password = this.config.password; }
  look() { return { password: this.password }; }
}
"""}}
CLEANER = python_service("""
    async def initialize(self):
        self.purge = self.config["purge"]

    async def health_check(self):
        return {"status": "unhealthy" if self.purge is False and os.path.exists(self.config["fault"]) else "healthy"}

    @method()
    async def look(self) -> dict:
        return {"purge": self.purge}
""")
CONSUMER = """
    async def initialize(self):
        self.spawn(self.consume())

    async def consume(self):
        if self.config["password"].startswith("wrong"):
            raise ValueError("cannot log in")

    @method()
    async def look(self) -> dict:
        return {"password": self.config["password"]}
"""


def vars_of(node: harness.Node) -> Vars:
    token = node.token()
    return Vars(lambda method, path, body: node.request(method, path, body, token), nodes=["*"])


class Changes(ClusterCase):
    def test_five_copies_change_under_load_and_a_bad_value_reaches_only_the_first_batch(self) -> None:
        self.folders.supply("shop", SHOP)
        first = self.coordinator(verbose=False)
        nodes = [first, *(self.worker(first, verbose=False) for _ in range(4))]
        self.wait_all_see(nodes)
        api, *_ = copies = [vars_of(node) for node in nodes]
        until(lambda: "PASSWORD has no value" in api.problems(), api.problems, 60)
        copies[1].set("first-password", batch="100%")
        pids = [until(lambda n=node: api.look(n.id), "the copy is known")["pid"] for node in nodes]

        began = time.monotonic()
        with api.load([node.id for node in nodes]) as seen:
            version = api.set("second-password", batch=2)["change_id"]
        print(f"{len(seen)} calls during a change of {time.monotonic() - began:.1f} s, and none failed")
        self.assertEqual(set(seen), {"first-password", "second-password"})

        for value, reason in (("refused-value", "cannot log in"), ("harmful-value", "no database")):
            change = api.set(value, "undone", batch=2)
            self.assertIn(reason, change["error"])
            self.assertEqual([row["state"] for row in change["nodes"]], ["restored"] * 2 + ["untouched"] * 3)
            self.assertEqual(sum(value in copy.look()["offered"] for copy in copies), 2)
        self.assertIn("has no value", api.set(None, "undone")["error"])
        self.assertIn("ambiguous", api.set("rival-value", "undone", nodes=["*", "!" + first.id])["error"])
        path = api.start("cancelled-value", healthy_for_ms=600_000)
        self.assertEqual(first.post("/vars", {"remove": ["PASSWORD"], "nodes": ["*"]}).status, 409)
        api.wait_password("cancelled-value")
        status, out, err = harness.run_program(self.folders, "run", "--coord", f"127.0.0.1:{first.port}", "--node", first.id,
                                               "--var", "PASSWORD", "--", 'test "${PASSWORD%-*}" = second')
        self.assertEqual(status, 0, out + err)
        api.ask("DELETE", path)
        api.wait(path, "undone")
        self.assertEqual([(copy.look()["password"], copy.look()["pid"]) for copy in copies],
                         [("second-password", pid) for pid in pids])
        self.assertEqual([(use["version"], use["problem"]) for use in api.ask("GET", "/vars")["uses"]], [(version, "")] * 5)

        api.set("refused-value", "incomplete", nodes=[nodes[2].id], force=True)
        self.assertEqual([use["node_id"] for use in api.ask("GET", "/vars")["uses"] if use["problem"]], [nodes[2].id])
        until(lambda: any(nodes[2].id in line and f"still uses version {version}" in line
                          for line in api.problems().splitlines()), api.problems)
        self.assertEqual([entry["readers"][0]["applies"] for entry in api.ask("GET", f"/vars?node={nodes[2].id}")["vars"]],
                         [False, True])
        for route in ("/vars", path, "/local/services/shop", "/cluster/services/shop", "/debug/registry", "/config", "/audit"):
            self.assertNotIn("second-password", json.dumps(api.ask("GET", route)), route)
        self.assertNotIn("second-password", json.dumps(first.call("shop/get_service_info")))

        api.set("harmful-value", "incomplete", nodes=[first.id], force=True)
        until(lambda: "no database" in api.problems(), api.problems)
        self.assertIn("still does not work", api.set("harmful-too", "incomplete", nodes=[first.id])["nodes"][0]["note"])

    def test_a_cpp_service_takes_a_certificate_and_survives_a_value_that_kills_its_node(self) -> None:
        self.folders.supply("shop", {"main.cpp": CPP_SHOP, "service.toml": VARS})
        node = self.coordinator()
        api, certificate = vars_of(node), "-----BEGIN CERTIFICATE-----\r\n" + "QUJD" * 16_000 + "\né\n"
        until(lambda: "PASSWORD has no value" in api.problems(), api.problems, 180)
        api.set("first-password")
        api.set(certificate)
        api.set("refused-value", "undone")
        harness.replace(self.folders.services / "shop/service.toml", VARS + "config.size = 3\n")
        until(lambda: api.look() == {"password": certificate, "size": 3, "changes": 2}, node.log)

        api.set("other-value", name="OTHER")
        path = f"/vars/changes/{api.ask('GET', '/vars')['change']['change_id'] + 1}"
        try:
            api.start("deadly-value")
        except ConnectionError:
            pass  # the node can die before it responds
        node.wait()
        api = vars_of(self.coordinator(port=node.port))
        self.assertIn("restarted", api.wait(path, "undone")["error"])
        api.wait_password(certificate)

    def test_services_without_config_changed_are_reloaded_in_every_language_and_lose_no_call(self) -> None:
        names = [name for name in STARTING if name != "script" or shutil.which("node")]
        node = self.coordinator()
        api = vars_of(node)
        api.set("first-password", **{"for": names})
        for name in names:
            self.folders.put(name, STARTING[name])
        for name in names:
            node.wait_call(f"{name}/look", seconds=300)
        with api.load(["local"]):
            api.set("second-password", **{"for": names})
        self.assertEqual([node.call(f"{name}/look")["password"] for name in names], ["second-password"] * len(names))

    def test_a_value_that_reaches_no_reader_is_refused_and_one_that_crashes_a_task_is_undone(self) -> None:
        self.folders.supply("shop", python_service(CONSUMER, toml=VARS))
        node = self.coordinator("--node-id", "ctl")
        api = vars_of(node)
        until(lambda: "PASSWORD has no value" in api.problems(), api.problems, 60)
        api.set("first-password", nodes=["ctl"])
        api.wait_password("first-password")
        body = {"set": [{"name": "PASSWORD", "value": "second-password"}], "for": ["shop"], "nodes": ["*"]}
        refusal = api.request("POST", "/vars", body)
        self.assertEqual(refusal.status, 409)
        self.assertIn("takes precedence", refusal.json["detail"])
        mistyped = api.request("POST", "/vars", {"set": body["set"], "for": ["shop"], "labels": ["env=prdo"]})
        self.assertIn("no machine matches", mistyped.json["detail"])
        api.set("wrong-password", "undone", nodes=["ctl"], healthy_for_ms=5000)
        api.wait_password("first-password")

    def test_an_upgraded_service_keeps_text_until_it_is_deployed_again_or_its_settings_are_edited(self) -> None:
        fault = self.folders.path / "fault"
        files = CLEANER | {"service.toml": f'vars.purge = "PURGE"\nconfig = {{ purge = true, fault = "{fault}" }}\n'}
        (self.folders.path / "deployed").mkdir(mode=0o755)
        for name, text in files.items():
            harness.write(self.folders.path / "deployed" / name, text)
        node = self.coordinator()

        def run(*words: str, works: bool = True) -> str:
            code, out, err = harness.run_program(self.folders, *words, "--coord", f"127.0.0.1:{node.port}",
                                                 "--healthy-for", "0s" if works else "1m", seconds=180)
            self.assertEqual(code == 0, works, out + err)
            return str(out + err)

        def received() -> list[Any]:
            return [node.wait_call(f"{name}/look")["purge"] for name in ("deployed", "by_hand")]
        run("var", "set", "PURGE=no", "--node", "*", "--for", "deployed,by_hand")
        run("deploy", "deployed")
        self.folders.put("by_hand", files)
        self.assertEqual(received(), [False, False])

        for is_upgrade in True, False:
            node.stop()
            if is_upgrade:
                (self.folders.state / f"nodes/{node.port}/inherited-types").unlink()   # release 1.5.0 has no such file
            node = self.coordinator(port=node.port)
            self.assertEqual(received(), ["no", "no"])
        self.assertIn("deployed gets PURGE as text", run("var", "set", "PURGE=off", "--node", "*"))
        self.assertEqual(received(), ["off", "off"])

        fault.touch()
        run("deploy", "deployed", works=False)
        until(lambda: received() == ["off", "off"], node.log, 60)
        fault.unlink()
        self.assertIn("now take the types", run("deploy", "deployed"))
        self.assertEqual(received(), [False, "off"])
        harness.replace(self.folders.services / "by_hand/service.toml", files["service.toml"] + "# edited\n")
        until(lambda: received() == [False, False], node.log, 60)
        self.assertNotIn("now take the types", run("deploy", "deployed"))
        node.stop()
        node = self.coordinator(port=node.port)
        self.assertEqual(received(), [False, False])


if __name__ == "__main__":
    harness.main()
