"""Gives back what it gets; for measurements."""
from typing import Any

from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def echo(self, document: Any) -> Any:
        return document

    @service_method(public=True, role="operator")
    async def audited(self, document: Any) -> Any:
        return document
