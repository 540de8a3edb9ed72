"""Schedules in local mode, with a wall clock that the tests move."""

import datetime
import json
import random
import shutil

from testbed.local.cluster_kit import ClusterCase
from testbed.local.node import Node, main, run_program
from testbed.local.notify_kit import Receiver
from testbed.local.schedules_kit import Clock, Schedules, seconds
from testbed.wire import until

FIELDS = [(0, 59, ""), (0, 23, ""), (1, 28, ""), (1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"),
          (0, 6, "sun mon tue wed thu fri sat")]


def draw_expression(chance: random.Random) -> str:
    def item(low: int, high: int, names: str) -> str:
        first, last = (names.split()[value - low] if names and chance.random() < 0.4 else value
                       for value in sorted(chance.sample(range(low, high + 1), 2)))
        return chance.choice((f"{first}", f"{last}", f"{first}-{last}", f"{first}-{last}/{chance.randint(2, 5)}"))
    return " ".join(chance.choice(("*", f"*/{chance.randint(2, field[1])}", item(*field), f"{item(*field)},{item(*field)}"))
                    for field in FIELDS)


class Local(ClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.clock = Clock(self.folders.path)
        self.env, self.trace = self.clock.env, self.folders.path / "trace"
        self.trace.touch()

    def start(self, **env: str) -> tuple[Node, Schedules]:
        node = self.coordinator(env=env)
        node.args[node.args.index("--port") + 1] = node.port
        return node, Schedules(node.socket)

    def traced(self, word: str) -> str:
        return f"echo {word} >>{self.trace}"

    def runs(self, word: str) -> int:
        return self.trace.read_text().split().count(word)

    def test_due_times_agree_with_croniter(self) -> None:
        try:
            from croniter import croniter
        except ImportError:
            self.skipTest("python3-croniter is not installed")
        (_, api), chance = self.start(), random.Random(1)
        for _ in range(10):
            now = self.clock.set(60 * chance.randrange(30_000_000, 35_000_000))
            texts = {f"r{number}": draw_expression(chance) for number in range(100)}
            found = api.ask("POST", "/runbooks", {"dry_run": True, "runbooks": [
                {"name": name, "job": {"command": "true"}, "schedule": {"cron": text}} for name, text in texts.items()]})["next"]
            for name, text in texts.items():
                minute, hour, day, month, weekday = text.split()
                # croniter has its own idea of when a day field is unrestricted, so Vixie's rule is spelled out.
                days = [(day, weekday)] if "*" in day + weekday else [(day, "*"), ("*", weekday)]
                if day.startswith("*/"):  # croniter 1.3.5 jumps over 1 March when it looks for 30 February
                    days.append((day.replace("*", "1-28"), weekday))
                others = [croniter(f"{minute} {hour} {each[0]} {month} {each[1]}",
                                   datetime.datetime.fromtimestamp(now, datetime.UTC), day_or=False) for each in days]
                expected = sorted({other.get_next(float) for other in others for _ in range(3)})[:3]
                self.assertEqual(list(map(seconds, found[name])), expected, f"{text} after {now}")
        for wrong in ({"cron": "0 0 30 2 *"}, {"cron": 5}, {"zone": "Europe/Berlim"}, {"zone": "localtime"},
                      {"zone": "../UTC"}, {"late_ms": 0}, {"late_ms": "5m"}, {"timezone": "UTC"}):
            with self.assertRaisesRegex(AssertionError, next(iter(wrong))):
                api.set("wrong", "true", **wrong)
        self.assertFalse((self.folders.state / "schedules.json").exists())

    def test_daylight_saving_and_clock_steps_neither_repeat_nor_stop_a_schedule(self) -> None:
        self.clock.set(seconds("2025-10-26T02:00+02:00"))
        _, api = self.start()
        for name, cron in (("daily", "30 2 * * *"), ("hourly", "30 * * * *")):
            api.set(name, self.traced(name), cron=cron, zone="Europe/Berlin")

        def visit(time: str, *names: str) -> tuple[int, int]:
            due = self.clock.set(seconds(time))
            for name in names:
                api.wait(name, due, "done")
            return self.runs("daily"), self.runs("hourly")
        self.assertEqual(visit("2025-10-26T02:30+02:00", "daily", "hourly"), (1, 1))
        self.assertEqual(visit("2025-10-26T02:30+01:00", "hourly"), (1, 2))
        self.assertEqual(visit("2031-03-30T03:00+02:00", "daily"), (2, 2))
        self.assertIn("at least 1000 more", api.wait("hourly", seconds("2025-10-26T03:30+01:00"), "missed")["reason"])

        visit("2025-10-26T02:00+02:00")
        until(lambda: "resumes at 2025-10-26T03:30" in api.problems(), api.problems)
        api.ask("DELETE", "/runbooks/daily")
        for name in ("daily", "witness"):
            api.set(name, self.traced(name), cron="30 0 * * *")
        self.assertEqual(visit("2025-10-26T02:30+02:00", "witness"), (2, 2))
        self.assertEqual(visit("2025-10-26T03:30+01:00", "hourly"), (2, 3))
        self.assertNotIn("schedule", api.problems())

    def test_edits_at_several_nodes_and_a_new_leader_start_one_job_for_each_due_time(self) -> None:
        first, api = self.start()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        other, select = Schedules(worker.socket), {"nodes": [worker.id]}
        other.set("a", self.traced("a"), select)
        due = self.clock.next_hour(-1)
        while self.clock.now() < due + 2:
            api.set("a", self.traced("a"), select, cron="0 * * * *")
            other.set("a", self.traced("a"), select)
        other.wait("a", due, "done")
        first.stop()
        other.wait("a", self.clock.next_hour(), "done")
        self.assertEqual((self.runs("a"), len(other.show("a")["recent"])), (2, 2))

        # A job that was given up, and is found on another node, holds back the next run.
        other.set("a", f"{self.traced('a')}; while [ -s {self.trace} ]; do sleep 0.2; done", select)
        other.wait("a", due := self.clock.next_hour(), "running")
        file = self.folders.state / "schedules.json"
        table = json.loads(file.read_text())
        table["schedules"]["a"]["runs"][0]["result"] = "unknown"  # saves the wait for a takeover
        file.write_text(json.dumps(table | {"version": table["version"] + 1}))
        first.start()
        self.wait_all_see([first, worker])
        api.wait("a", self.clock.next_hour(), "skipped")
        self.assertEqual(self.runs("a"), 3)
        self.trace.write_text("")
        api.wait("a", due, "done")

    def test_runs_that_are_missed_skipped_refused_or_too_slow_are_announced(self) -> None:
        (_, api), receiver = self.start(), Receiver(self)
        api.ask("POST", "/notify/receivers", {"name": "ops", "url": receiver.listen(), "on": ["failed"]})
        api.set("long", f"{self.traced('long')}; while [ -s {self.trace} ]; do sleep 0.2; done")
        api.set("punctual", self.traced("punctual"), late_ms=10_000)
        api.set("nowhere", "true", {"labels": ["team=none"]})
        api.ask("POST", "/runbooks", {"runbooks": [
            {"name": "unset", "job": {"command": "true", "vars": ["ABSENT"]}, "schedule": {"cron": "@hourly"}},
            {"name": "slow", "job": {"command": "sleep 60", "timeout_ms": 200}, "schedule": {"cron": "@hourly"}}]})
        due = self.clock.next_hour(20)
        for name, result in {"long": "running", "punctual": "missed", "nowhere": "not_started", "slow": "failed"}.items():
            api.wait(name, due, result)
        api.wait("long", self.clock.next_hour(20), "skipped")
        self.assertEqual((self.runs("long"), self.runs("punctual")), (1, 0))
        self.trace.write_text("")
        api.wait("long", due, "done")
        for name, text in {"long": "was skipped", "punctual": "was missed", "nowhere": "could not start", "slow": "timed out",
                           "unset": "ABSENT"}.items():
            receiver.wait("failed", text, runbook=name)

    def test_a_run_names_the_machines_that_it_leaves_out_for_an_unknown_fact(self) -> None:
        (facts := self.folders.path / "own").mkdir(mode=0o755)
        (facts / "rack.json").write_text("7")
        first, api = self.start(P2P_FACTS_DIR=str(facts))
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        api.set("a", "true", {"where": ["local.rack=7"]})
        text = f"{worker.id}: left out"
        self.assertIn(text, api.wait("a", self.clock.next_hour(), "done")["warning"])
        self.assertIn(text, run_program(self.folders, "runbook", "ls", "--coord", f"127.0.0.1:{first.port}")[1])

    def test_a_missing_zone_is_a_problem_and_utc_is_not_used_instead(self) -> None:
        zone = self.folders.path / "Iceland"  # which has the time of UTC
        shutil.copy("/usr/share/zoneinfo/Atlantic/Reykjavik", zone)
        node, api = self.start(TZDIR=str(zone.parent))
        api.set("zoned", self.traced("zoned"), zone="Iceland")
        api.set("witness", "true")
        node.stop()
        aside = zone.rename(zone.with_name("aside"))
        node.start()
        api.wait("witness", due := self.clock.next_hour(), "done")
        self.assertIn("time zone Iceland", api.problems())
        self.clock.set(due + 600)
        aside.rename(zone)
        api.wait("zoned", due, "missed")
        self.assertEqual(self.runs("zoned"), 0)
        self.assertIn("the last run of zoned: missed", api.problems())
        api.ask("POST", "/runbooks/zoned/resume")
        self.assertNotIn("schedule", api.problems())

    def test_a_restore_pauses_schedules_until_they_are_resumed(self) -> None:
        node, api = self.start()
        state, copy = self.folders.state, self.folders.path / "copy"
        api.set("a", self.traced("a"))
        self.assertEqual(run_program(self.folders, "backup", "state.tar.gz", "--state-dir", state)[0], 0)
        api.wait("a", self.clock.next_hour(), "done")
        node.stop()
        self.assertIn("all schedules are paused", run_program(self.folders, "restore", "state.tar.gz", "--state-dir", state)[2])
        node.start()
        until(lambda: "runbook resume a" in api.problems(), api.problems)
        api.set("witness", "true")
        api.wait("witness", self.clock.next_hour(), "done")
        self.assertIn("runbook resume a", api.problems())
        self.assertFalse(api.ask("POST", "/runbooks/a/resume")["paused"])
        api.ask("POST", "/runbooks/witness/pause")
        node.stop()
        node.start()
        api.wait("a", self.clock.next_hour(), "done")
        self.assertEqual((self.runs("a"), len(api.show("a")["recent"]), len(api.show("witness")["recent"])), (2, 1, 1))
        self.assertNotIn("schedule", api.problems())

        node.stop()
        shutil.copytree(state.rename(copy), state, ignore=shutil.ignore_patterns("run"))
        node.start()
        until(lambda: "runbook resume a" in api.problems(), api.problems)


if __name__ == "__main__":
    main()
