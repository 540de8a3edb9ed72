"""The bank of concurrency_test.py."""

import pathlib
import time

from service_framework import BaseService, service_method


def pay(folder):
    path = pathlib.Path(folder)
    if (path / "paid").exists():
        return "refused"
    (path / "began").touch()
    while not (path / "gate").exists():
        time.sleep(0.01)
    (path / "paid").touch()
    return "paid"


class Run(BaseService):
    @service_method(public=True, max_concurrency=1)
    async def withdraw(self, folder: str) -> str:
        return await self.run_blocking(pay, folder)

    @service_method(public=True)
    def limited_by_settings(self, folder: str) -> str:
        return pay(folder)

    @service_method(public=True)
    async def relay(self, folder: str) -> str:
        return await self.proxy[self.service_name].limited_by_settings(folder=folder)
