"""The company runs the application of docs/guide/application.md, and migrates and restores it with that page's commands."""

import re
import time

from beginning import APPLY, apply_with_secrets, copy_examples, with_brief_rollouts
from company import HERE, eventually, say
from testbed.systemd.application_guide import AUTHORITY, DATABASE, DOMAIN, FOLDERS, enter_step, start_pebble, steps_of
from testbed.systemd.program_guide import EXAMPLES

MIGRATIONS = ["0001_initial", "0002_title"]


def follow(company, title, pattern=""):
    """Enters the commands of that section in which `pattern` occurs."""
    chosen = [(command, shown) for _, command, shown in steps_of(title) if re.search(pattern, command)]
    assert chosen, f"{title}: no command has {pattern}"
    for command, shown in chosen:
        say(f"{company.laptop.name}, as in the tutorial:")
        enter_step(company.laptop, command, shown)


def deploy(company, _):
    proxy = company.nodes["db-2"]
    copy_examples(company, EXAMPLES, *FOLDERS)
    proxy.put("/root/ports.conf", (EXAMPLES / "notes_proxy/ports.conf").read_text())
    for host, command, shown in steps_of("Serve it over HTTPS"):
        if host:
            enter_step(proxy, command, shown)
    added = (HERE / "application.toml").read_text()
    added = added.replace("https://acme.example.com/directory", start_pebble(company.laptop, proxy))
    text = re.sub(r'(?s)(\[deployments.relay\].*?select = )[^\n]*', r'\1{ nodes = ["web-*", "db-2"] }',
                  company.laptop.read("/root/cluster.toml"))
    company.laptop.put("/root/cluster.toml", text + with_brief_rollouts(added))
    apply_with_secrets(company, DB_PASSWORD="openssl rand -hex 24 | tee db.password", REDIS_PASSWORD="cat redis.password")
    follow(company, "Serve it over HTTPS", "^curl")
    follow(company, "Run its commands", "runbook set")
    company.start_stream("notes", DOMAIN, AUTHORITY)


def migrate(company, _):
    """One migration adds a column, and the next one fails. Neither may cost a request."""
    notes = company.streams["notes"]
    assert not any("title" in note for note in notes.next_values())
    follow(company, "Change the schema")
    assert all("title" in note for note in notes.next_values())
    assert company.query("SELECT name FROM django_migrations ORDER BY id") == MIGRATIONS
    assert company.query("SELECT count(title) FROM notes_note") == ["0"]
    assert company.query("SELECT indexname FROM pg_indexes WHERE tablename = 'notes_note'") == ["notes_note_pkey"]
    company.enter("rm notes/notes/migrations/0003_unique.py && sed -i s/unique=True// notes/notes/models.py && "
                  "p2p_admin apply cluster.toml --check")


def lose_the_data(company):
    """The machine keeps running, because it also has Redis. No empty database may start on it."""
    former, began = company.postgres, time.time()
    company.enter(f'mv {DATABASE} /var/tmp/lost && kill -QUIT "$(head -n 1 /var/tmp/lost/postmaster.pid)"', on=former)
    eventually("the end of PostgreSQL", lambda: not former.succeeds("pgrep -x postgres"))
    former.run("rm -r /var/tmp/lost")
    company.await_event(began, event="problem", code="stateful_data_missing", node=former.name)
    assert "p2p_admin service restore notes_db" in company.status()


def lose_and_restore_the_database(company, ledger):
    """The backup must have every note from before it, and so must the later dump. The page warns that newer notes are lost."""
    former, before_backup = company.postgres, ledger.confirmed("notes")
    with ledger.outage_of("notes"):
        follow(company, "Back up the database", "service backup")
    before_dump = ledger.confirmed("notes")
    follow(company, "Back up the database", "after the backup|dump-notes")
    with ledger.outage_of("notes"):
        lose_the_data(company)
        follow(company, "Lose the database's machine", "service restore")
        company.postgres = company.nodes["db-2"]
        restored = ledger.stored_notes()
        assert before_backup <= restored and "written after the backup" not in restored, sorted(before_backup - restored)
        follow(company, "Lose the database's machine", "load.sh|manage.py migrate")
        loaded = time.time()
    at_risk = ledger.confirmed("notes", begun_before=loaded) - before_dump
    restored = ledger.stored_notes()
    ledger.reported_lost["notes"] = at_risk - restored
    say(f"the restore has lost {len(ledger.reported_lost['notes'])} notes, all confirmed after the dump began")
    assert "written after the backup" in restored
    assert company.query("SELECT name FROM django_migrations ORDER BY id") == MIGRATIONS
    follow(company, "Lose the database's machine", "^curl")
    former.run(f"test ! -e {DATABASE} && ! pgrep -x postgres")
    company.enter(f"sed -i '/# PostgreSQL$/s/db-1/db-2/' cluster.toml && {APPLY}")
