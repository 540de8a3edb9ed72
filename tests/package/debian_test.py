"""The Debian packages: installed, used, upgraded, removed and purged in a Debian 12 of their own.

That system is a folder. There is no systemd in it, so the test starts the node as the unit says, and systemd-analyze checks
the units. Needs root and Debian's mirror.
"""

import os
import pathlib
import re
import shutil
import socket
import subprocess
import unittest

from testbed import ROOT, TREE
from testbed.local.installed import CLEAN, CPP_SERVICE, PYTHON_SERVICE, Started, put, run, temporary_folder

PACKAGING = ROOT / "packaging"
UNIT = PACKAGING / "p2p-admin@.service"
SYSTEM = TREE / "packaging/bookworm.tar"   # kept, since it takes minutes to make
EARLIER = os.environ.get("P2P_EARLIER_PACKAGES")   # a folder with packages that were really built earlier
# Where systemd runs: two nodes, and a record of what is asked of it.
FAKE_SYSTEMCTL = """#!/bin/sh
echo "$*" >> /tmp/systemctl
case $1 in
list-units) for role in coordinator worker; do echo "p2p-admin@$role.service loaded active running"; done ;;
--quiet) exit 3 ;;
esac
"""
IN_ROOT = """root=$1; shift
mount -t proc proc "$root/proc" && mount --rbind /dev "$root/dev" && exec chroot "$root" "$@"
"""
RELEASED_HELPERS = ("p2p_launch", "p2p_runner", "p2p_service_host", "reload", "reload-nginx", "activate", "end-programs",
                    "upgrade/start", "patch/start", "prometheus/start")
TOOLS = [name for name in ("mmdebstrap", "lintian", "systemd-analyze") if shutil.which(name) is None]


def package(name, folder=TREE / "packages"):
    found = list(pathlib.Path(folder).glob(f"{name}_*.deb"))
    assert len(found) == 1, f"{found}: run ./run package first"
    return found[0]


def setting(name):
    """All values of a setting of the unit, with the folders that systemd puts in."""
    text = " ".join(re.findall(rf"^{name}=(.*)$", UNIT.read_text(), re.M))
    return text.replace("%S", "/var/lib").replace("%C", "/var/cache").replace("%i", "coordinator").split()


@unittest.skipIf(TOOLS, f"not installed: {' '.join(TOOLS)}")
class Checked(unittest.TestCase):
    def test_lintian_finds_no_errors_and_the_package_is_small(self):
        for name in ("p2p-admin", "p2p-admin-dev"):
            run("lintian", "--fail-on", "error", "--allow-root", package(name))
            self.assertLess(package(name).stat().st_size, 15 << 20)

    def test_programs_are_where_selinux_expects_them_and_their_released_paths_lead_there(self):
        root = temporary_folder(self).resolve()
        run("dpkg-deb", "--extract", package("p2p-admin"), root)
        private, helpers = root / "usr/lib/p2p_admin", root / "usr/libexec/p2p_admin"
        files = [path for path in private.rglob("*") if path.is_file() and not path.is_symlink()]
        self.assertEqual([path for path in files if path.stat().st_mode & 0o111 and path.suffix != ".so"], [])
        for path in RELEASED_HELPERS:
            self.assertEqual((private / path).resolve(strict=True), helpers / path.removesuffix("/start"))
            self.assertTrue(os.access(private / path, os.X_OK), path)
        for unit in (root / "usr/lib/systemd/system").iterdir():
            self.assertNotIn("/usr/lib/p2p_admin", unit.read_text(), unit.name)

    def test_the_unit_is_sandboxed(self):
        run("systemd-analyze", "security", "--offline=yes", "--threshold=40", UNIT)


@unittest.skipIf(TOOLS, f"not installed: {' '.join(TOOLS)}")
@unittest.skipUnless(os.geteuid() == 0, "needs root")
class InDebian(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not SYSTEM.exists():
            part = SYSTEM.with_suffix(".part.tar")
            run("mmdebstrap", "--variant=apt", "--include=ca-certificates", "bookworm", part, seconds=1500)
            part.rename(SYSTEM)

    def setUp(self):
        self.root = temporary_folder(self) / "root"
        self.root.mkdir()
        run("tar", "-C", self.root, "-xf", SYSTEM, "--exclude=./dev/*")
        for name in ("resolv.conf", "hosts"):
            shutil.copy(f"/etc/{name}", self.root / "etc")
        put(self.root / "usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", 0o755)
        self.inside("apt-get", "-q", "update")

    def words(self, *command):
        return ("unshare", "--mount", "sh", "-c", IN_ROOT, "sh", self.root, *command)

    def inside(self, *command, code=0):
        return run(*self.words(*command), env={"DEBIAN_FRONTEND": "noninteractive"}, code=code, seconds=1200)

    def install(self, *paths, options=(), code=0):
        for path in paths:
            shutil.copy(path, self.root / "tmp" / path.name)
        names = [f"/tmp/{path.name}" for path in paths]
        return self.inside("apt-get", "install", "-y", "--no-install-recommends", *options, *names, code=code)

    def with_version(self, path, version):
        """The same package under another version."""
        folder = temporary_folder(self) / "package"
        run("dpkg-deb", "-R", path, folder)
        control = folder / "DEBIAN/control"
        text = re.sub(r"^Version: .*$", f"Version: {version}", control.read_text(), flags=re.M)
        control.write_text(re.sub(r"p2p-admin \(= [^)]*\)", f"p2p-admin (= {version})", text))
        for template in folder.rglob("p2p_admin/config.toml"):
            template.write_text(f"# {version}\n")
        other = folder.with_name(path.name.split("_")[0] + "-other.deb")
        run("dpkg-deb", "--root-owner-group", "-b", folder, other)
        return other

    def earlier(self, name):
        return package(name, EARLIER) if EARLIER else self.with_version(package(name), "0.9")

    def version(self):
        return self.inside("dpkg-query", "-W", "-f", "${Version}", "p2p-admin")

    def start(self):
        """As systemd starts the unit, up to its READY=1."""
        user, = setting("User")
        for folder in ("/var/lib/p2p_admin", "/var/cache/p2p_admin"):
            self.inside("install", "-d", "-o", user, "-g", user, "-m", "0700", folder)
        notify = self.root / "run/notify"
        notify.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(notify))
            notify.chmod(0o777)
            systemd.settimeout(60)
            command = self.words(
                "setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", "--no-new-privs", "env", "-C",
                *setting("WorkingDirectory"), *setting("Environment"), "NOTIFY_SOCKET=/run/notify", *setting("ExecStart"))
            node = Started(self, self.root / "usr/bin/p2p_admin", command, {})
            before = set(iter(lambda: systemd.recv(100), b"READY=1"))
            self.assertLessEqual(before, {b"WATCHDOG=1"})
        return node

    def test_from_the_installation_to_the_purge(self):
        self.install(self.earlier("p2p-admin"))
        self.assertEqual(self.inside("sh", "-c", "command -v clang-19 || true"), "", "no compiler for Python alone")
        services = self.root / "etc/p2p_admin/services"
        put(services / "hello/main.py", PYTHON_SERVICE)
        put(services / "native/main.cpp", CPP_SERVICE)
        node = self.start()
        self.assertEqual(node.call("hello.greet"), '"hello world"')
        self.assertIn("p2p-admin-dev", node.failure_of("native"))
        self.assertEqual(self.inside("/usr/bin/python3", "-c", "import p2p_client; print(p2p_client.Cluster('db-1'))"),
                         "Cluster('db-1:8001')\n")
        self.assertEqual(self.inside("env", "PYTHONPATH=/usr/lib/p2p_admin/python", "/usr/bin/python3", "-c",
                                     "import _p2p_codec; print(_p2p_codec.decode(b'[1]'))"), "[1]\n")

        self.install(self.earlier("p2p-admin-dev"))
        before = self.version()
        put(self.root / "usr/bin/systemctl", FAKE_SYSTEMCTL, 0o755)
        (self.root / "run/systemd/system").mkdir(parents=True)
        (self.root / "usr/sbin/policy-rc.d").unlink()   # it forbids the restart
        config = self.root / "etc/p2p_admin/config.toml"
        config.write_text(edited := config.read_text() + "# edited\n")
        self.install(package("p2p-admin"), package("p2p-admin-dev"))
        self.assertEqual(config.read_text(), edited)
        spared = 'do "/etc/needrestart/conf.d/p2p-admin.conf"; for $r (keys %{$nrconf{override_rc}}) { print grep /$r/, @ARGV }'
        units = "p2p-admin@worker.service", "p2p-admin-root@1.service", "p2p-admin-service-shop@8001-1.service"
        self.assertEqual(self.inside("perl", "-e", spared, "ssh.service", *units), "".join(units))
        self.assertNotEqual(self.version(), before)
        self.assertEqual(node.call("hello.greet"), '"hello world"', "nothing has stopped it before systemd restarts it")
        asked = (self.root / "tmp/systemctl").read_text().splitlines()
        restarts = [words for words in asked if "stop" in words or "restart" in words]
        self.assertEqual(restarts, [f"restart p2p-admin@{role}.service" for role in ("coordinator", "worker")])
        node.stop()
        node = self.start()
        self.assertEqual(node.call("native.greet"), '"hello world"')
        node.stop()

        self.reports_a_failed_restart_first()
        self.refuses_to_go_back()
        self.inside("apt-get", "remove", "-y", "p2p-admin")
        text = self.inside("apt-get", "purge", "-y", "p2p-admin")
        self.assertIn("/var/lib/p2p_admin contains your data and was kept", text)
        self.leaves_data_alone()

    def reports_a_failed_restart_first(self):
        put(self.root / "usr/bin/systemctl", FAKE_SYSTEMCTL.replace("--quiet)", "--quiet | restart)"), 0o755)
        first = self.inside("sh", "-c", "/usr/lib/p2p_admin/activate 2>&1 >/dev/null | head -n 1")
        self.assertIn("p2p-admin@coordinator.service did not start", first)
        put(self.root / "usr/bin/systemctl", FAKE_SYSTEMCTL, 0o755)

    def refuses_to_go_back(self):
        state = self.root / "var/lib/p2p_admin/cluster.json"
        known = state.read_text()
        state.write_text(known.replace('"format":1', '"format":99'))
        before = self.version()
        text = self.install(self.with_version(package("p2p-admin"), "0.9"), options=["--allow-downgrades"], code=100)
        self.assertRegex(text, r"was written by a newer version \(format 99; this one reads up to \d+\)")
        self.assertEqual(self.version(), before)
        state.write_text(known)

    def leaves_data_alone(self):
        left = {str(pathlib.Path("/") / path.relative_to(self.root)) for path in self.root.rglob("*p2p*")}
        data = ("/var/lib/p2p_admin", "/etc/p2p_admin", "/tmp/")
        self.assertEqual([path for path in sorted(left) if not path.startswith(data)], [])
        self.assertEqual([path.name for path in (self.root / "etc/p2p_admin").iterdir()], ["services"])
        self.assertTrue((self.root / "var/lib/p2p_admin/cluster.key").exists())

    def test_systemd_accepts_the_units(self):
        self.install(package("p2p-admin"))
        self.inside("apt-get", "install", "-y", "--no-install-recommends", "systemd")
        units = self.root / "usr/lib/systemd/system"
        for name in ("p2p-admin@coordinator.service", "p2p-admin-root.socket", "p2p-admin-disks.socket",
                     "p2p-admin-end-programs.service"):
            done = subprocess.run(
                ["systemd-analyze", "verify", f"--root={self.root}", "--man=no", str(units / name)],
                env=CLEAN, capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stderr), (0, ""))


if __name__ == "__main__":
    unittest.main(verbosity=2)
