"""The channels that wait for their next command.

Threads: safe. A channel that has been taken belongs to its taker alone.
"""

from __future__ import annotations

import random
import threading
from typing import Any, Callable, NamedTuple

IDLE_SECONDS = 300   # a node closes an idle channel after 600


class Key(NamedTuple):
    cluster: tuple
    node: str
    account: str
    play: str


class IdleChannels:
    def __init__(self, choose: Callable[[list], Key] = random.choice) -> None:
        self._choose = choose
        self._lock = threading.Lock()
        self._idle: dict[Key, tuple[Any, float]] = {}

    def take(self, key: Key) -> Any:
        """The channel for `key`, or None. Plays run one after another, so the channels of other plays are closed."""
        self._close_if(lambda other, _: other.play != key.play)
        with self._lock:
            return self._idle.pop(key, (None, 0))[0]

    def keep(self, key: Key, channel: Any, now: float, limit: int) -> None:
        with self._lock:
            surplus = [self._idle.pop(key)] if key in self._idle else []
            self._idle[key] = (channel, now)
            # Ansible visits hosts in a cycle, in which the least recently used channel is always the next one needed.
            while len(self._idle) > max(limit, 0):
                surplus.append(self._idle.pop(self._choose(list(self._idle))))
        for other, _ in surplus:
            other.close()

    def reset(self, node: str | None) -> None:
        """Closes the channels to `node`, or all of them."""
        self._close_if(lambda key, _: node in (None, key.node))

    def expire(self, now: float) -> None:
        self._close_if(lambda _, since: now - since > IDLE_SECONDS)

    def _close_if(self, condition: Callable[[Key, float], bool]) -> None:
        with self._lock:
            ended = [self._idle.pop(key) for key, (_, since) in list(self._idle.items()) if condition(key, since)]
        for channel, _ in ended:
            channel.close()
