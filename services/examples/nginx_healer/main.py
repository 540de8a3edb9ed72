"""Restarts nginx on the machines where it does not respond, and raises a problem when that does not help."""

import asyncio
import collections
import contextlib
import dataclasses
import uuid
from typing import Optional

from service_framework import BaseService, RpcError, cluster, service_method

PROBE_SECONDS, PAUSE_SECONDS, JOB_SECONDS = 5, 2, 120
MOST_PROBES = 100
MOST_NAMED = 40  # machines with a problem of their own; a service may raise 50


@dataclasses.dataclass
class Incident:
    """Saved in the store under the machine's name, so that a successor continues it."""

    id: str
    restarts: int = 0
    last_result: str = ""
    reported: bool = False


class Run(BaseService):
    def __init__(self) -> None:
        super().__init__()
        self.info.description = "Restarts nginx where it does not respond"

    async def initialize(self) -> None:
        self.good_checks: collections.Counter[str] = collections.Counter()
        self.probes = asyncio.Semaphore(MOST_PROBES)
        self.every(self.config["interval"], self.check)

    @service_method(description="Returns the recent restarts of each machine", public=True, idempotent=True)
    async def incidents(self) -> dict[str, Incident]:
        entries = {node: await cluster.store_get(self, node) for node in await cluster.store_keys(self)}
        return {node: Incident(**entry.value) for node, entry in entries.items() if entry.version}

    async def check(self) -> None:
        key, _, value = self.config["label"].partition("=")
        machines = await cluster.nodes(self)
        watched = {each.id: each for each in machines if each.labels.get(key) == value}
        await self.report("labels/none", None if watched else f"no machine has the label {key}={value}, so nothing is watched")
        alive = [each for each in watched.values() if each.status == "alive"]  # `status` already reports the others
        responses = await asyncio.gather(*map(self.responds, alive))
        failures = {}
        for machine, responds in zip(alive, responses):
            self.good_checks[machine.id] = self.good_checks[machine.id] + 1 if responds else 0
            if not responds and (why := await self.heal(machine)):
                failures[machine.id] = f"nginx is down: {why}"
        incidents = await self.incidents()
        for node, incident in incidents.items():
            if incident.reported and node in watched and watched[node].status != "alive":  # clearing it would send "resolved"
                failures[node] = "nginx was down when the machine was last seen"
        await self.report_failures(failures, {each.id for each in machines}.union(incidents))
        for node, incident in incidents.items():
            if node not in watched or self.good_checks[node] >= self.config["stable_checks"]:
                await cluster.store_delete(self, node)
            elif incident.reported != (node in failures):
                incident.reported = node in failures
                if not incident.reported:  # the old cause no longer applies
                    incident.last_result = "it responded again after the last one, but not for long"
                await cluster.store_put(self, node, incident)

    async def responds(self, machine: cluster.Machine, after: float = 0) -> bool:
        await asyncio.sleep(after)
        async with self.probes:
            try:
                return await asyncio.wait_for(speaks_http(machine.address, self.config["port"]), PROBE_SECONDS)
            except (OSError, EOFError, asyncio.TimeoutError):
                return False

    async def heal(self, machine: cluster.Machine) -> Optional[str]:
        """Returns why nginx stays down, or None once it responds or if its machine goes before an incident is reported."""
        saved = (await cluster.store_get(self, machine.id)).value
        incident = Incident(**saved) if saved else Incident(uuid.uuid4().hex)
        while not await self.responds(machine, after=PAUSE_SECONDS if incident.restarts < self.config["restarts"] else 0):
            if incident.restarts >= self.config["restarts"]:
                return f"gave up after {incident.restarts} restarts; {incident.last_result}"
            if all(each.status != "alive" for each in await cluster.nodes(self) if each.id == machine.id):
                # The machine is shutting down, which neither begins an incident nor ends one.
                return "its machine has gone" if incident.reported else None
            try:
                job = await self.restart(machine.id, incident)
            except RpcError as error:
                if (error.data or {}).get("reason") == "key_used":  # the job is gone, so repeating its key cannot help
                    await self.count_restart(machine.id, incident, str(error))
                return f"cannot restart it: {error}"
            if job.running:
                return f"job {job.id} is still running"
        self.logger.info("%s: nginx responds again", machine.id)
        return None

    async def restart(self, node: str, incident: Incident) -> cluster.RunbookJob:
        # Save first. After a lost response, or in a successor, the same key then finds the job instead of starting another.
        await cluster.store_put(self, node, incident)
        job_id = await cluster.start_runbook(self, self.config["runbook"], nodes=[node], key=f"{incident.id}/{incident.restarts}")
        job = await cluster.job(self, job_id, wait=JOB_SECONDS)
        if not job.running:
            await self.count_restart(node, incident, describe(job))
        return job

    async def count_restart(self, node: str, incident: Incident, result: str) -> None:
        incident.restarts += 1
        incident.last_result = result
        await cluster.store_put(self, node, incident)
        self.logger.warning("%s: nginx did not respond; %s", node, result)

    async def report_failures(self, failures: dict[str, str], nodes: set[str]) -> None:
        """Reports on every machine each time: problems outlast a restart of this service, but do not follow it when it moves."""
        named, others = list(failures)[:MOST_NAMED], list(failures)[MOST_NAMED:]
        for node in nodes.difference(named):
            await self.report(node, None)
        for node in named:
            await self.report(node, failures[node])
        await self.report("machines/more", f"nginx is down on {len(others)} more: {', '.join(others)}" if others else None)

    async def report(self, name: str, text: Optional[str]) -> None:
        if text is None:
            await cluster.clear_problem(self, name)
        else:
            await cluster.raise_problem(self, name, shorten(text))


async def speaks_http(address: str, port: int) -> bool:
    """Any status counts: a 502 blames the application behind nginx, which a restart would not fix."""
    reader, writer = await asyncio.open_connection(address, port)
    with contextlib.closing(writer):
        writer.write(b"HEAD / HTTP/1.0\r\n\r\n")
        return await reader.readexactly(5) == b"HTTP/"


def describe(job: cluster.RunbookJob) -> str:
    if job.ok:
        return f"job {job.id} restarted it"
    return f"job {job.id} {job.status}: {job.nodes[0].error or job.nodes[0].last_line or 'no output'}"


def shorten(text: str) -> str:
    """To the 500 bytes that a problem may have."""
    return text if len(text.encode()) <= 500 else text.encode()[:497].decode(errors="ignore") + "..."
