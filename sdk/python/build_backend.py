"""Packs the typed package of a project for pip (PEP 517 and 660), with nothing but the standard library.

sdk/client uses this file too.
"""

import base64
import hashlib
import pathlib
import re
import tomllib
import zipfile

HERE = pathlib.Path.cwd()   # pip runs the hooks in the project's folder
PACKAGE = next(HERE.glob("*/py.typed")).parent


def facts() -> tuple[str, str]:
    """The name of the wheel's files, and its METADATA."""
    project = tomllib.loads((HERE / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    found = re.search(r'^__version__ = "(.*)"$', (PACKAGE / "__init__.py").read_text(encoding="utf-8"), re.M)
    assert found is not None
    metadata = (
        f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {found[1]}\nSummary: {project['description']}\n"
        f"Requires-Python: {project['requires-python']}\nLicense: Apache-2.0\n")
    metadata += "".join(f"Requires-Dist: {each}\n" for each in project.get("dependencies", ()))
    return f"{project['name'].replace('-', '_')}-{found[1]}", metadata


def write_wheel(folder: str, files: dict[str, bytes]) -> str:
    stem, metadata = facts()
    info = f"{stem}.dist-info"
    files |= {
        f"{info}/METADATA": metadata.encode(),
        f"{info}/WHEEL": b"Wheel-Version: 1.0\nGenerator: p2p_admin\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}
    record = ""
    for path, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        record += f"{path},sha256={digest},{len(content)}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    name = f"{stem}-py3-none-any.whl"
    with zipfile.ZipFile(pathlib.Path(folder, name), "w", zipfile.ZIP_DEFLATED) as wheel:
        for path, content in files.items():
            wheel.writestr(zipfile.ZipInfo(path), content)   # no date of its own: the same sources give the same wheel
    return name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    del config_settings, metadata_directory
    sources = sorted(path for path in PACKAGE.iterdir() if path.suffix == ".py" or path.name == "py.typed")
    return write_wheel(wheel_directory, {f"{PACKAGE.name}/{path.name}": path.read_bytes() for path in sources})


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    del config_settings, metadata_directory
    return write_wheel(wheel_directory, {f"{PACKAGE.name}.pth": f"{HERE}\n".encode()})
