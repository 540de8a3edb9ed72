"""Whether memory, descriptors and disk use level off under a constant load."""

import statistics

from company import STATE, say

# From the third to the last quarter of the samples.
MOST_GROWTH = {"node KiB": 1024, "services KiB": 4096, "descriptors": 8, "state KiB": 1024}
# These reach their bounds in docs/reference/disk-space.md only after hours.
MOST_SIZE = {"etcd KiB": 256 * 1024, "audit copies KiB": 256 * 1024}
PROBE = f"""
node=$(systemctl show --value -p MainPID p2p-admin@worker p2p-admin@coordinator | sort -n | tail -n 1)
services=$(ps -eo pid=,unit:99=,comm= |
           awk -v node=$node '$2 ~ /^p2p-admin/ && $1 != node && $3 !~ /etcd|redis|postgres/ {{ print $1 }}')
memory() {{ for pid; do cat /proc/$pid/status; done | awk '/^RssAnon/ {{ sum += $2 }} END {{ print sum + 0 }}'; }}
size() {{ find {STATE} "$@" -printf '%k\\n' | awk '{{ sum += $1 }} END {{ print sum + 0 }}'; }}
echo $node
memory $node
memory $services
for pid in $node $services; do ls /proc/$pid/fd; done | wc -l
size ! -path '*/etcd/*' ! -path '*/audit-copies/*'
size -path '*/etcd/*'
size -path '*/audit-copies/*'
"""


def sample(machine):
    return dict(zip(("pid", *MOST_GROWTH, *MOST_SIZE), map(int, machine.run(PROBE).out.split()), strict=True))


def excesses(name, samples):
    """Prints the median of each quarter of one machine's samples, and yields what has grown too much."""
    if len({each["pid"] for each in samples}) > 1:
        yield f"{name}: the node has restarted"
    quarters = [samples[len(samples) * n // 4:len(samples) * (n + 1) // 4] for n in range(4)]
    for measure in (*MOST_GROWTH, *MOST_SIZE):
        medians = [statistics.median_low(each[measure] for each in quarter) for quarter in quarters]
        say(line := f"{name}: {measure}: {medians}")
        limit = MOST_SIZE[measure] if measure in MOST_SIZE else medians[2] + MOST_GROWTH[measure]
        if medians[3] > limit:
            yield line
