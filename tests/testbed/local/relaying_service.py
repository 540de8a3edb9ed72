"""A service that makes the calls that a test describes, and reports the identity with which it is called."""

CODE = """
import pathlib
from typing import Any
from service_framework import BaseService, RpcError, cluster, context, service_method

class Run(BaseService):
    heard = None

    @service_method(public=True, role="viewer")
    async def ask(self, path: str, args: dict = {}, how: str = "call", node: str = "") -> Any:
        service, method = path.split("/")
        to = (self.proxy.as_service() if how == "as_service" else self.proxy)[service]
        try:
            if how == "broadcast":
                one, = await getattr(to.all(node or "*", include_self=not node), method)(**args)
                return one.result if one.success else one.error.data["code"]
            call = getattr(to[node] if node else to, method)(**args)
            return [item async for item in call] if how == "stream" else await call
        except RpcError as error:
            return error.data["code"]

    @service_method(public=True, role="viewer")
    async def role(self) -> str:
        return context().caller.role

    @service_method(public=True, role="viewer", cache_ttl=600, cache_scope="caller")
    async def remembered_role(self) -> str:
        return context().caller.role

    @service_method(public=True, cache_ttl=600)
    async def cached_ask(self) -> str:
        return await self.ask("plain/role")

    @service_method(public=True, role="admin", stream=True)
    async def touch(self, file: str):
        pathlib.Path(file).touch()
        yield "touched"

    @service_method(public=True)
    async def emit(self) -> None:
        await cluster.emit(self, "rang")

    @service_method(public=True, role="viewer")
    async def hear(self, name: str, data) -> None:
        self.heard = await self.ask("plain/role")

    @service_method(public=True)
    async def role_in_handler(self) -> Any:
        return self.heard
"""

AUTO = 'isolation = "auto"\n'


def relaying(settings=""):
    return {"main.py": CODE, "service.toml": settings}


def ask(path, args=None, **more):
    """The parameters of the method `ask`."""
    return {"path": path, "args": args or {}, **more}
