"""What the audit log says about a play and a task.

The names are those in the playbook's source, before templating, so that the value of a variable cannot get into them.
"""

from __future__ import annotations

import hashlib
import multiprocessing
import os
from typing import Any, NamedTuple

MAX_NAME_BYTES = 200   # docs/protocol/channels.md
MAX_SUFFIX_BYTES = 80


class Task(NamedTuple):
    name: str = ""
    action: str = ""
    play_name: str = ""
    play_file: str = ""
    play_id: str = ""
    play_checks: bool = False   # by the option --check or the play's keyword check_mode


def current_task() -> Task:
    """Ansible does not tell a connection plugin its task, so this reads the worker's private attributes, if it has them."""
    try:
        task = parent = multiprocessing.current_process()._task
        while getattr(parent, "_play", None) is None:
            parent = parent._parent
        play = parent._play
        return Task(_source_name(task), str(task.action), _source_name(play),
                    os.path.basename(play.get_path().rpartition(":")[0]), str(play._uuid), play.check_mode is True)
    except (AttributeError, TypeError):
        return Task()


def _source_name(item: Any) -> str:
    source = getattr(item, "_ds", None)
    name = source.get("name") if isinstance(source, dict) else None
    return name if isinstance(name, str) else ""   # an encrypted name is not a str


def title(task: Task) -> str:
    """ansible play "Configure web" (site.yml) in check mode"""
    suffix = f" ({_shortened(task.play_file, MAX_SUFFIX_BYTES)})" if task.play_file else ""
    if task.play_checks:
        suffix += " in check mode"
    if not task.play_name:
        return f"ansible play{suffix}"
    room = MAX_NAME_BYTES - len(f'ansible play ""{suffix}'.encode())
    return f'ansible play "{_shortened(task.play_name, room)}"{suffix}'


def step_name(task: Task) -> str:
    """Install nginx (apt)"""
    action = _shortened(task.action.removeprefix("ansible.builtin."), MAX_SUFFIX_BYTES)
    if not task.name:
        return action or "ansible task"
    return f"{_shortened(task.name, MAX_NAME_BYTES - len(f' ({action})'.encode()))} ({action})"


def group(task: Task, run: str) -> str:
    """Identifies the play in the run that `run` identifies."""
    return hashlib.sha256(os.fsencode(f"{run}\n{task.play_id}")).hexdigest()[:32]


def _shortened(text: str, limit: int) -> str:
    data = " ".join(text.split()).encode(errors="replace")
    return data.decode() if len(data) <= limit else data[: limit - 3].decode(errors="ignore") + "..."
