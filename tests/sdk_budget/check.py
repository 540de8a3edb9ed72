#!/usr/bin/env python3
"""Checks what the SDK's header costs an author of services.

    check.py headers COMPILER SDK_INCLUDE             it includes nothing that costs more than it gives, or ties the ABI
    check.py time COMPILER SDK_INCLUDE SDK_LIBRARY    CPU time of the header alone, and of the template with its link

The time is counted in compiles of `#include <string>`, which are measured in turn with it: a slow or busy machine
makes both longer.
"""
import os
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
FLAGS = ("-std=c++23 -O1 -g1 -fPIC -fvisibility=hidden -fno-plt -fdeclspec -Wall -Werror=return-type -Werror=unused-result "
         "-Wno-undefined-var-template").split()
LINK = "-shared -fuse-ld=lld-19 -Wl,-z,defs".split()
BANNED_FILES = {"chrono", "functional", "memory", "iostream", "regex", "format", "thread", "chrono.h"}
BANNED_FOLDERS = {"boost", "asio", "spdlog", "fmt", "openssl"}
HEADER_BUDGET, TEMPLATE_BUDGET = 2.5, 4.5   # compiles of <string>; measured: 2.0 and 3.5


def check_headers(compiler, include):
    rule = subprocess.run([compiler, *FLAGS, "-isystem", include, "-M", "-x", "c++", "-"], check=True, text=True,
                          input="#include <p2p/service.hpp>\n", capture_output=True).stdout
    files = [pathlib.PurePath(name) for name in rule.replace("\\\n", " ").split()[1:]]
    wrong = [str(f) for f in files if f.name in BANNED_FILES or BANNED_FOLDERS & set(f.parts)]
    if len(files) < 20:
        wrong.append(f"only {len(files)} headers: was it preprocessed at all?")
    return wrong


def cpu_seconds(command):
    before = os.times()
    subprocess.run(command, check=True)
    after = os.times()
    return (after.children_user - before.children_user) + (after.children_system - before.children_system)


def best_ratio(command, unit, budget):
    """The least CPU time of `command` over that of `unit`; ends as soon as the budget is kept."""
    took = unit_took = float("inf")
    for _ in range(15):
        unit_took = min(unit_took, cpu_seconds(unit))
        took = min(took, cpu_seconds(command))
        if took <= budget * unit_took:
            break
    return took / unit_took


def check_time(compiler, include, library):
    compile_with = [compiler, *FLAGS, "-isystem", include]
    with tempfile.TemporaryDirectory() as folder:
        def one_include(name):
            source = pathlib.Path(folder, name.replace("/", "_") + ".cpp")
            source.write_text(f"#include <{name}>\n", encoding="utf-8")
            return [*compile_with, "-c", str(source), "-o", f"{folder}/object.o"]

        template = [*compile_with, *LINK, str(HERE / "my_service/main.cpp"), library, "-o", f"{folder}/service.so"]
        wrong = []
        for what, command, budget in (("the header alone", one_include("p2p/service.hpp"), HEADER_BUDGET),
                                      ("the template, compiled and linked", template, TEMPLATE_BUDGET)):
            ratio = best_ratio(command, one_include("string"), budget)
            print(f"{what}: {ratio:.2f} compiles of <string>, at most {budget}")
            if ratio > budget:
                wrong.append(f"{what} takes {ratio:.2f} compiles of <string>, more than {budget}")
        return wrong


def main():
    what, *given = sys.argv[1:]
    wrong = check_headers(*given) if what == "headers" else check_time(*given)
    print("\n".join(wrong))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
