"""Calls that a service makes to other services."""

import unittest

from fake_node import Errc, HostCase


class Proxy(HostCase):
    source = """
    import asyncio
    from service_framework import BaseService, RpcError, service_method

    class Run(BaseService):
        async def ask(self, how):
            proxy = self.proxy
            if how == "plain": return await proxy.system.get_info()
            if how == "target": return await proxy.system.coordinator.get_info(a=1)
            if how == "brackets": return await proxy["my-svc"]["tag:disk=ssd"]["get"](self=1)
            if how == "before": return await proxy.system.timeout(2).idempotent().get_info()
            if how == "behind": return await proxy.system.get_info.timeout(0.5).as_service()()
            if how == "explain": return await proxy.system.worker.get_info.explain()
            if how == "task": return await asyncio.create_task(proxy.system.get_info())
            if how == "gather": return await asyncio.gather(proxy.a.b(), proxy.c.d())
            if how == "own": return await self.spawn(proxy_later(proxy))
            if how == "bad": return await proxy.system.get_info(price=complex(1))
            if how == "unnamed": return await proxy.system.worker.get_info("a")
            if how == "all":
                workers = proxy.system.all("role:worker", quorum="majority")
                return await workers.timeout(1).get_info()

        @service_method
        async def run(self, how: str):
            return await self.ask(how)

        @service_method
        async def catch(self) -> list:
            try:
                await self.proxy.system.get_info()
            except RpcError as error:
                return [error.code, str(error), error.data]

        @service_method
        async def leave_behind(self):
            self.left = asyncio.create_task(self.later())

        async def later(self):
            while True:
                await self.proxy.system.tick()

        @service_method
        async def forget(self):
            self.proxy.system.get_info()

    async def proxy_later(proxy):
        return await proxy.system.get_info()
    """

    def asks(self, how, **params):
        """The request has `params` besides the names of service and method, and the call returns the response."""
        id = self.node.ask("invoke", method="run", args={"how": how})
        call = self.node.expect("call")
        wanted = {"service": "system", "method": "get_info", "args": {}, "parent": id, **params}
        self.assertEqual(call["params"], {name: value for name, value in wanted.items() if value is not None})
        self.node.send(id=call["id"], result={"cpu": 1})
        self.assertEqual(self.node.answer_of(id), {"cpu": 1})

    def test_names_and_indexes_select_service_target_and_method(self):
        self.asks("plain")
        self.asks("target", target="coordinator", args={"a": 1})
        self.asks("brackets", service="my-svc", target="tag:disk=ssd", method="get", args={"self": 1})

    def test_options_can_be_given_before_or_after_the_method(self):
        self.asks("before", timeout_ms=2000, idempotent=True)
        self.asks("behind", timeout_ms=500, as_service=True)
        self.asks("explain", target="worker", explain=True)

    def test_a_call_is_a_coroutine(self):
        self.asks("task")
        id = self.node.ask("invoke", method="run", args={"how": "gather"})
        first, second = self.node.expect("call"), self.node.expect("call")
        self.node.send(id=second["id"], result=2)
        self.node.send(id=first["id"], result=1)
        self.assertEqual(self.node.answer_of(id), [1, 2])

    def test_a_spawned_task_calls_with_the_identity_of_the_service(self):
        self.asks("own", parent=None)

    def test_a_task_that_outlives_its_call_still_names_that_call(self):
        id = self.node.ask("invoke", method="leave_behind", args={})
        self.assertIsNone(self.node.answer_of(id))
        self.node.send(id=self.node.expect("call")["id"], result=None)
        call = self.node.expect("call")
        self.assertEqual([call["params"]["parent"], call["params"]["after"]["id"]], [id, id])

    def test_an_error_is_raised_and_returned_unchanged(self):
        error = {"code": -32011, "message": "system restarts", "data": {"retry_after": 1}}
        for method, args in (("catch", {}), ("run", {"how": "plain"})):
            id = self.node.ask("invoke", method=method, args=args)
            self.node.send(id=self.node.expect("call")["id"], error=error)
            if method == "catch":
                self.assertEqual(self.node.answer_of(id), [-32011, "system restarts", {"retry_after": 1}])
            else:
                self.assertEqual(self.node.fails(id, Errc.unavailable).data, {"retry_after": 1})

    def test_an_argument_without_json_form_is_an_error_of_the_service(self):
        error = self.refused(Errc.method_failed, "run", how="bad")
        self.assertEqual(error.message, "price: complex cannot be sent")
        self.assertIn("get_info(price=", error.data["traceback"])

    def test_an_argument_without_its_name_is_an_error_that_says_how_to_write_it(self):
        error = self.refused(Errc.method_failed, "run", how="unnamed")
        self.assertEqual(
            error.message,
            "TypeError: system.worker.get_info: pass arguments by name, such as get_info(name=value)",
        )

    def test_a_broadcast_returns_a_result_for_each_node(self):
        id = self.node.ask("invoke", method="run", args={"how": "all"})
        asked = self.node.expect("broadcast")
        options = {"timeout_ms": 1000, "quorum": "majority"}
        self.assertEqual(asked["params"]["options"], options)
        self.assertEqual(asked["params"]["target"], "role:worker")
        rows = [{"node_id": "w1", "success": True, "outcome": "ok", "result": {}, "duration_ms": 0.4}]
        self.node.send(id=asked["id"], result={"results": rows, "success_count": 1, "total_count": 1})
        self.assertEqual(self.node.answer_of(id), [["w1", True, "ok", {}, None, 0.4]])

    def test_cancelling_the_caller_cancels_the_call(self):
        id = self.node.ask("invoke", method="run", args={"how": "plain"})
        call = self.node.expect("call")
        self.node.tell("$/cancel", id=id)
        self.assertEqual(self.node.expect("$/cancel")["params"], {"id": call["id"], "reason": "caller"})
        self.node.fails(id, Errc.cancelled)
        self.node.send(id=call["id"], error={"code": Errc.cancelled, "message": "cancelled"})  # late: ignored
        self.assertEqual(self.node.invoke("health_check")["status"], "healthy")


if __name__ == "__main__":
    unittest.main()
