"""The company installs release 1.5.0, uses it, upgrades, and then describes its cluster in one file."""

import re
import subprocess

from company import HERE
from testbed.systemd import images
from testbed.systemd.counter_service import COUNTER
from testbed.systemd.program_guide import EXAMPLES, PAGE, PROGRAMS, blocks
from testbed.systemd.upgrades import version_of

OLD_VERSION, OLD_COMMIT = "1.5.0", "3ff90f7d"
OLD_TREE = images.ROOT / "build/releases" / OLD_COMMIT
CHAT_PORT = 8080
BRIEFLY = "--healthy-for 3s --yes"
APPLY = "p2p_admin apply cluster.toml --yes"


def old_package():
    subprocess.run([images.ROOT / "tests/releases/build_release.sh", OLD_COMMIT, OLD_TREE, OLD_VERSION], check=True)
    return next(OLD_TREE.glob("build/quick/packages/p2p-admin_*.deb"))


def copy_examples(company, folder, *names):
    company.laptop.run("tar -xC /root --no-same-owner --no-same-permissions",
                       subprocess.check_output(["tar", "--exclude=__pycache__", "-cC", folder, *names]))


def log_in(company, name, role, prefix=""):
    invitation = company.coordinators[0].run(f"p2p_admin user add {name} --role {role}").out
    claim = re.search(r"p2pc1\.\S+", invitation)[0]
    company.laptop.run(f"{prefix} p2p_admin login {company.address} --claim {claim}")


def install(company, package):
    for machine in (*company.nodes.values(), company.laptop):
        # The default ring takes hours to fill, which would look like a leak and could hide one.
        machine.put("/etc/systemd/system/p2p-admin@.service.d/log-ring.conf", "[Service]\nEnvironment=P2P_LOG_RING=500\n")
        machine.install(package)
    first = company.coordinators[0]
    first.run(f"p2p_admin setup coordinator --node-id {first.name} --allow-root")
    log_in(company, "alice", "admin")
    company.add_coordinators()
    join = "p2p_admin setup worker --allow-root --join-token-file -"
    for name in ("web-1", "web-2", "db-1", "db-2"):
        company.nodes[name].run(f"{join} --coord {company.address}", first.run("p2p_admin token join -q").out)
    company.enter(f"p2p_admin hub add {first.name} --address {first.address}:8443")
    company.nodes["edge"].run(f"{join} --hub {first.address}:8443", first.run("p2p_admin token join --dial-out -q").out)


def use_the_old_release(company, _):
    company.chat.start(company.laptop, f"chat {CHAT_PORT}")
    copy_examples(company, OLD_TREE / "services/examples", "notary")
    company.laptop.put("/root/counter/main.py", COUNTER)
    log_in(company, "eve", "admin", "mkdir -p /home/eve && HOME=/home/eve")
    company.enter(f"""set -e
        p2p_admin label edge site=branch
        p2p_admin user add customer --role operator --api-key -q >customer.key
        printf first-notary-key | p2p_admin var set NOTARY_KEY --node web-1,web-2 --for notary --yes
        echo http://{company.laptop.address}:{CHAT_PORT}/ | p2p_admin notify set ops
        p2p_admin deploy notary --node 'web-*' {BRIEFLY}
        p2p_admin deploy counter --copies 1 --label site=branch {BRIEFLY}
        p2p_admin runbook set tick --label site=branch --cron '* * * * *' -- true
        p2p_admin call counter.add""")
    company.start_stream("signatures")


def change_release(company, words, version):
    """Afterwards, what was stored before must work."""
    count = company.ask("call counter.add")
    company.enter(f"p2p_admin upgrade {words} {BRIEFLY}")
    for machine in company.nodes.values():
        assert version_of(machine).startswith(version), machine.name
    company.await_health()
    assert company.ask("call counter.add") == count + 1
    company.enter("HOME=/home/eve p2p_admin run --runbook tick && p2p_admin notify test ops && p2p_admin audit verify")


def upgrade(company, _):
    company.laptop.install()
    change_release(company, "/var/cache/p2p-admin.deb", version_of(company.laptop))


def roll_back(company, _):
    change_release(company, "rollback", OLD_VERSION)


def change_the_client(company, _):
    company.laptop.run("kill $(cat /run/signatures.pid)")   # so far, it has used the old release's client
    company.start_stream("signatures")


def with_brief_rollouts(text):
    return re.sub(r"(?m)^folder = .*", r"\g<0>\nhealthy_for_ms = 3000", text)


def apply_with_secrets(company, **sources):
    """Sets the missing secrets with the commands that `apply` prints. `sources` has a command that prints each value."""
    for command in re.findall(r"p2p_admin var set [^;\n]+", company.enter(APPLY, code=2)):
        company.enter(f"{sources[command.split()[3]]} | {command}")
    company.enter(APPLY)


def apply_the_file(company, _):
    copy_examples(company, EXAMPLES, "notary", "work_queue", "nginx_healer", *PROGRAMS)
    text = (EXAMPLES / "cluster.toml").read_text().replace("10.0.0.5", "coordinators")
    text += (HERE / "additions.toml").read_text()
    company.laptop.put("/root/cluster.toml", with_brief_rollouts(text))
    for machine in company.coordinators:
        # Debian runs `nginx -t` before each start, which listens for a moment and resets whoever connects then.
        machine.put("/etc/systemd/system/nginx.service.d/no-test.conf", "[Service]\nExecStartPre=\n")
        machine.run("systemctl daemon-reload && systemctl enable --now nginx")
        for name in "web-1", "web-2":
            company.nodes[name].run(f"echo {machine.address} coordinators >>/etc/hosts")
    apply_with_secrets(company, REDIS_PASSWORD="openssl rand -hex 24 | tee redis.password",
                       SHOP_API_KEY="p2p_admin user add shop --api-key -q")
    company.enter("p2p_admin deploy rm counter --yes")

    [site] = [each for each in blocks("text", PAGE) if each.startswith("server ")]
    for machine in company.coordinators:
        machine.put("/etc/nginx/sites-enabled/default", site)
        machine.run("systemctl enable --now p2p-admin-nginx.path && systemctl start p2p-admin-nginx && systemctl restart nginx")
    company.start_stream("orders", *(machine.address for machine in company.coordinators))
    company.start_stream("items")


STEPS = use_the_old_release, upgrade, roll_back, upgrade, change_the_client, apply_the_file
