"""Events that a subscriber on another machine rejects or misses, and subscriptions to unknown senders."""

import shutil
import signal
import unittest
from typing import Any

from testbed.network.machines import Machine, NetworkCase, cluster
from testbed.network.receivers import receiver_on
from testbed.wire import until

PROBES = {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
SENDER = """
from service_framework import BaseService, cluster, service_method

class Run(BaseService):
    @service_method(public=True)
    async def sell(self, name: str = "sold", data: str = "tea", times: int = 1) -> dict:
        for _ in range(times):
            sent = await cluster.emit(self, name, data)
        return {one.service: one.error.message if one.error else "ok" for one in sent}
"""
SUBSCRIBER = """
from service_framework import BaseService, Errc, RpcError, service_method

class Run(BaseService):
    @service_method(public=True)
    async def take(self, name: str, data: str) -> None:
        if data != "tea":
            raise RpcError(Errc.conflict, "no " + data)
"""


def subscriber(*events: str, code: str = SUBSCRIBER) -> dict[str, str]:
    return {"main.py": code, "service.toml": "[events]\n" + "".join(f'"{event}" = "take"\n' for event in events)}


def sell(machine: Machine, *params: str) -> Any:
    return machine.json("call", "shop.sell", "--target", "local", *params)


def wait_outcomes(machine: Machine, **wanted: str) -> None:
    """Until exactly these subscribers are listed, each with that text in its outcome."""
    def fits() -> bool:
        got = sell(machine)
        return got.keys() == wanted.keys() and all(text in got[name] for name, text in wanted.items())
    until(fits, lambda: f"{wanted}, not {sell(machine)}\n{machine.text()[-2000:]}", 60)


def problems(machine: Machine, code: str) -> list[dict[str, Any]]:
    status = machine.ran_json("status")
    return [row for row in status["problems"] + status["warnings"] if row["code"] == code]


class EventFailures(NetworkCase):
    def setUp(self) -> None:
        self.net = self.enterContext(cluster("ctl", spare=("web", "db", "late")))
        self.ctl, self.web, self.db, self.late = self.net.all.values()
        self.web.serve("shop", {"main.py": SENDER})
        for machine in self.web, self.db, self.late:
            machine.env |= PROBES
        for machine in self.web, self.db:
            machine.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "db", "web")

    def deploy(self, folder: str, files: dict[str, str]) -> None:
        (self.ctl.home / folder).mkdir()
        for name, text in files.items():
            (self.ctl.home / folder / name).write_text(text)
        self.ctl.run("deploy", "./" + folder, "--node", "db", "--healthy-for", "0s", "--yes")

    def test_a_subscriber_is_listed_as_failed_while_it_is_down_and_not_after_its_removal(self) -> None:
        self.db.serve("billing", subscriber("shop.sold"))
        wait_outcomes(self.web, billing="ok")
        self.db.serve("broken", subscriber("shop.sold", code="this is not Python"))
        self.ctl.run("service", "disable", "billing", "--node", "db", "--yes")
        wait_outcomes(self.web, billing="not running on db", broken="not running on db")
        self.assertIn("event shop.sold: broken missed it: it is not running on db", self.web.text())

        shutil.rmtree(self.db.home / "services/broken")
        self.ctl.run("service", "enable", "billing", "--node", "db", "--yes")
        self.deploy("mailer", subscriber("shop.sold", code=SUBSCRIBER + '    SERVICE_NAME = "mail"\n'))
        self.ctl.serve("shop", {"main.py": SENDER})
        for machine in self.web, self.ctl:  # a node that joins later may ask either
            wait_outcomes(machine, billing="ok", mail="ok")

        self.db.stop(signal.SIGKILL)
        off = {"billing": "db cannot be reached", "mail": "db cannot be reached"}
        wait_outcomes(self.web, **off)
        self.late.serve("shop", {"main.py": SENDER})
        self.late.joins(self.ctl)  # it has never seen db
        wait_outcomes(self.late, **off)
        self.late.stop()
        self.ctl.stop()
        self.web.stop()
        self.web.start("worker", ready=False)  # with nobody to ask
        wait_outcomes(self.web, **off)

        self.ctl.start("coordinator")
        self.ctl.wait_nodes("ctl", "web")
        self.ctl.ran("deploy", "rm", "mailer", "--yes")
        wait_outcomes(self.web, billing="db cannot be reached")
        self.ctl.run("forget", "db", "--yes")
        wait_outcomes(self.web)

    def test_repeated_failures_are_sent_unless_the_machine_is_muted(self) -> None:
        ops = receiver_on(self, [self.ctl], 9001, "ops", "--after", "1s")
        self.db.serve("billing", subscriber("shop.sold"))
        self.deploy("mail", subscriber("shop.sold"))
        wait_outcomes(self.web, billing="ok", mail="ok")
        self.ctl.run("notify", "mute", "--node", "db", "--for", "1h")
        self.db.stop()
        wait_outcomes(self.web, billing="cannot be reached", mail="cannot be reached")
        sell(self.web, "times=3")
        self.assertEqual(problems(self.ctl, "events_missed"), [], "a restart takes some time")
        until(lambda: len(problems(self.ctl, "events_missed")) == 2, lambda: self.ctl.ran("status").stdout, 60)

        self.web.serve("local", subscriber("shop.sold"))
        until(lambda: "local" in sell(self.web, "data=coffee", "times=3"), self.web.text, 60)
        ops.wait("problem", "local keeps rejecting events: shop.sold (conflict)")
        self.assertEqual(ops.events("problem", code="events_missed"), [])
        self.ctl.run("notify", "unmute", "--node", "db")
        for name in "billing", "mail":
            ops.wait("problem", name + " keeps missing events: shop.sold")
        self.db.start("worker")
        for name in "billing", "mail":  # without another event
            ops.wait("resolved", name + " keeps missing events")
        sell(self.web)
        ops.wait("resolved", "local keeps rejecting events")

    def test_an_unknown_sender_is_reported_but_not_one_whose_machine_is_off(self) -> None:
        self.web.serve("tills", {"main.py": SENDER + '    SERVICE_NAME = "till"\n'})
        known = self.ctl.state / "nodes/8001/known-services.json"  # `services` would ask web itself, and know them sooner
        until(lambda: known.exists() and all(name in known.read_text() for name in ('"shop"', '"till"')), self.web.text, 60)
        self.web.stop()
        self.late.serve("billing", subscriber("shop.sold", "shpo.sold", "till.opened", "tills.opened"))
        self.late.joins(self.ctl)
        found = until(lambda: len(rows := problems(self.ctl, "event_sender_unknown")) >= 2 and rows, self.late.text, 90)
        self.assertEqual(sorted(row["warning"].partition("billing ")[2] for row in found), [
            "subscribes to shpo.sold, but the cluster has no service shpo; did you mean shop?",
            "subscribes to tills.opened, but the cluster has no service tills; did you mean till?"])
        self.assertEqual(self.late.text().count("the cluster has no service"), 2)
        (self.late.home / "services/billing/service.toml").write_text(subscriber("shop.sold")["service.toml"])
        until(lambda: not problems(self.ctl, "event_sender_unknown"), self.late.text, 60)

    def test_failures_from_before_an_upgrade_are_warnings_until_the_event_has_arrived_once(self) -> None:
        self.db.serve("billing", subscriber("shop.sold"))
        wait_outcomes(self.web, billing="ok")
        self.web.stop()
        (self.web.state / "nodes/8001/known-services.json").unlink()  # release 1.5.0 has none
        self.web.start("worker")
        until(lambda: sell(self.web, "data=coffee") == {"billing": "no coffee"}, self.web.text, 60)
        for severity in "warning", "problem":
            sell(self.web, "data=coffee", "times=3")
            (row,) = until(lambda: problems(self.web, "events_rejected"), self.web.text, 60)
            self.assertIn(severity, row)
            sell(self.web)


if __name__ == "__main__":
    unittest.main()
