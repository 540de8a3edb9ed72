"""notary: signs a text and the coordinator's time with a secret key. `./run demo` runs it on two workers."""

import hmac

from service_framework import BaseService, Errc, RpcError, service_method

OUTAGE = "simulated outage"


class Run(BaseService):
    SERVICE_NAME = "notary"

    def __init__(self, service_name: str, proxy_client=None):
        super().__init__(service_name, proxy_client)
        self.info.description = "Signs texts with a secret key"
        self.broken = False

    # `idempotent` lets a node retry a failed call on another copy.
    @service_method(description="Signs a text and the coordinator's time", public=True, role="operator", idempotent=True)
    async def sign(self, text: str) -> dict:
        if self.broken:
            raise RpcError(Errc.method_failed, OUTAGE)
        clock = await self.proxy.system.coordinator.ping()
        message = f"{clock['timestamp']} {text}"
        signature = hmac.digest(self.config["key"].encode(), message.encode(), "sha256")
        return {"signed_by": self.node_id, "time_from": clock["node_id"], "message": message, "signature": signature.hex()}

    @service_method(description="Breaks this copy, or repairs it", public=True, role="operator")
    async def set_broken(self, broken: bool) -> dict:
        self.broken = broken
        return {"node": self.node_id, "broken": broken}

    async def health_check(self):
        return {"status": "unhealthy", "reason": OUTAGE} if self.broken else {"status": "healthy"}
