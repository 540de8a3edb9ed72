"""Saves runbooks, and waits for their jobs."""

from testbed.wire import until

WORD = {"name": "word", "pattern": "[a-z]+", "default": "plain"}


def book(name="note", job=None, **more):
    return {"name": name, "job": job or {"command": "true"}, **more}


def apply(node, *runbooks, **options):
    answer = node.post("/runbooks", {"runbooks": runbooks, **options})
    assert answer.status == 200, answer
    return answer.json


def ended(node, answer):
    assert answer.status == 200, answer
    path = "/jobs/" + answer.json["job_id"]
    until(lambda: node.get(path).json["ended_at"], "the job ends", 60)
    return node.get(path).json
