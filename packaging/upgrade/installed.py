"""FORMAT is that of the package which contains this program. Its build names it in the file `format`."""

from pathlib import Path

from archives import Archives
from debs import Debs
from packages import Format
from rpms import Rpms

_FORMATS: dict[str, Format] = {"deb": Debs(), "rpm": Rpms(), "archive": Archives()}
FORMAT = _FORMATS[Path(__file__).with_name("format").read_text(encoding="utf-8").strip()]
