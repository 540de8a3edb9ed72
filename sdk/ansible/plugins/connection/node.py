"""Runs Ansible's commands on an `exec` channel (docs/protocol/channels.md), which the broker of this run holds."""

from __future__ import annotations

DOCUMENTATION = """
name: node
short_description: Run tasks through a p2p_admin cluster
description:
  - Runs commands and copies files through the p2p_admin node of a machine, with the cluster's rules and audit log.
  - The credentials are those of the p2p_admin command line, which are a saved context or the variable P2P_API_TOKEN.
  - A task whose keyword I(connection) is C(local) runs on the control node, unless it is delegated.
author: The p2p_admin authors
options:
  node:
    description: The node id of the machine.
    type: str
    vars: [{name: inventory_hostname}, {name: ansible_host}, {name: p2p_node}]
  context:
    description: The saved context of the cluster. The default is that of the command line.
    type: str
    vars: [{name: p2p_context}]
  coord:
    description: The coordinator's address, as HOST:PORT. The default is that of the command line.
    type: str
    vars: [{name: p2p_coord}]
  allow_protected:
    description: Allows tasks in a context that was added with C(--protected).
    type: bool
    default: false
    vars: [{name: p2p_allow_protected}]
  remote_user:
    description: The Linux account for tasks. The default is the context's default account, or else root.
    type: str
    ini: [{section: defaults, key: remote_user}]
    env: [{name: ANSIBLE_REMOTE_USER}]
    cli: [{name: user}]
    keyword: [{name: remote_user}]
    vars: [{name: ansible_user}, {name: ansible_ssh_user}]
  sandbox:
    description: Runs tasks under the node's own account, inside its sandbox, instead of I(remote_user). Needs no root socket.
    type: bool
    default: false
    vars: [{name: p2p_sandbox}]
  pipelining:
    description: Sends modules on standard input instead of copying them to a temporary file.
    type: bool
    default: true
    ini: [{section: defaults, key: pipelining}, {section: connection, key: pipelining}]
    env: [{name: ANSIBLE_PIPELINING}]
    vars: [{name: ansible_pipelining}]
  connection_timeout:
    description:
      - Seconds to wait for a channel to open, and for sudo or su to start the command.
      - A running command counts as lost when its node has been silent for 20 seconds more than this.
    type: int
    default: 10
    ini: [{section: defaults, key: timeout}]
    env: [{name: ANSIBLE_TIMEOUT}]
    cli: [{name: timeout}]
    vars: [{name: ansible_timeout}]
  max_idle_channels:
    description: How many channels one Ansible run keeps open between tasks. A coordinator allows 512 for all of its users.
    type: int
    default: 128
    vars: [{name: p2p_max_idle_channels}]
"""

EXAMPLES = """
# ansible all -i web-1,web-2 -c p2p_admin.cluster.node -m ping
"""

import contextlib
import functools
import os
import shlex
import shutil
import socket
import time

from ansible import constants
from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible.plugins.connection import ConnectionBase
from ansible.plugins.loader import connection_loader
from ansible.utils.display import Display

from ..plugin_utils import audit_names, wire
from ..plugin_utils.become_dialogue import BecomeDialogue, BecomeError
from ..plugin_utils.broker_client import BrokerError, Request, has_broker

MAX_OUTPUT_BYTES = 1 << 30   # of stdout or stderr of one command, which Ansible needs in memory
RUN_FOLDER = constants.DEFAULT_LOCAL_TMP   # private, new for each run of Ansible, and removed at its end
LOCAL_PLUGINS = ("local", "ansible.builtin.local", "ansible.legacy.local")


class Connection(ConnectionBase):
    has_pipelining = True
    has_tty = False
    cwd = None   # Ansible sets it to the playbook's folder for local tasks

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self._step = str(kwargs.get("task_uuid", ""))
        self._default_accounts = {}
        self._load_local = functools.partial(connection_loader.get, "local", *args, **kwargs)
        self._local = None

    @property
    def transport(self):
        """The module `reboot` relies on this to refuse to reboot the control node."""
        return self._local.transport if self._local else "p2p_admin.cluster.node"

    def set_options(self, task_keys=None, var_options=None, direct=None):
        """The inventory's variable ansible_connection overrides `connection: local` and `-c local`, so Ansible also gives such
        tasks to this plugin. They go to Ansible's local plugin. Ansible calls this for each item of a loop."""
        super().set_options(task_keys=task_keys, var_options=var_options, direct=direct)
        keywords, self._local = task_keys or {}, None
        if keywords.get("connection") in LOCAL_PLUGINS and not keywords.get("delegate_to"):
            self._local = self._load_local()
            self._local.set_options(task_keys=task_keys, var_options=var_options, direct=direct)

    def get_option(self, option, hostvars=None):
        if self._local and option == "remote_user":
            return self._local.default_user
        if self._local and option == "pipelining":
            return self._local.get_option(option, hostvars)
        value = super().get_option(option, hostvars)
        if option != "remote_user":
            return value
        # Ansible needs the real account: it skips sudo if that is already the become user.
        with contextlib.suppress(BrokerError):   # the task's first command reports it
            return self._account(value) or None
        return None

    def _connect(self):
        self._connected = True   # the broker opens a channel when a command needs one
        return self

    def close(self):
        self._connected = False

    def reset(self):
        if self._local or not has_broker(RUN_FOLDER):
            return
        node = self.get_option("node")
        # For `meta: reset_connection`, ansible-core 2.14 does not evaluate the variables, so the node may be unknown.
        with self._failures("reset"), Request(RUN_FOLDER, {"op": "reset", "node": None if "{" in node else node}) as request:
            request.receive()

    def exec_command(self, cmd, in_data=None, sudoable=True):
        if self._local:
            self._local.become, self._local.cwd = self.become, self.cwd
            return self._local.exec_command(cmd, in_data=in_data, sudoable=sudoable)
        super().exec_command(cmd, in_data=in_data, sudoable=sudoable)
        chunks = [in_data[at : at + wire.CHUNK_BYTES] for at in range(0, len(in_data or b""), wire.CHUNK_BYTES)]
        # Ansible leaves the become program out if the account is already the right one.
        becomes = bool(sudoable and self.become and self.become.success and self.become.success in cmd)
        stdout = bytearray()
        try:
            with self._failures("the command"):
                status, stderr = self._run(cmd, chunks, functools.partial(_collect, stdout), becomes)
        except AnsibleConnectionFailure as error:
            if not self._is_cleanup(cmd):
                raise
            return 255, b"", str(error).encode()
        return status, bytes(stdout), stderr

    def _is_cleanup(self, cmd):
        """Ansible removes a task's temporary folder even after a lost connection. It only warns if that command fails, but an
        exception would replace the task's result: a task that may have run would count as failed, and start `rescue`."""
        folder = self._shell.tmpdir
        return bool(folder) and shlex.quote(self._shell.remove(folder, recurse=True)).removesuffix("'") in cmd

    def put_file(self, in_path, out_path):
        if self._local:
            self._local.put_file(in_path, out_path)
            return
        super().put_file(in_path, out_path)
        with self._failures("reading the local file"), open(in_path, "rb") as source:
            chunks = iter(functools.partial(source.read, wire.CHUNK_BYTES), b"")
            self._transfer("written", f"cat > {shlex.quote(out_path)}", chunks, lambda _: None)

    def fetch_file(self, in_path, out_path):
        if self._local:
            self._local.fetch_file(in_path, out_path)
            return
        super().fetch_file(in_path, out_path)
        with self._failures("writing the local file"), _replacement(os.path.realpath(out_path)) as target:
            self._transfer("read", f"cat < {shlex.quote(in_path)}", (), target.write)

    def _transfer(self, verb, line, chunks, write):
        status, stderr = self._run(line, chunks, write)
        if status != 0:
            # Only the cause, without the path, which is an argument of the module.
            cause = stderr.decode(errors="replace").strip().rpartition(": ")[2] or f"cat exited with status {status}"
            raise AnsibleError(f"{self.get_option('node')}: the file cannot be {verb} there: {cause}")

    def _run(self, line, chunks, write, becomes=False):
        """Passes the command's stdout to `write`, and returns its status and stderr."""
        stderr = bytearray()
        with Request(RUN_FOLDER, self._run_request()) as request:
            request.send(wire.INPUT, (line or ":").encode(errors="surrogateescape"))
            result = self._await_become(request, write, stderr) if becomes else None
            if not result:
                request.feed(chunks)
            while not result:
                kind, body = request.receive()
                if kind == wire.STDOUT:
                    write(body)
                elif kind == wire.STDERR:
                    _collect(stderr, body)
                elif body["op"] == "exit":
                    result = body
        if result["output_open"]:
            Display().warning(f"{self.get_option('node')}: a background process still had the command's output open, "
                              "which is now closed; redirect its output, or use async")
        return result["status"], bytes(stderr)

    def _await_become(self, request, write, stderr):
        """Returns when the command itself has started, or with the message `exit` if the become program has given up."""
        password = self.become.get_option("become_pass", playcontext=self._play_context)
        dialogue = BecomeDialogue(self.become, str(password).encode(errors="surrogateescape") if password else None)
        request.receive()   # started
        seconds = self.get_option("connection_timeout")
        deadline, result = time.monotonic() + seconds, None
        while not dialogue.succeeded and not result:
            try:
                kind, body = request.receive(max(deadline - time.monotonic(), 0.001))
            except socket.timeout:
                raise AnsibleConnectionFailure(
                    f"{self.get_option('node')}: {self.become.name}: the command has not started after {seconds} s; "
                    "if it waits for a password, use --ask-become-pass") from None
            if kind == wire.MESSAGE:
                result = body
            elif answer := dialogue.hear(body, kind == wire.STDERR):
                request.send(wire.INPUT, answer)
        write(dialogue.stdout)
        stderr += dialogue.stderr
        return result

    def _run_request(self):
        task, node = audit_names.current_task(), self.get_option("node")
        account = self._account(super().get_option("remote_user"))
        Display().vvv(f"p2p_admin: command as {account or 'the user of the node'}", host=node)
        return {"op": "run", **self._cluster(), "node": node, "account": account,
                "max_idle": self.get_option("max_idle_channels"),
                "title": audit_names.title(task), "group": audit_names.group(task, RUN_FOLDER),
                "step": self._step, "name": audit_names.step_name(task)}

    def _cluster(self):
        arguments = {name: self.get_option(name) for name in ("coord", "context", "allow_protected")}
        return {"cluster": arguments, "timeout": self.get_option("connection_timeout")}

    def _account(self, remote_user):
        """Empty for the node's own account."""
        if self.get_option("sandbox"):
            return ""
        if remote_user:
            return remote_user
        key = (self.get_option("coord"), self.get_option("context"))
        if key not in self._default_accounts:
            with Request(RUN_FOLDER, {"op": "account", **self._cluster()}) as request:
                self._default_accounts[key] = request.receive()[1]["account"] or "root"
        return self._default_accounts[key]

    @contextlib.contextmanager
    def _failures(self, work):
        """Turns failures into Ansible's errors. Those of the connection make the host unreachable, as they do with SSH."""
        node = self.get_option("node")
        try:
            yield
        except BrokerError as error:
            raise AnsibleConnectionFailure(_explained(node, error)) from None
        except BecomeError as error:
            raise AnsibleError(f"{node}: {error}") from None
        except OSError as error:
            raise AnsibleError(f"{node}: {work} failed: {error.strerror or error}") from None


def _explained(node, error):
    if error.may_have_run:
        return f"{node}: the connection was lost during a command, which may have run and is not repeated: {error}"
    return str(error) if str(error).startswith(f"{node}:") else f"{node}: {error}"


def _collect(output, data):
    if len(output) + len(data) > MAX_OUTPUT_BYTES:
        raise AnsibleError(f"the command's output exceeds {MAX_OUTPUT_BYTES >> 20} MiB; redirect it to a file")
    output += data


@contextlib.contextmanager
def _replacement(path):
    """A new file, which replaces `path` only if the block succeeds."""
    if os.path.exists(path) and not os.path.isfile(path):
        raise OSError("it is not a regular file")
    part = os.path.join(os.path.dirname(path), f".p2p-fetch-{os.urandom(8).hex()}")
    try:
        with open(part, "xb") as file:
            with contextlib.suppress(FileNotFoundError):
                shutil.copymode(path, part)
            yield file
        os.replace(part, path)
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(part)
