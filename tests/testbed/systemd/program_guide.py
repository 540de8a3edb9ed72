"""The examples of the guide to programs, and how a test follows the commands of a page on machines."""

import re

from testbed.systemd.images import ROOT
from testbed.systemd.machines import wait_for

EXAMPLES = ROOT / "services/examples"
PAGE = (ROOT / "docs/guide/programs.md").read_text()
PROGRAMS = ["shop_redis", "shop", "shop_worker"]
# The only change to the commands: they do not watch each batch for some seconds.
SHELL = """set -o pipefail; exec 2>&1; cd /root
p2p_admin() { case $1 in deploy | var) set -- "$@" --healthy-for 0s ;; esac; command p2p_admin "$@"; }
"""


def blocks(language, text):
    return re.findall(rf"(?s)```{language}\n(.*?)```", text)


def steps(block):
    """The host, the command and the shown output of each prompt. The host is empty for `$ `, and web-1 for `web-1$ `."""
    return re.findall(r"(?ms)^([\w-]*)\$ ([^\n]*)\n(.*?)(?=^[\w-]*\$ |\Z)", block)


def enter(machine, command, shown, may_lag=False):
    """Runs a page's command, which must succeed and print what the page shows. With `may_lag`, it is repeated until it does."""
    pattern = ".*".join(r"\s+".join(map(re.escape, part.split())) for part in (shown or "...").split("..."))

    def matches():
        printed = machine.run(SHELL + command, seconds=300).out
        print(f"$ {command}\n{printed}", end="", flush=True)
        return re.fullmatch(pattern, printed.strip(), re.DOTALL)
    assert wait_for(shown, matches) if may_lag else matches(), f"`{command}` did not print:\n{shown}"
