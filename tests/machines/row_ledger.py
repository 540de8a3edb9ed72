"""Keeps a client writing to the PostgreSQL of services/examples/notes_db, and compares what it was told with the table.

    ledger = RowLedger(web, password)
    backup = ledger.interrupt(back_up)
    ...
    ledger.count("the restore", db, lost=range(backup, ledger.interrupt(restore)), may_fail=True)

The client's node needs the setting `endpoints.write`.
"""

from pathlib import Path

from testbed.systemd.machines import wait_for


class RowLedger:
    def __init__(self, client, password):
        self.client, self.lost = client, set()
        self.use_password(password)
        client.put("/root/row_writer.py", Path(__file__).with_name("row_writer.py").read_text())
        client.run("touch /root/outcomes && systemd-run -u writer python3 /root/row_writer.py")
        self.counted = self.await_writes()

    def use_password(self, password):
        self.password = password
        self.client.put("/root/password", password)

    def outcomes(self):
        """That of each row so far. A row's id is its index."""
        return self.client.read("/root/outcomes").split("\n")[:-1]

    def await_writes(self):
        """Waits until five new rows in succession are confirmed, and returns the id of the next one."""
        known = len(self.outcomes())

        def next_row():
            outcomes = self.outcomes()
            return outcomes[known:][-5:] == ["confirmed"] * 5 and len(outcomes)
        return wait_for(lambda: f"confirmed writes; the last outcome is {self.outcomes()[-1:]}", next_row, 150)

    def interrupt(self, action):
        """Runs `action`, which stops the database or finds it stopped. Returns the id of the first row that has failed since."""
        known = len(self.outcomes())
        action()
        failed = lambda: [row for row, outcome in enumerate(self.outcomes()) if row >= known and outcome != "confirmed"]
        return wait_for("a write to fail", failed)[0]

    def query(self, machine, statement, password=None, code=0):
        return machine.run(f"PGPASSWORD=$(cat) psql -h {machine.address} -U notes -Atc '{statement}'",
                           password or self.password, code)

    def count(self, title, machine, lost=(), may_fail=False):
        """The database on `machine` accepts writes. Of all confirmed rows, it lacks exactly those that a count has named as
        `lost`. Unless `may_fail`, no write has failed since the previous count."""
        end = self.await_writes()
        outcomes = self.outcomes()[:end]
        confirmed = {row for row, outcome in enumerate(outcomes) if outcome == "confirmed"}
        failures = [outcome for outcome in outcomes[self.counted:] if outcome != "confirmed"]
        missing = confirmed - set(map(int, self.query(machine, "SELECT id FROM rows").out.split()))
        assert not lost or confirmed.intersection(lost), f"{title}: no write was confirmed after the backup"
        self.counted, self.lost = end, self.lost | confirmed.intersection(lost)
        print(f"rows after {title}: {len(confirmed)} confirmed, {len(confirmed - missing)} found, {len(missing)} lost "
              f"({len(self.lost)} expected); {len(failures)} writes failed since the previous count", flush=True)
        assert not missing - self.lost, f"{title}: confirmed rows are lost: {sorted(missing - self.lost)}"
        assert not self.lost - missing, f"{title}: rows are newer than the restored backup: {sorted(self.lost - missing)}"
        assert may_fail or not failures, f"{title}: writes have failed: {sorted(set(failures))}"
