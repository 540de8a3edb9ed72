"""A service that counts in its store."""


COUNTER = """
from service_framework import BaseService, cluster, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def add(self) -> int:
        count = ((await cluster.store_get(self, "count")).value or 0) + 1
        await cluster.store_put(self, "count", count)
        return count
"""
