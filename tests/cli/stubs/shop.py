"""The service whose methods the other files of this folder call."""

import dataclasses
import datetime
from typing import AsyncIterator, Literal, Optional, TypedDict

from service_framework import BaseService, service_method


class Extras(TypedDict, total=False):
    gift: bool


@dataclasses.dataclass
class Line:
    item: str
    count: int = 1
    tags: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Receipt:
    lines: list[Line]
    note: Optional[str]
    extras: Extras
    total: float = dataclasses.field(init=False, default=2.5)
    coupon: str = dataclasses.field(init=False, default=None)


class Run(BaseService):
    @service_method("Sells an item", public=True)
    async def sell(self, item: str, count: int = 1, pay: Literal["cash", "card"] = "cash") -> Receipt:
        return Receipt([Line(item, count)], None, {})

    @service_method(public=True)
    async def order(self, lines: list[Line], tags: Optional[list[str]] = None, at: Optional[datetime.datetime] = None,
                    logo: bytes = b"") -> int:
        return len(lines)

    @service_method(public=True, stream=True)
    async def sales(self, last: int) -> AsyncIterator[Line]:
        yield Line("tea", last)

    @service_method(public=True, broadcastable=False)
    async def timeout(self, name: str = "", **more) -> None:
        pass

    @service_method
    async def internal(self) -> int:
        return 1
