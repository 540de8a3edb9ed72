"""The application of docs/guide/application.md: the page's commands, and a certificate authority for its proxy.

Its machines need `images.application_base`.
"""

import json
import re

from testbed.systemd.images import ROOT
from testbed.systemd.machines import wait_for
from testbed.systemd.program_guide import blocks, enter, steps

PAGE = (ROOT / "docs/guide/application.md").read_text()
SECTIONS = dict(re.findall(r"(?ms)^## ([^\n]+)\n(.*?)(?=^## |\Z)", PAGE))
FOLDERS = "notes", "notes_db", "notes_proxy"
DOMAIN = "notes.example.com"
AUTHORITY = "/root/authority.crt"
DATABASE = "/var/lib/p2p_admin-services/notes_db@8001/postgres"
PEBBLE = {"listenAddress": ":14000", "managementListenAddress": ":15000", "certificate": "/root/pebble.crt",
          "privateKey": "/root/pebble.key", "httpPort": 80, "tlsPort": 443}
# These wait for the worker, the relay, or for the cluster to notice a lost machine.
MAY_LAG = "/notes/1$|after the backup|load.sh|manage.py migrate|ORDER BY|p2p_admin status"


def start_pebble(client, proxy):
    """Runs the certificate authority on `client`, which then trusts it and finds DOMAIN at `proxy`. Returns its URL."""
    client.run(f"echo {proxy.address} {DOMAIN} >>/etc/hosts")
    client.run("cd /root && openssl req -x509 -newkey rsa:2048 -nodes -keyout pebble.key -out pebble.crt -subj /CN=pebble "
               f"-addext subjectAltName=IP:{client.address}")
    client.put("/root/pebble.json", json.dumps({"pebble": PEBBLE}))
    client.run("systemd-run -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config /root/pebble.json")
    proxy.put("/etc/ssl/certs/pebble.pem", client.read("/root/pebble.crt"))
    root = f"curl -fsS --cacert /root/pebble.crt -o {AUTHORITY} https://{client.address}:15000/roots/0"
    wait_for("pebble", lambda: client.succeeds(root))
    client.put("/root/.curlrc", f"cacert = {AUTHORITY}\n")
    return f"https://{client.address}:14000/dir"


def steps_of(title):
    """The host, the command and the shown output of each prompt in that section."""
    return [step for block in blocks("text", SECTIONS[title]) for step in steps(block)]


def enter_step(machine, command, shown):
    enter(machine, command, shown, may_lag=re.search(MAY_LAG, command))
