"""Runs a service, or describes it:

    python3 -s -m service_framework DIR SOCKET        runs it for the node that listens on SOCKET
    python3 -s -m service_framework --describe DIR    prints it as a line of JSON: {"name": ..., "methods": ...}, or
                                                      {"error": ...}
    python3 -s -m service_framework --check DIR FILE...    prints the syntax errors of these files: {"findings": ...}
"""

from __future__ import annotations

import asyncio
import faulthandler
import io
import json
import os
import signal
import sys
from typing import Any, Coroutine, cast

from . import standard_library
from .base_service import BaseService
from .context_executor import ContextExecutor
from .failure import failure
from .host import Host
from .log_handler import LogHandler
from .method import methods_of
from .node import Node
from .proxy import SimpleLocalProxy
from .source import describe, legacy_scan, load, make


def serve(folder: str, path: str) -> int:
    faulthandler.enable()
    faulthandler.register(signal.SIGUSR1)  # prints all stacks; the node sends it when the process does not respond
    cast(io.TextIOWrapper, sys.stdout).reconfigure(line_buffering=True)
    if "PYTHONBREAKPOINT" not in os.environ and os.path.samestat(os.fstat(0), os.stat(os.devnull)):
        sys.breakpointhook = refuse_breakpoint
    standard_library.adapt()
    log = LogHandler()
    log.install()
    host = Host(folder, log)
    service: type[BaseService] | BaseException
    try:
        service = load(folder)
    except BaseException as error:  # SystemExit as well
        service = error
    return run(host.run(path, service))


def refuse_breakpoint(*arguments: Any, **options: Any) -> None:
    raise RuntimeError('breakpoint(): this service has no terminal; to get a debugger, set start = "debug" in its service.toml '
                       "on a development node, and run the script that the node's log names")


def run(work: Coroutine[Any, Any, int]) -> int:
    """Like asyncio.run, but sys.exit() in a method ends the process at once, without cancelling other calls first."""
    loop = asyncio.new_event_loop()
    loop.set_default_executor(ContextExecutor())
    asyncio.set_event_loop(loop)
    try:
        exit_code = loop.run_until_complete(work)
    except SystemExit as end:
        print(f"the service exited its process with sys.exit({end.code!r})", file=sys.stderr, flush=True)
        sys.stdout.flush()
        os._exit(end.code if isinstance(end.code, int) else end.code is not None)
    loop.run_until_complete(_cancel_the_rest())
    return exit_code


async def _cancel_the_rest() -> None:
    tasks = asyncio.all_tasks() - {asyncio.current_task()}
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def describe_to_stdout(folder: str) -> int:
    with os.fdopen(os.dup(1), "w") as output:
        os.dup2(2, 1)  # output of the service goes to stderr, apart from the result
        print(json.dumps(described(folder)), file=output)
    return 0


def described(folder: str) -> dict[str, Any]:
    from . import lint  # a running service does not need it

    async def made() -> dict[str, Any]:
        service = make(kind, SimpleLocalProxy(Node()))
        methods = methods_of(service)
        warnings = {name: method.warning for name, method in methods.items() if method.warning}
        scan = legacy_scan(kind, folder)
        gaps = {"source_warnings": [gap._asdict() for gap in scan.gaps()]} if scan else {}
        return {**describe(service, methods), "warnings": warnings, **gaps}

    first_path = [os.path.abspath(entry) for entry in sys.path]
    try:
        kind = load(folder)
        document = asyncio.run(made())
    except (Exception, SystemExit) as error:
        reason = failure(error, folder)
        document = {"error": reason.pop("message"), **reason, "own_mistake": lint.is_own_mistake(error, folder)}
    findings = lint.outside_imports(folder, first_path)
    return {**document, "findings": findings} if findings else document


def main(arguments: list[str]) -> int:
    if len(arguments) >= 2 and arguments[0] == "--check":
        from .lint import syntax_findings

        print(json.dumps({"findings": syntax_findings(os.path.abspath(arguments[1]), arguments[2:])}))
        return 0
    if len(arguments) != 2:
        print(__doc__, end="", file=sys.stderr)
        return 2
    if arguments[0] == "--describe":
        return describe_to_stdout(os.path.abspath(arguments[1]))
    return serve(os.path.abspath(arguments[0]), arguments[1])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
