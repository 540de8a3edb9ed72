"""What replaces the parts of the first implementation that p2p_admin lacks (docs/reference/first-implementation.md)."""

from __future__ import annotations

import logging

MOST_WARNINGS = 100  # of a service; it may compute any number of names

NETWORK = "list machines with cluster.nodes(self), call them through self.proxy, and share data with cluster.store_put"
ROUTES = "declare a @service_method(public=True), which is served at /rpc/SERVICE/METHOD, and put pages into the folder ui"
MANAGER = "call services through self.proxy, list them with self.proxy.system.read_services, and install them with deploy"
METHODS = "declare methods with @service_method, and call them through self.proxy"
CACHE = "use @service_method(cache_ttl=...), or cluster.store_put and cluster.store_get"
STORAGE = "keep files in self.data_dir, shared values in cluster.store_put, and secrets in vars of service.toml"
SETTINGS = "put the setting into [config] of service.toml, and read self.config"
LOGS = "write to self.logger, and read logs with self.proxy.system.read_log or p2p_admin logs"
METRICS = "use self.counter and self.gauge; the node adds its own metrics, and serves all at /metrics"
SHARED = "each service has its own process, so call the other one through self.proxy, or send it an event with cluster.emit"
LIFE = "start work in initialize(), and end it in cleanup()"

BY_WORD = (  # the first row with a word that occurs in the name applies
    ("application_context", f"use self.context.config for the node's id, role and port; otherwise {SETTINGS}"),
    ("config", SETTINGS),
    ("network gossip transport node join connection", NETWORK),
    ("cache redis", CACHE),
    ("storage persistence", STORAGE),
    ("log_", LOGS),
    ("metric", METRICS),
    ("_start_time", "note time.time() in initialize()"),
    ("ssl cert auth jwt rate_limit", "the node secures and limits calls; give each @service_method a role"),
    ("method bridge proxy", METHODS),
    ("fastapi app service_layer servicelayer handler rpc http webserver route", ROUTES),
    ("manager registry loader", MANAGER),
    ("shutdown startup initialize", LIFE),
)

_logged: dict[str, set[str]] = {}  # by service


def replacement(name: str) -> str:
    return next((advice for words, advice in BY_WORD if any(word in name.lower() for word in words.split())), SHARED)


def missing(subject: str, advice: str) -> str:
    return f"{subject}: p2p_admin lacks this part of the first implementation; {advice}"


def missing_shared(name: object) -> str:
    return missing(f'get_shared("{name!s:.80}")', replacement(str(name)))


def is_first_mention(service: str, message: str) -> bool:
    logged = _logged.setdefault(service, set())
    if message in logged or len(logged) >= MOST_WARNINGS:
        return False
    logged.add(message)
    if len(logged) == MOST_WARNINGS:
        logging.getLogger(f"Service.{service}").warning("further warnings about the first implementation are left out")
    return True


def warn_once(service: str, message: str, place: str = "") -> None:
    if is_first_mention(service, message):
        logging.getLogger(f"Service.{service}").warning("%s%s", place, message)
