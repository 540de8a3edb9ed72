"""A program that exists only as a console script of its requirements.txt. It serves the files of its folder."""

import io
import zipfile

SERVER = """import http.server, os
def main():
    http.server.test(http.server.SimpleHTTPRequestHandler, bind=os.environ["HOST"], port=int(os.environ["PORT"]))
"""


def files_with_wheel():
    about = "tiny-1.dist-info/"
    files = {"tiny.py": SERVER,
             about + "entry_points.txt": "[console_scripts]\ntiny-server = tiny:main\n",
             about + "METADATA": "Metadata-Version: 2.1\nName: tiny\nVersion: 1\n",
             about + "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}
    files[about + "RECORD"] = "".join(f"{name},,\n" for name in [*files, about + "RECORD"])
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return {"service.toml": '[program]\nrun = ["tiny-server"]\nport = "auto"\ncheck = ["python3", "-c", "import tiny"]\n'
                            "linger = 0\n",
            "requirements.txt": "tiny==1\n", "wheels/tiny-1-py3-none-any.whl": packed.getvalue(), "index.html": "one"}
