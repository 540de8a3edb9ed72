"""How a test follows a page of docs/emergencies, on machines on which a database is under writes."""

import re
import textwrap

from row_ledger import RowLedger
from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import EXAMPLES, blocks, steps

PAGES = images.ROOT / "docs/emergencies"
ADDRESSES = {"ctl-1": "10.0.0.5", "ctl-2": "10.0.0.6", "ctl-3": "10.0.0.7"}
# The only change to the commands: they do not watch a machine or a batch for some seconds.
SHELL = """set -o pipefail; exec 2>&1; cd /root
p2p_admin() { case "$1 $2" in "var set" | "upgrade rollback") set -- "$@" --healthy-for 1s ;; esac; command p2p_admin "$@"; }
"""
# It serves its folder, which has the file `version`, and writes its variable to the data folder. A file can make a version fail.
SHOP = """stateful = false
vars = {{ VALUE = "{}" }}
[program]
run = ["sh", "-c", "echo $VALUE > $DATA_DIR/value; test ! -e /etc/$(cat version)-fails && exec python3 -m http.server $PORT"]
port = 8080
"""
DB = (EXAMPLES / "notes_db/service.toml").read_text()
PASSWORD = "first-password"
NIGHTLY = "p2p_admin runbook set nightly --node web-1 --as root --cron '0 3 * * *' -- touch /root/ran"
IDLE = '[program]\nrun = ["sleep", "infinity"]\n'
DATA = "/var/lib/p2p_admin-services/{}@8001"


def sections(page):
    """The commands under each heading of the second level that has any."""
    parts = (part.split("\n", 1) for part in re.split(r"(?m)^## ", (PAGES / page).read_text())[1:])
    found = {title: [step for block in blocks("text", text) for step in steps(textwrap.dedent(block))] for title, text in parts}
    return {title: commands for title, commands in found.items() if commands}


class Emergency(MachinesTest):
    """`hosts` has the machine for each prompt of the page, and `values` what stands for the page's addresses, tokens and ids."""

    image = staticmethod(images.application_base)
    page = ""
    other_sections: tuple[str, ...] = ()

    def setUp(self):
        self.network, self.hosts, self.values, self.waiting, self.entered = self.machines(), {}, {}, [], []
        self.assertEqual(list(sections(self.page)), ["Procedure", "Check that it worked", *self.other_sections])

    def set_up_cluster(self, *workers, coordinators=("ctl-1",)):
        names = [*coordinators, *workers, "laptop"]
        self.hosts = dict(zip(names, self.network.add(*names), strict=True))
        self.ctl, self.laptop = self.hosts["ctl-1"], self.hosts["laptop"]
        self.values = {ADDRESSES[name]: self.hosts[name].address for name in coordinators}
        self.ctl.run("p2p_admin setup coordinator --node-id ctl-1 --allow-root")
        self.laptop.run(self.ctl.run("p2p_admin user add alice --role admin").out)
        for name in names[1:-1]:
            role, option = ("coordinator", "--coordinator") if name in ADDRESSES else ("worker", "")
            token = self.laptop.run(f"p2p_admin token join -q {option}").out
            joining = f"p2p_admin setup {role} --coord {self.ctl.address}:8001 --join-token-file - --allow-root"
            self.hosts[name].run(joining, token)
        wait_for("all coordinators", lambda: self.laptop.succeeds("p2p_admin coordinators"))
        return [self.hosts[name] for name in workers]

    def replace(self, name):
        """A new machine with that host name, at another address."""
        [self.hosts[name]] = self.network.add(f"new-{name}")
        self.hosts[name].run(f"hostname {name} && echo 127.0.1.1 {name} >>/etc/hosts")
        return self.hosts[name]

    def deploy(self, name, settings, selectors, version="good"):
        self.laptop.put(f"/root/{name}/service.toml", settings)
        self.laptop.put(f"/root/{name}/version", version)
        self.laptop.run(f"p2p_admin deploy /root/{name} {selectors} --healthy-for 0s")

    def set_password(self, selectors):
        self.laptop.run(f"p2p_admin var set DB_PASSWORD {selectors} --for db,shop --healthy-for 0s", PASSWORD)

    def start_writes(self, node, client, selectors="--node '*'", settings=DB):
        """Deploys PostgreSQL as the service `db`. The machines that `selectors` match get its password."""
        self.set_password(selectors)
        self.laptop.run(f"p2p_admin config set endpoints.write=true --node {client} --yes")
        for script in "start.sh", "check.sh":
            self.laptop.put(f"/root/db/{script}", (EXAMPLES / "notes_db" / script).read_text())
        self.deploy("db", settings, f"--node {node}")
        self.ledger = RowLedger(self.hosts[client], PASSWORD)

    def back_up_the_database(self):
        """Returns the id of the first row that db.tar lacks, once later rows are confirmed."""
        row = self.ledger.interrupt(lambda: self.laptop.run("p2p_admin service backup db /root/db.tar"))
        self.ledger.await_writes()
        return row

    def listed(self, what):
        return self.laptop.run(f"p2p_admin {what} -o name").out.split()

    def open(self, title):
        self.assertEqual(self.waiting, [], "commands of the previous section were left out")
        self.waiting = sections(self.page)[title]

    def follow(self, title):
        self.open(title)
        self.continue_to()

    def continue_to(self, text=None):
        """Enters the commands before the next one that contains `text`, or all that remain."""
        while self.waiting and (text is None or text not in self.waiting[0][1]):
            self.enter()
        self.assertTrue(text is None or self.waiting, f"the page has no further command with `{text}`")

    def repeat_on(self, worker, count=1):
        """Enters the last `count` commands again, with another worker in the place of web-1."""
        for host, command, shown in self.entered[-count:]:
            self.waiting.insert(0, (worker if host == "web-1" else host, command, shown))
            self.enter()
        del self.entered[-count:]

    def enter_from_text(self, host, command, codes=(0,)):
        """Enters a command that the page gives within a sentence."""
        self.assertIn(f"`{command}`", (PAGES / self.page).read_text())
        self.waiting.insert(0, (host, command, ""))
        return self.enter(codes=codes)

    def enter(self, stdin="", codes=(0,), instead=None):
        """Enters the next command, which must print what the page shows, or else `instead`.

        It is repeated if it only shows the cluster's state, or if it is refused and the page says to repeat it then."""
        self.entered.append(self.waiting.pop(0))
        host, command, shown = self.entered[-1]
        shown = instead or shown
        for example, value in self.values.items():
            command, shown = command.replace(example, value), shown.replace(example, value)
        pattern = ".*".join(r"\s+".join(map(re.escape, part.split())) for part in (shown or "...").split("..."))
        may_lag = re.search(r"p2p_admin (status( --check)?|coordinators|deploy ls)$", command)
        refusals = re.findall(r"`([^`]+)`, repeat it", (PAGES / self.page).read_text())
        results = []

        def has_succeeded():
            results.append(ran := self.hosts[host].run(SHELL + command, stdin, code=None, seconds=300))
            if ran.code in codes and re.fullmatch(pattern, ran.out.strip(), re.DOTALL):
                return True
            self.assertTrue(may_lag or any(each in ran.out for each in refusals), f"`{command}` should print:\n{shown}")
            return False
        try:
            wait_for(f"`{command}` to print:\n{shown}", has_succeeded, 150)
        finally:
            print(f"{host}$ {command.strip()}\n{results[-1].out}[{results[-1].code}]" if results else command, flush=True)
        for token in re.findall(r"p2p[jc]1\.[\w.-]+", results[-1].out):
            self.values[token[:6] + "…"] = token
        return results[-1].out
