"""The five ways in which a page can mislead. The files faults_*.mjs have the steps."""

from browser_kit import BrowserCase
from testbed.local.node import PROGRAM, main, write
from testbed.wire import until

PROBE = """
import asyncio
import logging
from service_framework import BaseService, service_method

class Run(BaseService):
    notes = ()

    @service_method(public=True)
    async def note(self, word: str, seconds: float = 0) -> str:
        await asyncio.sleep(seconds)
        self.notes += (word,)
        return word

    @service_method(public=True)
    async def noted(self) -> list:
        return list(self.notes)

    @service_method(public=True)
    async def report(self) -> dict:
        return {"ok": False, "error": "the disk is full", "items": [{f"column_{n}": n for n in range(15)}]}

    @service_method(public=True, stream=True, timeout=600)
    async def ticks(self):
        yield {"tick": "first"}
        await asyncio.sleep(600)

    @service_method(public=True)
    async def chatter(self, first: str, lines: int) -> None:
        logging.getLogger("probe").error(first)
        for n in range(lines):
            logging.getLogger("probe").info("line %d", n)
            await asyncio.sleep(0.002)

    @service_method(public=True)
    async def order(self, *, colour: str = "red", size: int = 1, note: str = "", names: list[str]) -> dict:
        return {"got": "|".join(names)}
"""


class Faults(BrowserCase):
    def follow(self, steps):
        """Each node has a services folder of its own. web-2 keeps few log lines."""
        nodes = []
        for name in ("control", "web-1", "web-2"):
            services = self.folders.path / f"services-{name}"
            (services / "probe").mkdir(parents=True)
            write(services / "probe/main.py", PROBE)
            place = ["--state-dir", self.folders.state, "--services-dir", services, "--node-id", name]
            seed = ["--coord", f"127.0.0.1:{nodes[0].port}"] if nodes else []
            env = {"P2P_LOG_RING": "100"} if name == "web-2" else {}
            nodes.append(self.node("worker" if nodes else "coordinator", *place, *seed, flags=False, env=env))
        until(lambda: len(nodes[0].get("/methods/probe/note").json.get("nodes", [])) == 3, "all nodes have the service", 90)
        self.in_browser(steps, nodes[0], P2P_ADMIN=str(PROGRAM), P2P_STATE_DIR=str(self.folders.state),
                        P2P_FOLDER=str(self.folders.home), P2P_PIDS=" ".join(str(node.pid) for node in nodes))

    def test_a_page_does_what_it_has_shown(self):
        self.follow("faults_acts.mjs")

    def test_a_page_says_what_is_true(self):
        self.follow("faults_truth.mjs")

    def test_a_part_is_not_shown_as_the_whole(self):
        self.follow("faults_parts.mjs")

    def test_nothing_is_missing_or_stuck(self):
        self.follow("faults_stuck.mjs")

    def test_the_wording_helps(self):
        self.follow("faults_wording.mjs")


if __name__ == "__main__":
    main()
