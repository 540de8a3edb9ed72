"""Planned work and accidents. Each step checks its own effect; outside `ledger.outage_of`, no request may fail."""

import hmac
import re
import secrets
import time

import application
from beginning import APPLY, BRIEFLY
from company import STATE, cut_power, eventually, restore_power, say
from testbed.systemd.repositories import Package, publish_debs

AS_EVE = "HOME=/home/eve p2p_admin"


def served_version(company):
    [version] = {order["version"] for order in company.streams["orders"].next_values()}
    return version


def deploy_good_versions(company, _):
    version = served_version(company) + 1
    company.enter(f"sed -i 's/^VERSION = .*/VERSION = {version}/' shop/shop.py && echo '# {version}' | "
                  f"tee -a notary/main.py work_queue/main.py shop_worker/worker.py nginx_healer/main.py && {APPLY}")
    assert served_version(company) == version


def deploy_bad_versions(company, _):
    version = served_version(company)
    for service, file in ("shop", "shop/shop.py"), ("notary", "notary/main.py"):
        began = time.time()
        assert "No module named 'payments'" in company.enter(f"echo 'import payments' >>{file} && {APPLY}", code=7)
        company.await_event(began, event="failed", service=service)
        assert served_version(company) == version
        company.enter(f"sed -i '$d' {file} && {APPLY}")


def change_a_secret(company, _):
    key = secrets.token_hex()
    company.enter(f"printf {key} | p2p_admin var set NOTARY_KEY --label tier=web --for notary {BRIEFLY}")
    for signed in company.streams["signatures"].next_values():
        assert signed["signature"] == hmac.digest(key.encode(), signed["message"].encode(), "sha256").hex(), signed


def stop_a_proxy(company, _):
    proxy = company.nodes["ctl-2"]
    began = time.strftime("%FT%TZ", time.gmtime())
    company.enter("systemctl stop nginx", on=proxy)
    eventually(company.status, lambda: proxy.succeeds("systemctl is-active nginx"))
    assert "heal-nginx" in company.enter(f"p2p_admin audit --user for:nginx_healer --since {began}")


def drain_each_coordinator(company, _):
    for machine in company.coordinators:
        company.enter(f"p2p_admin drain {machine.name} --yes && p2p_admin call notary.sign text=drained")
        company.await_requests()
        company.enter(f"p2p_admin resume {machine.name}")


def patch(company, names, options=""):
    boots = {company.nodes[name]: company.nodes[name].boot_id() for name in names}
    for machine in boots:
        publish_debs(machine, "stable", Package("tool", "1"), Package("tool", "2", script="touch /run/reboot-required"))
        machine.run("apt-get update && apt-get install -y --allow-downgrades tool=1")
    printed = company.enter(f"p2p_admin patch --reboot --node {','.join(names)} --yes {options}")
    for machine, boot in boots.items():
        assert machine.boot_id() != boot, machine.name
        assert machine.run("dpkg-query -W -f '${Version}' tool").out == "2", machine.name
    return printed


def patch_the_redundant_machines(company, _):
    printed = patch(company, [name for name in company.nodes if not name.startswith("db-")], "--batch 50%")
    for service in "nginx_healer", "shop_worker":   # no request would notice that their only copy was down
        assert f"moved the copy of {service}" in printed and f"{service} cannot move" not in printed, service


def patch_with_an_outage(company, ledger, name, services, streams):
    refusal = company.enter(f"p2p_admin reboot --node {name} --dry-run", code=1)
    accept = re.search(r"--accept outage:\S+", refusal)[0]
    plan = company.enter(f"p2p_admin reboot --node {name} {accept} --dry-run")
    with ledger.outage_of(*streams):
        result = patch(company, [name], accept)
    for service in services:
        assert all(f"{service}: no ready copy" in printed for printed in (plan, result)), service


def patch_the_only_database(company, ledger):
    patch_with_an_outage(company, ledger, "db-1", services=("shop_redis", "notes_db"), streams=("orders", "notes"))


def patch_the_only_https_proxy(company, ledger):
    patch_with_an_outage(company, ledger, "db-2", services=("notes_proxy", "notes_worker"), streams=("notes",))


def cut_the_power_of_two(company, ledger):
    """The writer, and the machine with the healer. Everything must work again while both are off."""
    has_healer = lambda machine: machine.succeeds("ps -eo user:30,unit:80 | grep '^p2ps-.*nginx_healer'")
    spare, web = sorted((company.nodes["web-1"], company.nodes["web-2"]), key=has_healer)
    victims, began = (company.writer(), web), time.time()
    with ledger.outage_of(*company.streams):
        for machine in victims:
            cut_power(machine)
        for machine in victims:
            company.await_event(began, event="problem", code="node_missing", node=machine.name)
    eventually(company.status, lambda: has_healer(spare))
    ledger.check_items()
    ledger.check_orders()
    ledger.check_notes()
    for machine in victims:
        restore_power(machine)


def fill_the_writers_disk(company, ledger):
    machine, began = company.writer(), time.time()
    with ledger.outage_of("items", "signatures"):
        machine.run("fallocate -l $(($(df --output=avail / | tail -n 1) - 20000))K /var/log/runaway && systemd-run --collect "
                    "-u runaway sh -c 'while :; do cat /dev/zero >>/var/log/runaway 2>/dev/null; sleep 0.05; done'")
        company.await_event(began, event="problem", kind="space", node=machine.name)
    ledger.check_items()
    company.enter(f"p2p_admin run --node {machine.name} --as root -- 'systemctl stop runaway && rm /var/log/runaway'")
    machine.run("test ! -e /var/log/runaway")


def remove_a_person(company):
    edge = company.nodes["edge"]
    company.enter(f"{AS_EVE} run --node edge --as root --detach --timeout 1h -- sleep 3599")
    eventually("her command", lambda: edge.succeeds("pgrep -fx 'sleep 3599'"))
    company.enter("p2p_admin user rm eve --yes")
    eventually("the end of her command", lambda: not edge.succeeds("pgrep -fx 'sleep 3599'"), 30)
    company.enter(f"{AS_EVE} nodes", code=4)


def remove_a_person_and_restore_an_earlier_backup(company, ledger):
    """All coordinators lose their state. Their proxies keep running, so no order and no note may fail."""
    first, items = company.coordinators[0], company.streams["items"]
    backed_up = set(items.values())
    assert "writes to stores" not in company.enter("p2p_admin backup state.tar.gz", on=first)
    remove_a_person(company)
    with ledger.outage_of("items", "signatures"):
        for machine in company.coordinators:
            company.enter(f"systemctl stop p2p-admin@coordinator && find {STATE} -mindepth 1 -delete", on=machine)
        at_risk = set(items.values()) - backed_up
        assert "Changes made after the backup are lost" in company.enter("p2p_admin restore state.tar.gz", on=first)
        company.enter("systemctl start p2p-admin@coordinator", on=first)
        # 7: a machine has not reconnected yet
        company.enter("p2p_admin coordinators recover --yes --accept data || test $? = 7", on=first)
    assert re.search("may be outdated.*stores", company.enter("p2p_admin status"))
    ledger.reported_lost["items"] = at_risk - ledger.finished_items()
    say(f"the restore has lost {len(ledger.reported_lost['items'])} items, all confirmed after the backup began")
    company.enter(f"{AS_EVE} nodes", code=4)
    company.add_coordinators()
    for runbook in "tick", "heal-nginx", "purge-notes", "dump-notes":
        company.enter(f"p2p_admin runbook resume {runbook}")
    company.enter(APPLY)
    company.enter("p2p_admin coordinators dismiss", on=first)


STEPS = (deploy_good_versions, deploy_bad_versions, application.migrate, change_a_secret, stop_a_proxy, drain_each_coordinator,
         patch_the_redundant_machines, patch_the_only_database, patch_the_only_https_proxy, cut_the_power_of_two,
         fill_the_writers_disk, application.lose_and_restore_the_database,
         remove_a_person_and_restore_an_earlier_backup, deploy_good_versions, stop_a_proxy)
