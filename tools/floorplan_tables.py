#!/usr/bin/env python3
"""Writes the tables of folders and interfaces into the README of each group of src/, from src/floorplan.json.

    tools/floorplan_tables.py            rewrite the tables that are outdated
    tools/floorplan_tables.py --check    change nothing; exit with status 1 if a table is outdated
"""
import argparse
import json
import pathlib
import sys
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
BEGIN, END = "<!-- floorplan:begin -->", "<!-- floorplan:end -->"


def table(names: list[str], folders: dict[str, Any]) -> str:
    rows = ["| folder | job | may include |", "| --- | --- | --- |"]
    for name in names:
        uses = ", ".join(f"`{used}`" for used in folders[name]["uses"]) or "no other folder"
        rows.append(f"| `{name}` | {folders[name]['job']} | {uses} |")
    return "\n".join(rows)


def interface_table(names: list[str], interfaces: dict[str, Any]) -> str:
    """Those that these folders provide; empty if there are none."""
    rows = [f"| [`{name}`](../api/feature/{row['header']}) | `{row['provider']}` | `{'`, `'.join(row['needed_by'])}` |"
            for name, row in interfaces.items() if row["provider"] in names]
    return "\n".join(["\n", "| interface | provided by | needed by |", "| --- | --- | --- |", *rows]) if rows else ""


def update_page(page: pathlib.Path, rows: str, check: bool) -> str | None:
    """Returns what is still wrong with the page."""
    text = page.read_text(encoding="utf-8") if page.is_file() else ""
    before, _, rest = text.partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end:
        return f"no place for the table of folders; add the lines {BEGIN} and {END}"
    wanted = f"{before}{BEGIN}\n{rows}\n{END}{after}"
    if text != wanted:
        if check:
            return "its table of folders differs from src/floorplan.json; run tools/floorplan_tables.py"
        page.write_text(wanted, encoding="utf-8")
    return None


def update(src: pathlib.Path, check: bool) -> list[str]:
    plan = json.loads((src / "floorplan.json").read_text(encoding="utf-8"))
    found = []
    for name, group in plan["groups"].items():
        if unknown := [folder for folder in group["folders"] if folder not in plan["folders"]]:
            found.append(f'src/floorplan.json: no job for {", ".join(unknown)}; add it to "folders"')
            continue
        rows = table(group["folders"], plan["folders"]) + interface_table(group["folders"], plan.get("interfaces", {}))
        if fault := update_page(src / name / "README.md", rows, check):
            found.append(f"src/{name}/README.md: {fault}")
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true", help="change nothing")
    found = update(ROOT / "src", parser.parse_args().check)
    for finding in found:
        print(finding)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
