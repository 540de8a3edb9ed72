"""Drives the official MCP client for Node.js through client.mjs."""

import json
import pathlib
import re
import select
import subprocess

from testbed import npm_packages

HERE = pathlib.Path(__file__).resolve().parent
NO_REDIS = {"REDIS_URL": ""}
LONG_LINE = "".join(f'\x01"\\я€😀{number}' for number in range(5000))


class Assistant:
    """The official client in a process of its own. `server`: URL and token, or a command that it starts."""

    def __init__(self, *server, env=None):
        self.process = subprocess.Popen(
            ["node", str(npm_packages.install(HERE) / "client.mjs"), *server],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=env,
        )

    @classmethod
    def over_http(cls, node, token):
        return cls(f"http://127.0.0.1:{node.port}/mcp", token)

    def try_call(self, call, **parameters):
        self.process.stdin.write(json.dumps({"call": call, "parameters": parameters}).encode() + b"\n")
        self.process.stdin.flush()
        assert select.select([self.process.stdout], [], [], 60)[0], f"no response to {call}"
        return json.loads(self.process.stdout.readline())

    def call(self, call, **parameters):
        answer = self.try_call(call, **parameters)
        assert "result" in answer, answer
        return answer["result"]

    def use(self, name, /, **arguments):
        result = self.call("callTool", name=name, arguments=arguments)
        assert len(result["content"][0]["text"].encode()) <= 48 * 1024, name
        return result

    def full_text(self, result):
        """Of a truncated result."""
        [name] = re.findall(r"read_result with the id (\w+)", result["content"][0]["text"])
        parts = [{"next": 0, "text": ""}]
        while parts[-1]["next"] is not None:
            parts.append(self.use("read_result", id=name, offset=parts[-1]["next"])["structuredContent"])
        return "".join(part["text"] for part in parts)

    def close(self):
        self.process.kill()
        self.process.wait(30)
        self.process.stdin.close()
        self.process.stdout.close()
