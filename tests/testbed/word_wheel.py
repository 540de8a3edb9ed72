"""Versions of one package that differ only in their number, for tests of which virtual environments exist."""

import io
import zipfile


def word_wheel(version):
    """The name and content of the wheel of `word==version`."""
    about = f"word-{version}.dist-info/"
    files = {"word.py": f"WORD = {version}\n",
             about + "METADATA": f"Metadata-Version: 2.1\nName: word\nVersion: {version}\n",
             about + "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}
    files[about + "RECORD"] = "".join(f"{name},,\n" for name in [*files, about + "RECORD"])
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return f"word-{version}-py3-none-any.whl", packed.getvalue()
