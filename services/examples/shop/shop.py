"""A WSGI application. POST /orders queues an order, and GET /orders/NUMBER returns its receipt."""

import json
import os
from collections.abc import Callable
from typing import Any

import redis

VERSION = 1
database = redis.Redis.from_url(os.environ["REDIS_URL"], password=os.environ["REDIS_PASSWORD"], socket_timeout=5)


def respond(method: str, path: str) -> tuple[str, object]:
    if path == "/health":
        return "200 OK", {"redis": database.ping()}
    if (method, path) == ("POST", "/orders"):
        order = database.incr("last_order")
        database.rpush("orders", order)
        return "200 OK", {"order": order, "version": VERSION}
    if receipt := database.hget("receipts", path.removeprefix("/orders/")):
        return "200 OK", json.loads(receipt)
    return "404 Not Found", {"error": "no such receipt"}


def app(request: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    status, body = respond(request["REQUEST_METHOD"], request["PATH_INFO"])
    start_response(status, [("Content-Type", "application/json")])
    return [json.dumps(body).encode() + b"\n"]
