"""Which audit records show that something was changed."""

import json

from testbed.files import find

# Every command gets a token, refusals are recorded, and a worker renews its certificate by itself soon after it has joined.
# The end of a job or rollout can be recorded after its command has returned, so only its start counts.
NO_CHANGE = {"token.issue", "request", "certificate.renew", "job.end", "deploy.end", "var.end"}


def changes_recorded(machine):
    lines = [line for log in find(machine.state, "audit.jsonl") for line in log.read_text().split("\n")[:-1]]
    return [record for record in map(json.loads, lines) if record["action"] not in NO_CHANGE]


def loads_recorded(machine, service):
    """How often the service has started. A program's start is recorded a moment after its process has begun."""
    return sum((record["action"], record["object"].partition(" ")[0], record["outcome"]) == ("service.load", service, "ok")
               for record in changes_recorded(machine))
