"""Gives a machine an etcd that the test controls."""

import shutil

from testbed.network.machines import PATH, Machine

ETCD = shutil.which("etcd", path=PATH)


def install_etcd(machine: Machine, script: str) -> None:
    new = machine.home / "etcd.new"
    new.write_text(f"#!/bin/sh\n{script}\n")
    new.chmod(0o755)
    new.rename(machine.home / "etcd")
    machine.env["PATH"] = f"{machine.home}:{PATH}"
