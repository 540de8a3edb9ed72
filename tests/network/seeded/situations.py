"""The situations that the checks exist for. One counts when its effect is observed, not when it is attempted."""

import enum

SEEN_PREFIX = "situations: "  # of the line with which a seed passes its counts to seeded_test.py


class Seen(enum.Enum):
    MISSED = "the cluster missed a machine"
    NEW_WRITER = "another writer was elected"
    FULL_DISK = "a node met a full disk"
    CLOCK_STEP = "a node's clock stepped"
    NEW_CA = "the CA was replaced"
    FREEZE = "a frozen machine was missed"
    BROKEN_PATH = "a single path dropped packets"
    STALL = "a node waited for its disk"
    POWER_CUT = "all machines lost power"

    MOVED = "the counter moved"
    FAILED_OVER = "the counter left a silent machine"
    LEASE_EXPIRED = "a copy was killed at the end of its lease"
    WOKE_REPLACED = "a frozen copy woke beside its successor"
    OUTLASTED_WRITER = "a lease outlasted its writer"
    OUTLASTED_PATH = "a lease outlasted a broken path"
    OUTLASTED_STALL = "a lease outlasted a stalled disk"
    DRAINED = "a drain moved a copy"
    UNHEALTHY = "a copy was reported unhealthy"
    REPLACED_UNHEALTHY = "an unhealthy copy was replaced"

    RESTORED_ALONE = "the only coordinator was restored"
    STANDBY_RUNNING = "a restored writer met a running, newer standby"
    STANDBY_RETURNED = "a newer standby returned after a restore"
    BY_COMMAND = "`restore` went back in time"
    BY_HAND = "an archive unpacked by hand went back in time"
    TWICE = "one backup was restored twice"
    RECOVERED = "`recover` made a writer"
    RECOVERED_OUTDATED = "`recover` used an outdated copy"
    TAKEN_BACK = "an entry came back from the standby"
    SUPERSEDED = "a superseded change was kept and reported"
    REPORTED_LOSS = "a change was lost, with a warning"

    JOB_MOVED = "another coordinator continued a job"
    JOB_WAITED = "a job ran on a machine that it had waited for"
    JOB_RETRIED = "a job was retried"
    REBOOTED = "a job rebooted a machine"
    SCHEDULED = "a schedule ran"
    COPIED = "a file was copied"
    DEPLOYED = "a deployed version was installed"
    SECRET_USED = "a service used a secret"
    ACCESS_ENDED = "a former user was refused"
    REMOVED = "a removed machine was refused"
    TOLD_FAILURE = "the receiver was told of a failed job"
    TOLD_PROBLEM = "the receiver was told of a problem"
    TOLD_AGAIN = "a refused message was delivered later"
