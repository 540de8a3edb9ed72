"""The whole system under faults. A seed draws a topology, a workload and faults; then all that the cluster has reported is
compared with a ledger of what really happened. The parts are in seeded/.

    seeded_test.py                        the fixed seeds
    seeded_test.py 100-129 --jobs 5       a batch of thirty others, five at a time
    seeded_test.py 117 --logs /tmp/logs   also keeps the history and the nodes' logs

A range is a batch: it fails if one of the situations in seeded/situations.py never occurred, which takes about thirty seeds.
Seeds that are listed one by one are only replayed.

A seed fixes what is attempted, but not how the processes interleave, so a failure may need several runs to recur."""

import argparse
import collections
import concurrent.futures
import json
import pathlib
import re
import subprocess
import sys

from testbed import TESTS
from testbed.network.isolated_run import ISOLATED, why_not
from testbed.seeded.situations import SEEN_PREFIX, Seen

# Each with the situations that it is here for.
FIXED_SEEDS = {
    6: [Seen.FREEZE, Seen.FAILED_OVER, Seen.CLOCK_STEP, Seen.SAVED_WHOLE],
    43: [Seen.STALL, Seen.OUTLASTED_STALL, Seen.MOVED, Seen.DRAINED, Seen.TOLD_FAILURE, Seen.SERVICE_STARTED],
    137: [Seen.TWICE, Seen.STANDBY_RUNNING, Seen.STANDBY_RETURNED, Seen.TAKEN_BACK, Seen.SUPERSEDED, Seen.FULL_DISK,
          Seen.LOGGED_IN, Seen.LOGIN_ENDED],
    343: [Seen.RECOVERED_OUTDATED, Seen.REPORTED_LOSS],  # three coordinators
}
SKIPPED = 77


def seeds_in(text: str) -> list[int]:
    first, _, last = text.partition("-")
    if not (seeds := list(range(int(first), int(last or first) + 1))):
        raise ValueError(text)
    return seeds


def cause_in(output: str, status: int) -> str:
    """The first broken promise. A seed that could not report, or whose node has crashed, ends with the cause."""
    if broken := re.search(r"(?m)^seed \d+: BROKEN (.*(?:\n    .*)*)", output):
        return " ".join(broken[1].split())
    return f"exit status {status}: " + output.strip().rpartition("\n")[2]


def run(seed: int, logs: pathlib.Path | None) -> tuple[str | None, collections.Counter[str]]:
    """Why it has failed, if it has, and how often it saw each situation."""
    keep = [str(logs.resolve() / str(seed))] if logs else []
    ran = subprocess.run([*ISOLATED, sys.executable, "-Bum", "testbed.seeded.scenario", str(seed), *keep], cwd=TESTS, text=True,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True, check=False)
    before, _, rest = ran.stdout.partition(SEEN_PREFIX)
    counts, _, after = rest.partition("\n")
    print(f"{before}{after}seed {seed}: {'FAILED' if ran.returncode else 'ok'}", flush=True)
    return cause_in(before + after, ran.returncode) if ran.returncode else None, collections.Counter(json.loads(counts or "{}"))


def print_situations(counts: list[collections.Counter[str]]) -> None:
    print("times seeds situation")
    for each in Seen:
        print(f"{sum(seen[each.name] for seen in counts):5} {sum(each.name in seen for seen in counts):5} {each.value}")


def required(ranges: list[list[int]]) -> list[Seen]:
    if not ranges:
        return [each for situations in FIXED_SEEDS.values() for each in situations]
    return list(Seen) if any(len(seeds) > 1 for seeds in ranges) else []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seeds", nargs="*", type=seeds_in, metavar="SEED[-LAST]")
    parser.add_argument("--jobs", type=int, default=4, help="how many seeds run at a time")
    parser.add_argument("--logs", type=pathlib.Path, help="a folder for the history and the logs of each seed")
    args = parser.parse_args()
    if reason := why_not():
        print("skipped:", reason)
        return SKIPPED
    seeds = [seed for some in args.seeds for seed in some] or list(FIXED_SEEDS)
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        results = list(pool.map(lambda seed: run(seed, args.logs), seeds))
    failed = {seed: cause for seed, (cause, _) in zip(seeds, results) if cause}
    print_situations(counts := [seen for _, seen in results])
    missing = [each.value for each in required(args.seeds) if not any(each.name in seen for seen in counts)]
    print(f"{len(seeds) - len(failed)} of {len(seeds)} seeds passed")
    if failed:
        print("to repeat the others: tests/run.py", sys.argv[0], *failed)
    # tools/run_tests.py records the last of these lines. A failed seed may be why a situation is missing.
    if missing:
        print("FAIL: these situations never occurred:", "; ".join(missing))
    for seed, cause in failed.items():
        print(f"FAIL: seed {seed}: {cause}")
    return 1 if failed or missing else 0


if __name__ == "__main__":
    sys.exit(main())
