"""@NAME@: a service of p2p_admin. Save a change while a node runs, and the node loads it."""

from __future__ import annotations

from typing import TypedDict

from service_framework import BaseService, Errc, RpcError, SimpleLocalProxy, service_method


class Greeting(TypedDict):  # with `p2p_admin stubs`, callers' use of these members is checked
    greeting: str
    node_id: str


class Run(BaseService):
    SERVICE_NAME = "@NAME@"

    def __init__(self, service_name: str, proxy_client: SimpleLocalProxy | None = None) -> None:
        super().__init__(service_name, proxy_client)
        self.info.description = "Greets its caller"
        self.greeting = "hello"  # needs no lock: all async methods run on one event loop

    # `public=True`: callable from outside, by HTTP, the command line and other nodes. The default is False: callable
    # only by services of this node. `role` is the minimum role of the caller. Arguments have the types of the hints.
    @service_method(description="Greets someone by name", public=True, role="viewer")
    async def greet(self, name: str = "world") -> Greeting:
        return {"greeting": f"{self.greeting}, {name}", "node_id": self.node_id}

    @service_method(description="Sets the greeting to use instead of hello", public=True, role="operator")
    async def set_greeting(self, greeting: str) -> None:
        # The caller gets this RpcError: a code for programs and a message for people.
        if not 1 <= len(greeting) <= 100:
            raise RpcError(Errc.invalid_params, "greeting: must be 1 to 100 characters long")
        self.logger.info("greeting changed to %s", greeting)
        self.greeting = greeting
