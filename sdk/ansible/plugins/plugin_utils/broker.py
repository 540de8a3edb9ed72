"""The process that holds the channels of one Ansible run, since Ansible forks a new worker for every task.

    python3 broker.py LISTENER_FD ANSIBLE_PID LINK

broker_client.py starts it, and wire.py describes its requests. Each request has a thread. The broker exits when the
process ANSIBLE_PID has ended or the symbolic link LINK, through which workers find its socket, is gone.
"""

from __future__ import annotations

import contextlib
import json
import os
import resource
import select
import shutil
import signal
import socket
import sys
import threading
import time

import p2p_client
import wire
from idle_channels import IdleChannels, Key

WATCH_SECONDS = 0.1      # how long the broker may outlive Ansible
PING_SECONDS = 5         # after which a kept channel is replaced
OPEN_RETRIES = 2         # of opening a channel; each delays the report of a machine that is off
DESCRIPTORS = 4096       # two for each fork of Ansible and one for each idle channel; macOS starts with 256
HEARTBEAT_SECONDS = 10   # a node sends a frame at least this often while a command runs


class Command:
    """Relays one command between a worker and a channel."""

    def __init__(self, worker: socket.socket, channel: p2p_client.Channel, timeout: float) -> None:
        self._worker, self._channel = worker, channel
        self._silence = 2 * HEARTBEAT_SECONDS + timeout
        self._stream = wire.STDOUT
        self._input_ended = False
        self.started = False

    def run(self, line: bytes, step: str, name: str) -> dict:
        """Returns the node's message `exit`."""
        self._channel.queue_message({"op": "run", "step": step, "name": name})
        self._channel.queue_data(line)
        deadline = time.monotonic() + self._silence
        while True:
            self._channel.flush_nowait()
            frame = self._channel.receive_nowait()
            if frame is not None:
                if frame.type == "message" and frame.message.get("op") == "exit":
                    return frame.message
                self._pass_output(frame)
                deadline = time.monotonic() + self._silence
            elif time.monotonic() >= deadline:
                raise p2p_client.Timeout(f"no response for {self._silence:g} s")
            if self._wait_for_input(0 if frame is not None else deadline - time.monotonic()):
                self._pass_input()

    def finish(self) -> None:
        """Makes the channel ready for another command. A command may exit before it has read all of its input."""
        if not self._input_ended:
            self._channel.queue_end()
        self._channel.flush(PING_SECONDS)

    def _wait_for_input(self, seconds: float) -> bool:
        """Waits until either side can continue, and tells whether the worker has a frame or has gone."""
        poll = select.poll()
        poll.register(self._channel, select.POLLIN | (select.POLLOUT if self._channel.unsent else 0))
        poll.register(self._worker, select.POLLIN if self._channel.unsent < wire.CHUNK_BYTES else 0)
        return self._worker.fileno() in dict(poll.poll(max(seconds, 0) * 1000))

    def _pass_input(self) -> None:
        kind, body = wire.receive(self._worker)
        if kind == wire.END:
            self._input_ended = True
            self._channel.queue_end()
        else:
            self._channel.queue_data(body)

    def _pass_output(self, frame: p2p_client.Frame) -> None:
        op = frame.message.get("op") if frame.type == "message" else None
        if frame.type == "data":
            wire.send(self._worker, self._stream, frame.data)
        elif op in ("stdout", "stderr"):
            self._stream = wire.STDOUT if op == "stdout" else wire.STDERR
        elif op == "started":
            self.started = True
            wire.send_message(self._worker, {"op": op})


def responds(channel: p2p_client.Channel, seconds: float) -> bool:
    try:
        channel.queue_message({"op": "ping"})
        frame = channel.receive(seconds)
    except p2p_client.P2PError:
        return False
    return frame.type == "message" and frame.message.get("op") == "pong"


class Broker:
    def __init__(self) -> None:
        self.idle = IdleChannels()
        self._lock = threading.Lock()
        self._clusters: dict[tuple, p2p_client.Cluster] = {}

    def serve(self, worker: socket.socket) -> None:
        with worker, contextlib.suppress(ConnectionError):   # the worker was interrupted
            request = json.loads(wire.receive(worker)[1])
            try:
                response = self._respond(worker, request)
            except p2p_client.ProtectedContext as error:
                response = {"error": f"{error.message}; confirm with -e p2p_allow_protected=true"}
            except p2p_client.P2PError as error:
                response = {"error": str(error)}
            wire.send_message(worker, response)

    def _respond(self, worker: socket.socket, request: dict) -> dict:
        if request["op"] == "account":
            return {"account": self._cluster(request).default_user}
        if request["op"] == "reset":
            self.idle.reset(request["node"])
            return {}
        return self._run(worker, request)

    def _cluster(self, request: dict) -> p2p_client.Cluster:
        arguments = {**request["cluster"], "timeout": request["timeout"]}
        key = tuple(arguments.items())
        with self._lock:
            if key not in self._clusters:
                self._clusters[key] = p2p_client.Cluster(**arguments, retries=OPEN_RETRIES)
            return self._clusters[key]

    def _channel(self, key: Key, request: dict) -> p2p_client.Channel:
        kept = self.idle.take(key)
        if kept is not None:
            if responds(kept, min(PING_SECONDS, request["timeout"])):
                return kept
            kept.close()
        params = {"title": request["title"], "group": request["group"]}
        return self._cluster(request).open_channel(key.node, "exec", params, key.account)

    def _run(self, worker: socket.socket, request: dict) -> dict:
        """Sends the command once. Whatever fails afterwards, it is never sent again."""
        line = wire.receive(worker)[1]
        key = Key(tuple(request["cluster"].items()), request["node"], request["account"], request["group"])
        with contextlib.ExitStack() as unless_kept:
            channel = unless_kept.enter_context(self._channel(key, request))
            command = Command(worker, channel, request["timeout"])
            try:
                result = command.run(line, request["step"], request["name"])
            except p2p_client.P2PError as error:
                return {"error": str(error), "may_have_run": command.started or not error.from_node}
            # The channel is kept before the worker learns of the exit, so that its next command finds the channel.
            with contextlib.suppress(p2p_client.P2PError):
                command.finish()
                self.idle.keep(key, channel, time.monotonic(), request["max_idle"])
                unless_kept.pop_all()
        return {"op": "exit", "status": result["status"], "output_open": bool(result.get("output_open"))}


def is_running(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except OSError:
        return False
    return True


def main(listener: socket.socket, ansible: int, link: str) -> None:
    broker = Broker()
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.suppress(ValueError, OSError):   # the hard limit is lower
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, DESCRIPTORS), hard))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    listener.settimeout(WATCH_SECONDS)
    try:
        while is_running(ansible) and os.path.islink(link):
            with contextlib.suppress(socket.timeout, ConnectionAbortedError):
                threading.Thread(target=broker.serve, args=(listener.accept()[0],), daemon=True).start()
            broker.idle.expire(time.monotonic())
    finally:
        # The link goes first: another user could create the folder again.
        with contextlib.suppress(FileNotFoundError):
            os.unlink(link)
        shutil.rmtree(os.path.dirname(listener.getsockname()))
        broker.idle.reset(None)


if __name__ == "__main__":
    main(socket.socket(fileno=int(sys.argv[1])), int(sys.argv[2]), sys.argv[3])
