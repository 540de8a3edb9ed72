"""Where Prometheus's checker is."""

import os
import shutil

PROMTOOL = shutil.which("promtool", path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")
