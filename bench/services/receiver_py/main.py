"""Handles the events and calls of sender_py; for measurements."""
from typing import Any

from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def on_tick(self, name: str, data: Any) -> None:
        pass
