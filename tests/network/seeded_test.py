#!/usr/bin/env python3
"""The whole system under faults. A seed draws a topology, a workload and faults; then all that the cluster has reported is
compared with a ledger of what really happened. The parts are in seeded/.

    seeded_test.py                        the fixed seeds
    seeded_test.py 100-129 --jobs 5       thirty others, five at a time
    seeded_test.py 117 --logs /tmp/logs   also keeps the history and the nodes' logs

A seed fixes what is attempted, but not how the processes interleave, so a failure may need several runs to recur."""

import argparse
import concurrent.futures
import pathlib
import shutil
import subprocess
import sys

sys.dont_write_bytecode = True
from machines import HERE, NFT, PATH, WHY_NOT

# 9: three coordinators, a clock step and a full disk. 18: three, restarts and a new CA. 47: one, restored; all workers dial out.
FIXED_SEEDS = [9, 18, 47]
SKIPPED = 77
# All processes, mounts and networks of a seed end with these namespaces. The shell reaps orphans.
ISOLATED = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
            'mount -t tmpfs -o mode=755 tmpfs /run && TMPDIR=/run timeout --verbose 550 "$@"; exit', "sh"]


def seeds_in(text: str) -> list[int]:
    first, _, last = text.partition("-")
    if not (seeds := list(range(int(first), int(last or first) + 1))):
        raise ValueError(text)
    return seeds


def why_not() -> str | None:
    if not NFT or not shutil.which("etcd", path=PATH):
        return "nft and etcd are needed (Debian: apt install nftables etcd-server)"
    return WHY_NOT or subprocess.run([*ISOLATED, "unshare", "--user", "true"], capture_output=True, text=True, check=False).stderr


def passes(seed: int, logs: pathlib.Path | None) -> bool:
    keep = [str(logs.resolve() / str(seed))] if logs else []
    ran = subprocess.run([*ISOLATED, sys.executable, "-Bum", "seeded.scenario", str(seed), *keep], cwd=HERE, text=True,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True, check=False)
    print(f"{ran.stdout}seed {seed}: {'FAILED' if ran.returncode else 'ok'}", flush=True)
    return ran.returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seeds", nargs="*", type=seeds_in, metavar="SEED[-LAST]")
    parser.add_argument("--jobs", type=int, default=3, help="how many seeds run at a time")
    parser.add_argument("--logs", type=pathlib.Path, help="a folder for the history and the logs of each seed")
    args = parser.parse_args()
    if reason := why_not():
        print("skipped:", reason)
        return SKIPPED
    seeds = [seed for some in args.seeds for seed in some] or FIXED_SEEDS
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        failed = [seed for seed, ok in zip(seeds, pool.map(lambda seed: passes(seed, args.logs), seeds)) if not ok]
    print(f"{len(seeds) - len(failed)} of {len(seeds)} seeds passed")
    if failed:
        print("to repeat the others:", sys.argv[0], *failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
