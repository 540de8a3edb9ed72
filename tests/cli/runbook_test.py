"""Runbooks from the command line and from Python. Reboots and patches are only planned, so that this machine is not changed."""

import asyncio
import os
import pathlib
import warnings
from typing import Any

import p2p_client as p2p
import tomllib
from session import CliCase, Done
from testbed.local.node import Node, main
from testbed.wire import until

ROOT = pathlib.Path(__file__).resolve().parents[2]

LEAP_DAY = ("--cron", "30 2 29 2 *", "--zone", "Europe/Berlin")


class Runbooks(CliCase):
    options = {"args": ["--node-id", "ctl"],
               "env": {"PATH": f"{ROOT}/tests/guide/programs:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "*.service"}}

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.env = {"HOME": str(cls.node.folders.home), "P2P_COORD": f"127.0.0.1:{cls.node.port}"}
        cls.cluster = cls.enterClassContext(p2p.Cluster(environ=cls.env))
        cls.mark = cls.node.folders.path / "mark"
        off = Node("worker", folders=cls.node.folders, args=["--node-id", "db-1", "--coord", cls.env["P2P_COORD"]])
        cls.addClassCleanup(off.close)
        until(lambda: cls.node.get("/cluster/status").json["live_nodes"] == 2, "db-1 has joined", 60)
        off.stop()
        until(lambda: cls.node.get("/cluster/nodes/db-1").json["status"] == "left", "db-1 has left")

    def setUp(self) -> None:
        self.cluster.apply_runbooks([], prune=True)
        self.mark.write_text("")

    def note(self, *more: str) -> Done:
        return self.works("runbook", "set", "note", "--script", "-", "--param", "text=[^!]+", "--default", "text=a=b", *more,
                          stdin=f'#!/bin/sh\r\nprintf %s "$P2P_PARAM_TEXT" >>{self.mark}\r\n')

    def refused(self, why: str, *words: str, **more: Any) -> None:
        done = self.cli(*words, **more)
        self.assertNotEqual(done.code, 0, done)
        self.assertIn(why, done.err)

    def test_a_parameter_arrives_unchanged_and_the_job_names_its_runbook(self) -> None:
        self.note()
        text = "it's \"`id`\" $HOME, é"
        self.assertNotIn("warning", self.works("run", "--runbook", "note", f"text={text}", "--node", "ctl").err)
        self.assertEqual(self.mark.read_text(), text)
        self.assertIn("note", self.works("jobs", "--runbook", "note", "-o", "wide").lines[1])
        self.assertIn("run --runbook note text=", self.works("audit", "--node", "ctl").out)
        self.assertEqual(self.works("jobs", "--runbook", "other", "-o", "name").out, "")

    def test_all_machines_need_confirmation_and_one_that_is_off_fails_the_run(self) -> None:
        self.note()
        self.refused("needs confirmation", "run", "--runbook", "note")
        self.assertIn("would run on 1 of 2", self.works("run", "--runbook", "note", "--dry-run").out)
        self.assertEqual(self.cli("run", "--runbook", "note", "--node", "x*").code, 8)
        self.assertEqual(self.cli("run", "--runbook", "note", "--yes").code, 7)
        self.assertEqual(self.mark.read_text(), "a=b")

    def test_a_run_refuses_what_it_would_ignore(self) -> None:
        self.note("--node", "ctl")
        for words, why in (("--as root", "--as"), ("--timeout 1m", "--timeout"), ("--stdin", "--stdin"), ("-- id", "NAME="),
                           ("text=a text=b", "twice"), ("text=!", "[^!]+"), ("txet=a", "txet"), ("--node db-1", "db-1")):
            self.refused(why, "run", "--runbook", "note", *words.split())
        self.assertEqual(self.mark.read_text(), "")

    def test_set_refuses_what_it_would_ignore(self) -> None:
        for words, why in (("", "exactly one"), ("--reboot -- id", "exactly one"), ("--reboot --unit a", "--unit"),
                           ("--patch --as root", "--as"), ("--security -- id", "--security"), ("--zone UTC -- id", "--cron"),
                           ("--default a=1 -- id", "--param"), ("apt-get -y upgrade", "put --"), ("--cron x -- id", "cron")):
            self.refused(why, "runbook", "set", "bad", *words.split())
        self.note("--dry-run")
        self.assertEqual(self.cluster.runbooks(), [])

    def test_likely_mistakes_get_a_hint(self) -> None:
        for words, hint in (("runbook run a", "run --runbook"), ("run --runbook a --param b=c", "PARAMETER=VALUE"),
                            ("runbook get a", "runbook ls"), ("notify set ops URL", "< url.txt")):
            self.refused(hint, *words.split())
        words = ("runbook", "set", "a", "--param", "b=.")
        self.refused("quote the whole command", *words, "--", "echo", "$P2P_PARAM_B")
        self.refused("no shell would replace", *words, "--exec", "--", "echo", "$P2P_PARAM_B")
        self.note()
        self.assertIn("\nprintf %s", self.works("runbook", "ls", "note").out)

    def test_every_kind_keeps_its_options_through_an_export(self) -> None:
        for words in ("boot --reboot --if-needed --node db-1", "fix --patch --reboot --security --timeout 2h --node db-1",
                      "line --exec -- echo -y -- run", "web --unit nginx --action reload --batch 1 --node ctl"):
            self.works("runbook", "set", *words.split())
        self.note(*LEAP_DAY, "--late", "1h", "--description", 'a "note"')
        text = self.works("runbook", "export").out
        self.assertIn('\nprintf %s "$P2P_PARAM_TEXT"', text)
        jobs = {name: book["job"] for name, book in tomllib.loads(text).items()}
        self.assertTrue(jobs["boot"]["reboot"]["if_needed"] and jobs["fix"]["patch"]["reboot"])
        self.assertEqual((jobs["fix"]["timeout_ms"], jobs["web"]["max_failures"]), (7_200_000, 0))
        for file in ("\ufeff" + text.replace("\n", "\r\n"), self.works("runbook", "export", "-o", "json").out):
            self.assertEqual(self.works("runbook", "apply", "-", "-o", "json", stdin=file).json["unchanged"], list(jobs))
            self.setUp()
            self.works("runbook", "apply", "-", stdin=file)
            self.assertEqual(self.works("runbook", "export").out, text)
        self.works("run", "--runbook", "web")
        self.assertEqual(self.works("run", "--runbook", "line", "--node", "ctl", "--raw").out, "-y -- run\n")
        for name in ("boot", "fix"):
            self.refused("needs confirmation", "run", "--runbook", name)

    def test_apply_changes_nothing_in_a_dry_run_or_after_an_error(self) -> None:
        self.note()
        apply, file = ("runbook", "apply", "-", "--prune"), '[a]\njob.command = "id"\n'
        self.assertEqual(self.works(*apply, "--dry-run", stdin=file).lines[:2], ["a: added", "note: removed"])
        self.refused("will remove note", *apply, stdin=file)
        for bad, why in (("", "empty"), (file * 2, "3:1"), (file + "schedule = 02:30:00", "3:1"), (file + "jbo = 1", "jbo")):
            self.refused(why, *apply, "--yes", stdin=bad)
        self.assertEqual(self.works("runbook", "ls", "-o", "name").lines, ["note"])
        self.works(*apply, "--yes", stdin=file)
        self.works("runbook", "rm", "a")
        self.assertEqual(self.cluster.runbooks(), [])

    def test_a_schedule_is_shown_paused_and_not_lost_silently(self) -> None:
        self.assertEqual(self.note(*LEAP_DAY).out.count("-02-29T02:30:00+01:00\n"), 3)
        self.works("runbook", "pause", "note")
        self.assertIn("paused", self.works("runbook", "ls").lines[1])
        self.works("runbook", "resume", "note")
        self.assertIn("-02-29T02:30", self.works("runbook", "ls", "note").out)
        self.assertIn("loses its schedule", self.note().err)
        self.refused("no runbook", "runbook", "ls", "other")

    def test_python_grants_a_runbook_to_services_and_revokes_it(self) -> None:
        with self.assertWarnsRegex(p2p.ClusterWarning, "watcher"):
            self.cluster.set_runbook("heal", p2p.Command("true"), services="watcher", node="ctl")
        self.enterContext(warnings.catch_warnings(action="ignore"))
        self.assertEqual(self.cluster.apply_runbooks(self.cluster.export_runbooks()).unchanged, ["heal"])
        self.assertRaises(p2p.Conflict, self.cluster.set_runbook, "heal", p2p.Command("id"), node="ctl")
        self.assertEqual(self.cluster.runbooks()[0].services, ["watcher"])
        self.cluster.set_runbook("heal", p2p.Command("true"), services=[], node="ctl")
        self.assertEqual(self.cluster.runbooks()[0].services, [])

    def test_python_saves_schedules_and_runs_a_runbook(self) -> None:
        change = self.cluster.set_runbook("py", p2p.Command(f'echo "$P2P_PARAM_N" >{self.mark}'), params={"n": r"\d+"},
                                          defaults={"n": "1"}, cron=LEAP_DAY[1], node="ctl")
        self.assertEqual((change.added, len(change.next["py"])), (["py"], 3))
        self.assertEqual(self.cluster.apply_runbooks(self.cluster.export_runbooks()).unchanged, ["py"])
        self.assertRaises(p2p.InvalidParams, self.cluster.start, p2p.Runbook("py", batch=1))

        async def use() -> None:
            async with p2p.AsyncCluster(environ=self.env) as cluster:
                await cluster.pause_runbook("py")
                self.assertTrue((await cluster.runbooks())[0].schedule["paused"])
                self.assertFalse((await cluster.resume_runbook("py"))["paused"])
                (await cluster.attach((await cluster.start(p2p.Runbook("py", {"n": "007"}))).id)).check()
                self.assertEqual((await cluster.remove_runbook("py")).removed, ["py"])

        asyncio.run(use())
        self.assertEqual(self.mark.read_text(), "007\n")
        with warnings.catch_warnings(action="ignore"):  # of db-1
            self.assertEqual(len(self.cluster.jobs(runbook="py")), 1)


if __name__ == "__main__":
    main()
