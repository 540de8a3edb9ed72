"""A service for machines behind a hub."""


SERVICE = """from collections.abc import AsyncIterator
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(description="The version", public=True, role="viewer")
    async def version(self) -> str:
        return "{word}"

    @service_method(description="Counts", stream=True, public=True, role="viewer")
    async def count(self, to: int) -> AsyncIterator[int]:
        for number in range(to):
            yield number
"""


def service_folder(machine, word):
    folder = machine.home / "work/greeter"
    (folder / "ui").mkdir(parents=True, exist_ok=True)
    (folder / "main.py").write_text(SERVICE.format(word=word))
    (folder / "ui/index.html").write_text(f"<p>page {word}</p>")
    return folder
