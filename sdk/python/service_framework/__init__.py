"""The SDK for services in Python. A folder with this main.py is a service:

    from service_framework import BaseService, service_method

    class Run(BaseService):
        SERVICE_NAME = "hello"                      # default: the name of the folder

        @service_method(description="Greets", public=True, role="viewer")
        async def greet(self, name: str, times: int = 1) -> dict:
            info = await self.proxy.system.get_system_info()
            return {"greeting": f"hello {name}, " * times, "from": info["hostname"]}

Type hints define the interface: arguments are checked and converted to the hinted types, and callers see
them as a JSON Schema.

Threads: the node runs each service in a process of its own. Async methods, timers and tasks run on one event
loop, so the object needs no locks: other code of the service runs only during an `await`. Methods with a
plain `def`, and functions given to `run_blocking`, run in threads at the same time; they may block.
"""

from .base_service import BaseService
from .call_context import Caller, Context, context
from .declaration import service_method
from .facts import ServiceInfo
from .mapping import ItemAnswer
from .proxy import MethodCaller, NodeAnswer, ServiceMethodProxy, SimpleLocalProxy
from .rpc_error import Errc, RpcError
from .status import ServiceStatus

__version__ = "2.0.0"
__all__ = [
    "BaseService",
    "Caller",
    "Context",
    "Errc",
    "ItemAnswer",
    "MethodCaller",
    "NodeAnswer",
    "RpcError",
    "ServiceInfo",
    "ServiceMethodProxy",
    "ServiceStatus",
    "SimpleLocalProxy",
    "context",
    "service_method",
]
