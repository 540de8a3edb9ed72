"""Calls fetch_file directly. The module `fetch` examines the file first, and so hides most errors of the connection."""

from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._connection.fetch_file(self._task.args["fetch"], self._task.args["to"])
        return {"changed": True}
