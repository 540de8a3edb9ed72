"""The examples of the guide to programs."""

import re

from testbed.systemd.images import ROOT

EXAMPLES = ROOT / "services/examples"
PAGE = (ROOT / "docs/guide/programs.md").read_text()
PROGRAMS = ["shop_redis", "shop", "shop_worker"]


def blocks(language, text):
    return re.findall(rf"(?s)```{language}\n(.*?)```", text)
