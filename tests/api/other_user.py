"""Runs code under another account."""

import os

NOBODY = 65534


def as_user(uid, ask):
    """The status and the body of the answer that a child with this uid gets."""
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.setgroups([])
            os.setresgid(uid, uid, uid)
            os.setresuid(uid, uid, uid)
            answer = ask()
            os.write(writing, b"%d\n%s" % (answer.status, answer.body))
        finally:
            os._exit(0)
    os.close(writing)
    with os.fdopen(reading, "rb") as answers:
        status, _, body = answers.read().partition(b"\n")
    os.waitpid(child, 0)
    return int(status or 0), body
