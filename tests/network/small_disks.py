"""Small disks, and ways to fill them."""

import contextlib
import errno
import os

from testbed.network.machines import done


@contextlib.contextmanager
def small_disk(machine):
    """Gives the machine a home of 8 MB."""
    owner = f"uid={machine.user},gid={machine.user}"
    done("mount", "-t", "tmpfs", "-o", f"size=8m,mode=755,{owner}", "tmpfs", machine.home)
    try:
        (machine.home / "services").mkdir()
        os.chown(machine.home / "services", machine.user, machine.user)
        machine.log = machine.home.with_suffix(".log")
        yield
    finally:
        machine.stop()
        done("umount", "--lazy", machine.home)


def fill_disk(machine):
    filler = machine.home / "filler"
    with contextlib.suppress(OSError):
        filler.write_bytes(bytes(9_000_000))
    return filler


@contextlib.contextmanager
def filled(machine):
    """The disk of its state directory has no room within the block."""
    ballast = machine.state.parent / "ballast"
    try:
        ballast.write_bytes(bytes(16 << 20))
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
    try:
        yield
    finally:
        ballast.unlink()
