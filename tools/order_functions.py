#!/usr/bin/env python3
"""Rewrites src/programs/cli/function_order.txt: the functions that a node and the common commands run.

    ./run build && tools/order_functions.py && ./run build        (needs root and valgrind; about three minutes)

The linker puts these functions side by side. The kernel maps a program in pieces of 64 KiB, so the same functions in their
usual places keep nearly all of it resident. An outdated list costs only memory and start-up time; renew it before a release.
"""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True
ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests"))
from testbed.network.machines import PROGRAM, QUICK, Machines

LIST = ROOT / "src/programs/cli/function_order.txt"
IDLE_SECONDS = 70   # nodes record their history once a minute


def traced_program(folder: pathlib.Path) -> pathlib.Path:
    """A command that runs the program under callgrind, which cannot read this compiler's debug information."""
    for name in ("p2p_admin", "libp2psdk.so"):
        subprocess.run(["objcopy", "--strip-debug", PROGRAM.with_name(name), folder / name], check=True)
    shutil.copy(PROGRAM.with_name("p2p_as_root"), folder)
    script = folder / "traced"
    script.write_text(f"""#!/bin/sh
exec valgrind -q --tool=callgrind --demangle=no --compress-strings=no --trace-children=yes \\
  '--trace-children-skip=/bin/*,/usr/*' --callgrind-out-file={folder}/trace.%p {folder}/p2p_admin "$@"
""")
    script.chmod(0o755)
    return script


def exercise(traced: pathlib.Path) -> set[int]:
    """Returns the process ids of the nodes."""
    with Machines("ctl", "web", "alone", "laptop") as net:
        ctl, web, alone, laptop = net.all.values()
        for machine in net.all.values():
            machine.env = {name: value for name, value in machine.env.items() if name not in QUICK}
            machine.program = traced
        alone.start("coordinator")
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        web.joins(ctl)
        laptop.run(*ctl.run("user", "add", "ann", "--role", "admin").split()[1:])
        for path in traced.parent.glob("trace.*"):   # set-up is rare, and the nodes write theirs when they exit
            path.unlink()
        for command in ("nodes", "run --node web -- echo hi", "run --node * --yes -- echo hi",
                        f"cp /etc/passwd web:{web.home}/copy"):
            laptop.run(*command.split())
        time.sleep(IDLE_SECONDS)
        return {machine.node.pid for machine in (ctl, web, alone)}


def functions_in(trace: pathlib.Path) -> set[str]:
    with trace.open(errors="replace") as lines:
        return {line[3:].strip().split("'")[0] for line in lines if line.startswith("fn=")}   # ' marks a recursion


def main() -> None:
    symbols = subprocess.run(["nm", "--defined-only", "-j", PROGRAM], check=True, capture_output=True, text=True).stdout
    of_nodes: set[str] = set()
    of_commands: set[str] = set()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        folder.chmod(0o1777)   # each machine has its own user
        nodes = exercise(traced_program(folder))
        for trace in folder.glob("trace.*"):
            (of_nodes if int(trace.suffix[1:]) in nodes else of_commands).update(functions_in(trace))
    own = set(symbols.split())
    groups = [sorted(group & own) for group in (of_commands - of_nodes, of_commands & of_nodes, of_nodes - of_commands)]
    if not all(groups):
        sys.exit("callgrind has not recorded both the nodes and the commands; the list is unchanged")
    LIST.write_text("# Written by tools/order_functions.py.\n" + "".join(name + "\n" for group in groups for name in group))
    print(f"{LIST.relative_to(ROOT)}: {sum(map(len, groups)):,} functions")


if __name__ == "__main__":
    main()
