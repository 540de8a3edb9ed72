"""What the tests of `apply` and `export` share.

    class Receivers(ApplyCase):                 one cluster for all cases of the class
        NAMES = "hub", "web1", "web2"           the first is the coordinator: self.hub; the others: self.net["web1"]

        def test_one(self):
            text = '[receivers.ops]\\non = ["failed"]'
            self.differs(text)                  --dry-run exits with 0, --check with 1, and neither writes; returns the plan
            self.apply(text, "--prune")         with --yes; `code=` is the status that it must have; returns stdout + stderr
            self.matches(text, "--prune")       --check exits with 0, and another run writes nothing
            self.refused(text, "unknown", at="on =")    status 2, these words, and the line that contains `at`; nothing written
            self.exported()["receivers"]        the export, parsed; self.export() is its text
            self.round_trip()                   applying the export with --prune writes nothing, and exports alike
            with self.nothing_written(): ...
            with self.audited() as records: ... afterwards, `records` has the audit records of the changes

Texts are dedented and get `format = 1` as their first line; bytes are written as they are. The file is `cluster.toml` in the
home of `self.user` (the coordinator's machine), and `self.write("shop/main.py", text)` puts other files beside it.
Commands: self.hub.run("label", "web1", "env=prod"), self.hub.json(...); see ../network/machines.py."""

import contextlib
import json
import os
import textwrap

import tomllib
from testbed.network.machines import NetworkCase, cluster
from testbed.network.recorded_changes import changes_recorded

DIFFERS, INVALID, REMAINS = 1, 2, 7  # exit statuses
FILE = "cluster.toml"


def file_bytes(text):
    return text if isinstance(text, bytes) else ("format = 1\n" + textwrap.dedent(text).strip("\n") + "\n").encode()


def stored(machine):
    """Its tables, and the names of its packages."""
    tables = {path.name: path.read_text() for name in ("access", "deployments", "notify", "runbooks", "vars")
              if (path := machine.state / f"{name}.json").exists()}
    return tables, sorted(str(path) for path in machine.state.glob("packages/*"))


def deployments_and_data(tables):
    """The deployments without the machines on which they have data, and those machines."""
    rows = json.loads(json.loads(tables["deployments.json"])["table"])["deployments"] if "deployments.json" in tables else []
    return rows, [row.pop("data_nodes", None) for row in rows]


class Applying:
    """Needs `net`, and `user`: the machine that runs the commands."""

    maxDiff = None
    ACCEPT: tuple[str, ...] = ()  # options for every run, in tests that move and remove services at will

    def write(self, name, content):
        path = self.user.home / name
        for folder in reversed(path.relative_to(self.user.home).parents[:-1]):
            (self.user.home / folder).mkdir(mode=0o755, exist_ok=True)
            os.chown(self.user.home / folder, self.user.user, self.user.user)
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        path.chmod(0o644)
        os.chown(path, self.user.user, self.user.user)
        return path

    def ran_apply(self, text, *options):
        """Whatever its exit status."""
        self.write(FILE, file_bytes(text))
        return self.user.ran("apply", FILE, *self.ACCEPT, *options)

    def printed(self, ran, code):
        self.assertEqual(ran.returncode, code, f"\n{ran.stdout}\n{ran.stderr}")
        return ran.stdout + ran.stderr

    def apply(self, text, *options, code=0):
        return self.printed(self.ran_apply(text, "--yes", *options), code)

    def check(self, text, *options, code=0):
        with self.nothing_written():
            return self.printed(self.ran_apply(text, "--check", *options), code)

    def dry_run(self, text, *options, code=0):
        with self.nothing_written():
            return self.printed(self.ran_apply(text, "--dry-run", *options), code)

    def plan(self, text, *options, code=0):
        """The dry run's document: `changes`, `steps`, `remaining`, `warnings`, `matches`."""
        with self.nothing_written():
            ran = self.ran_apply(text, "--dry-run", "-o", "json", *options)
        self.printed(ran, code)
        return json.loads(ran.stdout)

    def differs(self, text, *options):
        self.check(text, *options, code=DIFFERS)
        return self.dry_run(text, *options)

    def matches(self, text, *options):
        self.check(text, *options)
        with self.nothing_written():
            self.assertIn("nothing was changed", self.apply(text, *options))

    def refused(self, text, words, *options, at=None, code=INVALID):
        with self.nothing_written():
            printed = self.apply(text, *options, code=code)
        self.assertIn(words, printed)
        if at is not None:
            line = next(number for number, each in enumerate(file_bytes(text).decode().split("\n"), 1) if at in each)
            self.assertRegex(printed, rf"{FILE}(:|,? line |: line ){line}\b")
        return printed

    def export(self, code=0):
        ran = self.user.ran("export")
        self.printed(ran, code)
        return ran.stdout

    def exported(self, code=0):
        return tomllib.loads(self.export(code))

    def round_trip(self):
        text = self.export()
        self.matches(text.encode(), "--prune")
        self.assertEqual(self.export(), text)
        return text

    @contextlib.contextmanager
    def audited(self):
        before = {name: len(changes_recorded(machine)) for name, machine in self.net.all.items()}
        records = []
        yield records
        for name, machine in self.net.all.items():
            records += changes_recorded(machine)[before[name]:]

    @contextlib.contextmanager
    def nothing_written(self):
        """No machine records a change, and the coordinator's tables and packages stay as they are."""
        before = stored(self.hub)
        with self.audited() as records:
            yield
        self.assertEqual(records, [])
        after = stored(self.hub)
        (rows_before, data_before), (rows_after, data_after) = deployments_and_data(before[0]), deployments_and_data(after[0])
        if data_after != data_before:   # the writer records by itself, at any time, where services have data
            before[0]["deployments.json"], after[0]["deployments.json"] = rows_before, rows_after
        self.assertEqual(after, before)


class ApplyCase(Applying, NetworkCase):
    NAMES = "hub", "web1", "web2"
    SPARE = ()  # machines without a node

    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(cluster(*cls.NAMES, spare=cls.SPARE))
        cls.hub = cls.user = cls.net[cls.NAMES[0]]
