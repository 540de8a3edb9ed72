"""Schedules and patterns mean what their authors think, or get a warning."""

import datetime
import unittest

import p2p_client as p2p
from session import CliCase
from testbed.local.node import main


class ScheduleWords(CliCase):
    options = {"args": ["--node-id", "ctl"]}

    def save(self, *words, command="true"):
        return self.works("runbook", "set", "a", "--node", "ctl", *words, "--", command)

    def test_two_day_fields_get_a_warning_wherever_the_schedule_is_set_or_shown(self):
        words = "at 04:00 on the 8th to 14th of every month, and also on every Tuesday (UTC)"
        cron = "--cron", "0 4 8-14 * tue"
        saved = [self.save(*cron, "--dry-run"), self.save(*cron), self.save(*cron)]
        file = self.works("runbook", "export").out
        saved += [self.works("runbook", "apply", "-", *more, stdin=file) for more in ((), ("--dry-run",))]
        for done in saved:
            self.assertIn(f"  runs: {words}", done.lines)
            self.assertRegex(done.err, "warning: runbook a: cron: either day field.*tue#2")
        self.assertIn(words, self.works("runbook", "ls", "a").out)
        self.assertIn("tue#2", self.works("runbook", "ls").out)
        with p2p.Cluster(environ={"HOME": str(self.node.folders.home), "P2P_COORD": f"127.0.0.1:{self.node.port}"}) as cluster:
            with self.assertWarnsRegex(p2p.ClusterWarning, "tue#2"):
                self.assertEqual(cluster.set_runbook("a", p2p.Command("true"), cron=cron[1], node="ctl").when, {"a": words})
        self.assertNotIn("warning", self.save("--cron", "0 4 * * tue#2").err)

    def test_the_percent_of_a_crontab_gets_a_warning_only_with_a_schedule(self):
        self.assertIn(r"has \%", self.save("--cron", "@yearly", command=r'date "+\%F"').err)
        self.assertNotIn("warning", self.save("--cron", "@yearly", command='date "+%F"').err)
        self.assertNotIn("%", self.save(command=r'date "+\%F"').err)

    def test_a_zone_is_stored_as_the_database_spells_it(self):
        for typed, stored in (("utc", "UTC"), ("europe/BERLIN", "Europe/Berlin")):
            self.save("--cron", "@yearly", "--zone", typed)
            self.assertIn(f'zone = "{stored}"', self.works("runbook", "export").lines)
            self.assertEqual(self.save("--cron", "@yearly", "--zone", typed).lines[0], "a: unchanged")

    def test_a_cyrillic_name_reaches_the_command(self):
        command = 'echo "$P2P_PARAM_NAME"'
        for pattern in (r"[\pL ]{1,64}", r"[\p{Cyrillic} ]+", "[А-ЯЁа-яё ]+"):
            self.save("--param", "name=" + pattern, command=command)
            self.assertEqual(self.works("run", "--runbook", "a", "name=Пётр Ильин", "--raw").out, "Пётр Ильин\n")
        self.assertIn("lack ё", self.save("--param", "name=[а-я]+", command=command).err)
        self.save("--param", r"name=\w+", command=command)
        self.assertIn("only ASCII", self.cli("run", "--runbook", "a", "name=Пётр").err)
        large = [word for name in "ab" for word in ("--param", name + r"=\pL{1,200}")]
        self.assertIn("too large together", self.cli("runbook", "set", "a", *large, "--", "true").err)

    def test_counted_weekdays_and_last_days_agree_with_croniter(self):
        try:
            from croniter import croniter
        except ImportError:
            raise unittest.SkipTest("python3-croniter is not installed") from None
        days = [f"* {months} {day}" for months in ("*", "2", "3-11/4") for weekday in range(7)
                for day in (f"L{weekday}", *(f"{weekday}#{week}" for week in range(1, 5)))]
        for some in (days[:60], [*days[60:], "L * *", "L 2 *", "15,L 4-6 *"]):
            runbooks = [{"name": f"r{i}", "job": {"command": "true"}, "schedule": {"cron": "0 4 " + text}}
                        for i, text in enumerate(some)]
            found = self.node.post("/runbooks", {"dry_run": True, "runbooks": runbooks}).json["next"]
            for i, text in enumerate(some):
                times = [datetime.datetime.fromisoformat(each) for each in found[f"r{i}"]]
                other = croniter("0 4 " + text, times[0] - datetime.timedelta(days=1))
                self.assertEqual([other.get_next(datetime.datetime) for _ in times], times, text)


if __name__ == "__main__":
    main()
