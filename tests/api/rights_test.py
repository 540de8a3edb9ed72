"""Whose rights a nested call has, in every SDK.

The services in rights/ follow a *plan*: a tree of steps, each of which is a call that notes its identity, starts its own
steps, and then returns, fails or hangs until its deadline. P2P_SEEDS=1,2,3 chooses other seeds.
"""

import collections
import concurrent.futures
import itertools
import os
import pathlib
import random
import shutil
import unittest

from testbed import npm_packages
from testbed.local.node import Folders, Node, replace
from testbed.wire import LOOP, until

HERE = pathlib.Path(__file__).resolve().with_name("rights")
STORED = "promote_late_calls = true\n"  # in packages of 1.5.0
ROLES = ["viewer", "operator", "admin"]
NEEDED = dict(zip(["viewer", "editor", "admin"], ROLES))
SERVICES = {"py": ("main.py", ""), "py_stored": ("main.py", STORED),
            "js": ("main.mjs", 'nodejs = "node"\n'), "js_stored": ("main.mjs", 'nodejs = "node"\n' + STORED),
            "cpp": ("main.cpp", ""), "cpp_apart": ("main.cpp", 'isolation = "process"\n')}
numbers = itertools.count()


def step(service, method, *steps, how="plain", late=False, end="return", pause_ms=1):
    return {"id": str(next(numbers)), "service": service, "method": method, "steps": steps, "how": how, "late": late, "end": end,
            "pause_ms": pause_ms, "timeout_ms": 300 if end == "hang" else 30_000}


def random_step(chance, services, depth):
    steps = [random_step(chance, services, depth - 1) for _ in range(chance.randint(1, 4) if depth else 0)]
    return step(chance.choice(services), chance.choices(list(NEEDED), [6, 3, 1])[0], *steps,
                how=chance.choices(["plain", "queue", "as_service", "spawn"], [4, 2, 1, 1])[0], late=chance.random() < 0.5,
                end=chance.choices(["return", "fail", "hang"], [5, 2, 1])[0], pause_ms=chance.randint(0, 10))


def files_of(name):
    main, settings = SERVICES[name]
    return {main: (HERE / main).read_text(), "service.toml": settings}


class RightsCase(unittest.TestCase):
    names = ()

    @classmethod
    def setUpClass(cls):
        folders = Folders()
        cls.addClassCleanup(folders.close)
        for name in cls.names:
            folders.supply(name, files_of(name))
            if name.startswith("js"):
                shutil.copytree(npm_packages.install(HERE) / "node_modules", folders.services / name / "node_modules")
        cls.node = Node(folders=folders, verbose=False)
        cls.addClassCleanup(cls.node.close)
        for name in cls.names:
            cls.node.wait_call(name + "/report")

    def send(self, role, plan, user=None):
        body = {"params": {"plan": plan}, "timeout_ms": plan["timeout_ms"]}
        token = self.node.token(role, node_id=user or role)
        return self.node.request("POST", f"/rpc/{plan['service']}/{plan['method']}", body, token, timeout=60)

    def settled(self):
        """The identities of the steps that have run, by id, once no further step can run."""
        rounds = [None]

        def is_quiet():
            rounds[:] = rounds[-1], [self.node.call(name + "/report") for name in self.names]
            return rounds[0] == rounds[1] and not any(report["busy"] for report in rounds[1])

        until(is_quiet, "all steps have ended", 90)
        return {id: seen for report in rounds[1] for id, seen in report["seen"].items()}

    def identity(self, role, plan, inner, user=None):
        self.send(role, plan, user)
        seen = self.settled().get(inner["id"])
        return seen and (seen["user"].split("@")[0], seen["role"])


class ScriptedSdk:
    """`names` begins with two services in the language under test."""

    def late(self, role, service, method, end="return", how="plain"):
        inner = step(service, method, late=True, how=how)
        return self.identity(role, step(service, "viewer", inner, end=end), inner)

    def test_work_that_outlives_its_method_has_at_most_the_callers_and_the_services_role(self):
        usual, stored = self.names[:2]
        for service, end, how in ((usual, "fail", "plain"), (usual, "return", "plain"), (stored, "return", "plain"),
                                  (usual, "return", "queue")):
            with self.subTest(service=service, end=end, how=how):
                self.assertIsNone(self.late("viewer", service, "editor", end, how))
                self.assertEqual(self.late("viewer", service, "viewer", end, how), ("viewer", "viewer"))
                self.assertEqual(self.late("admin", service, "editor", end, how), ("admin", "operator"))

    def test_a_timeout_gives_no_rights(self):
        self.assertIsNone(self.late("viewer", self.names[0], "editor", "hang"))
        self.assertIsNone(self.late("admin", self.names[0], "viewer", "hang", "queue"))

    def test_spawn_and_as_service_keep_the_services_identity(self):
        service = self.names[0]
        for how, end in itertools.product(["spawn", "as_service"], ["return", "fail"]):
            self.assertEqual(self.late("viewer", service, "editor", end, how), (f"service:{service}", "operator"))

    def test_a_shared_queue_gives_each_job_the_rights_of_its_own_caller(self):
        service = self.names[0]
        jobs = [(role, step(service, "admin", how="queue")) for role in ["admin", "viewer"] * 10]
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
            statuses = pool.map(lambda job: self.send(job[0], step(service, "viewer", job[1])).status, jobs)
        self.assertEqual(list(statuses), [200, 403] * 10)
        seen = self.settled()
        self.assertEqual([job["id"] in seen for _, job in jobs], [True, False] * 10)

    def test_seeded_plans_use_no_more_rights_than_their_callers_have(self):
        situations = collections.Counter()
        for seed in os.environ.get("P2P_SEEDS", "1,2").split(","):
            chance = random.Random(seed)
            plans = [(chance.choice(ROLES), random_step(chance, self.names, 2)) for _ in range(150)]
            with concurrent.futures.ThreadPoolExecutor(30) as pool:
                list(pool.map(lambda plan: self.send(*plan), plans))
            seen = self.settled()
            with self.subTest(seed=seed):
                for _, plan in plans:
                    self.check(plan, seen, situations)
        for name, situation in itertools.product(self.names, ["own", "inherited", "refused", "abandoned"]):
            self.assertGreater(situations[name, situation], 0, (name, situation))

    def check(self, plan, seen, situations):
        caller, service = seen.get(plan["id"]), plan["service"]
        own = (f"service:{service}@{self.node.id}", "operator")
        for inner in plan["steps"] if caller else ():
            used = seen.get(inner["id"])
            situations[service, "abandoned"] += plan["end"] == "hang"
            if used is None:
                situations[service, "refused"] += ROLES.index(caller["role"]) < ROLES.index(NEEDED[inner["method"]])
                continue
            self.assertGreaterEqual(ROLES.index(used["role"]), ROLES.index(NEEDED[inner["method"]]), plan)
            if inner["how"] in ("spawn", "as_service"):
                self.assertEqual((used["user"], used["role"]), own, plan)
                situations[service, "own"] += 1
            else:
                self.assertEqual(used["user"], caller["user"], (inner["id"], plan))
                self.assertLessEqual(ROLES.index(used["role"]), ROLES.index(caller["role"]), plan)
                situations[service, "inherited"] += 1
            self.check(inner, seen, situations)


class PythonAndCpp(ScriptedSdk, RightsCase):
    names = ("py", "py_stored", "cpp", "cpp_apart")

    def test_a_cpp_process_keeps_two_calls_of_one_trace_apart(self):
        for first, second in ("plain", "as_service"), ("as_service", "plain"):
            inner = {how: step("py", "editor", pause_ms=200) for how in (first, second)}
            self.send("viewer", step("py", "viewer", *(step("cpp_apart", "viewer", inner[how], how=how) for how in inner)))
            seen = self.settled()
            self.assertEqual([how for how in inner if inner[how]["id"] in seen], ["as_service"])

    def test_a_cpp_process_can_call_for_a_task_which_has_no_trace(self):
        inner = step("py", "editor")
        plan = step("py", "viewer", step("cpp_apart", "viewer", inner, how="spawn"))
        self.assertEqual(self.identity("viewer", plan, inner), ("service:py", "operator"))


class RoleInServiceToml(RightsCase):
    names = ("cpp_apart",)

    def test_it_also_applies_when_a_cpp_process_calls_itself(self):
        def reached_by(role):
            inner = step("cpp_apart", "editor")
            return self.identity(role, step("cpp_apart", "viewer", inner), inner)

        self.assertEqual(reached_by("operator"), ("operator", "operator"))
        replace(self.node.folders.services / "cpp_apart/service.toml", 'isolation = "process"\nmethods.editor.role = "admin"\n')
        until(lambda: self.send("operator", step("cpp_apart", "editor")).status == 403, "the new role")
        self.assertEqual([reached_by("operator"), reached_by("admin")], [None, ("admin", "admin")])


class Nodejs(ScriptedSdk, RightsCase):
    names = ("js", "js_stored")


class Refusals(RightsCase):
    names = ("py", "py_stored")

    def test_the_author_is_told_that_the_old_setting_has_no_effect(self):
        self.node.wait_log("py_stored: `promote_late_calls = true` has no effect")

    def test_they_name_spawn_and_as_service_on_any_node(self):
        other = Folders()
        self.addCleanup(other.close)
        other.put("far", files_of("py"))
        worker = Node("worker", folders=self.node.folders, flags=False, args=[
            "--coord", f"{LOOP}:{self.node.port}", "--state-dir", self.node.folders.state, "--services-dir", other.services])
        self.addCleanup(worker.close)
        self.node.wait_call("far/report")
        for service in "py", "far":
            refused = step(service, "editor", late=True)
            self.send("viewer", step("py", "viewer", refused))
            self.assertNotIn(refused["id"], self.settled())
            self.assertRegex(self.node.call("py/report")["errors"][refused["id"]], "py/viewer has ended.*spawn or as_service")
        self.assertEqual(self.node.call("far/report")["seen"], {})


if __name__ == "__main__":
    unittest.main()
