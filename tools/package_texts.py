#!/usr/bin/env python3
"""Writes what a package has beside the program, from the program's own texts: man pages and completions.

    tools/package_texts.py build/release/p2p_admin build/release/p2p_as_root FOLDER

FOLDER gets share/man, share/bash-completion, share/zsh and share/fish. Nothing in it depends on the day.
"""
import gzip
import json
import pathlib
import subprocess
import sys

# zsh reads the file when the command is completed for the first time, and wants completions from it at once.
ZSH_FIRST = '[[ $funcstack[1] != _p2p_admin ]] || _p2p_admin "$@"\n'


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def literal(text: str) -> str:
    """Text that man shows as it is."""
    lines = [line.replace("\\", "\\e").replace("-", "\\-") for line in text.rstrip("\n").split("\n")]
    return ".nf\n" + "\n".join("\\&" + line for line in lines) + "\n.fi\n"


def man_page(name: str, purpose: str, version: str, sections: dict[str, str]) -> str:
    text = f'.TH {name.upper()} 1 "" "p2p_admin {version}" "User Commands"\n.SH NAME\n{name} \\- {purpose}\n'
    return text + "".join(f'.SH "{title}"\n{literal(section)}' for title, section in sections.items())


def page_of_program(program: str) -> str:
    about = json.loads(output_of(program, "capabilities", "-o", "json"))
    top = output_of(program, "help")
    sections = {"DESCRIPTION": top.split("\n", 2)[2]}
    for command in about["commands"]:
        sections[f"p2p_admin {command['name']}"] = output_of(program, "help", *command["name"].split())
    return man_page("p2p_admin", "administration of distributed services", about["version"], sections)


def page_of_helper(helper: str, version: str) -> str:
    title, text = output_of(helper, "--help").split("\n", 1)
    name, purpose = title.split(" - ")
    return man_page(name, purpose, version, {"DESCRIPTION": text.strip("\n")})


def main(program: str, helper: str, folder: str) -> int:
    version = json.loads(output_of(program, "version", "-o", "json"))["version"]
    texts = {
        "man/man1/p2p_admin.1.gz": page_of_program(program),
        "man/man1/p2p_as_root.1.gz": page_of_helper(helper, version),
        "bash-completion/completions/p2p_admin": output_of(program, "completions", "bash"),
        "zsh/vendor-completions/_p2p_admin": output_of(program, "completions", "zsh") + ZSH_FIRST,
        "fish/vendor_completions.d/p2p_admin.fish": output_of(program, "completions", "fish"),
    }
    for name, text in texts.items():
        path = pathlib.Path(folder, "share", name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(gzip.compress(text.encode(), mtime=0) if path.suffix == ".gz" else text.encode())
    return 0


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
