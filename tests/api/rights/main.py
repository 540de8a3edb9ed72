"""Follows the plans of rights_test.py."""

import asyncio

from service_framework import BaseService, RpcError, context, service_method


class Run(BaseService):
    async def initialize(self):
        self.seen, self.pending, self.worker = {}, set(), None
        self.queue, self.errors = asyncio.Queue(), {}

    @service_method(public=True, role="viewer")
    async def viewer(self, plan: dict):
        await self.follow(plan)

    @service_method(public=True, role="operator")
    async def editor(self, plan: dict):
        await self.follow(plan)

    @service_method(public=True, role="admin")
    async def admin(self, plan: dict):
        await self.follow(plan)

    @service_method(public=True)
    async def report(self):
        return {"seen": self.seen, "errors": self.errors, "busy": sum(not work.done() for work in self.pending)}

    async def follow(self, plan):
        self.seen[plan["id"]] = {"user": context().caller.user, "role": context().caller.role}
        ended = asyncio.Event()
        try:
            started = [(step, self.start(step, ended)) for step in plan["steps"]]
            self.pending.update(work for _, work in started)
            await asyncio.gather(*(work for step, work in started if not step["late"]))
            if plan["end"] == "hang":
                await asyncio.Event().wait()
            if plan["end"] == "fail":
                raise RpcError(-32008, "planned")
        finally:
            ended.set()

    def start(self, step, ended):
        how = step["how"]
        proxy = {"as_service": self.proxy.as_service(), "queue": self.proxy.for_call()}.get(how, self.proxy)

        def call():
            return proxy[step["service"]][step["method"]].timeout(step["timeout_ms"] / 1000)(plan=step)

        async def run():
            if step["late"]:
                await ended.wait()
            await asyncio.sleep(step["pause_ms"] / 1000)
            try:
                await (self.in_turn(call) if how == "queue" else call())
            except RpcError as error:
                self.errors[step["id"]] = error.message
                raise

        return self.spawn(run()) if how == "spawn" else asyncio.create_task(run())

    async def in_turn(self, call):
        self.worker = self.worker or asyncio.create_task(self.work())  # in the context of whoever comes first
        started = asyncio.Queue()
        self.queue.put_nowait((call, started))
        await (await started.get())

    async def work(self):
        while True:
            call, started = await self.queue.get()
            started.put_nowait(asyncio.create_task(call()))
