"""Makes and restores backups, and reads what a restore has superseded."""

import json
import shutil

from testbed.network.store_kit import saved


def superseded(machine):
    return {name: value for file in machine.state.glob("superseded/*.json")
            for name, value in json.loads(file.read_text())["entries"].items()}


def values(machine):
    return {key: entry[1] for key, entry in saved(machine).items()}


def back_up(machine):
    """Without the temporary files, which the running node may rename meanwhile."""
    shutil.copytree(machine.state, machine.home / "backup", ignore=shutil.ignore_patterns("run", ".*.new"))


def restore(machine):
    machine.stop()
    shutil.rmtree(machine.state)
    shutil.copytree(machine.home / "backup", machine.state)
    for path in (machine.state, *machine.state.rglob("*")):
        shutil.chown(path, machine.user, machine.user)
    machine.start("coordinator")
