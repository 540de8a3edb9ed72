"""A WSGI application. POST /files stores the request's body under a new name, and GET /files/NAME returns it."""

import os
import re
import uuid
from collections.abc import Callable
from typing import Any

import boto3
from botocore.config import Config
from botocore.handlers import add_expect_header

BUCKET, MAX_BYTES = "uploads", 32 * 1024 * 1024
s3 = boto3.client("s3", endpoint_url=os.environ["S3_URL"], region_name="us-east-1",
                  config=Config(connect_timeout=5, read_timeout=10, retries={"max_attempts": 1}))
# After an empty file with `Expect: 100-continue`, Debian 12's boto3 would stall the next upload until its timeout.
s3.meta.events.unregister("before-call.s3", add_expect_header)


def store(request: dict[str, Any]) -> tuple[str, bytes]:
    if not request.get("CONTENT_LENGTH"):
        return "411 Length Required", b""
    if (size := int(request["CONTENT_LENGTH"])) > MAX_BYTES:
        return "413 Content Too Large", b""
    if len(body := request["wsgi.input"].read(size)) < size:
        return "400 Bad Request", b""
    name = uuid.uuid4().hex  # a new name for each upload, so that an interrupted one cannot damage another
    s3.put_object(Bucket=BUCKET, Key=name, Body=body)
    return "201 Created", f"/files/{name}\n".encode()


def respond(request: dict[str, Any]) -> tuple[str, bytes]:
    path = request["PATH_INFO"]
    if path == "/health":
        s3.head_bucket(Bucket=BUCKET)  # fails if the key is wrong
        return "200 OK", b""
    if (request["REQUEST_METHOD"], path) == ("POST", "/files"):
        return store(request)
    if found := re.fullmatch("/files/([0-9a-f]{32})", path):
        try:
            return "200 OK", s3.get_object(Bucket=BUCKET, Key=found[1])["Body"].read()
        except s3.exceptions.NoSuchKey:
            pass
    return "404 Not Found", b""


def app(request: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    status, body = respond(request)
    start_response(status, [("Content-Type", "application/octet-stream")])  # a browser must not run an uploaded page
    return [body]
