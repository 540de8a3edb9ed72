"""A service to deploy in local mode, and a line that breaks it."""


SOURCE = """from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(description="The version", public=True, role="viewer")
    async def version(self) -> str:
        return "{word}"
"""

BROKEN = "import nothing_of_this_name\n"
