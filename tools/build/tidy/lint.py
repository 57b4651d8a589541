#!/usr/bin/env python3
"""Runs the linters and the type checker on every source that unlinted.txt does not list. `make lint` installs them."""

import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path, PurePath

import tree

UNLINTED = "tools/build/tidy/unlinted.txt"
SUFFIXES = {".py": "python", ".sh": "shell", ".js": "js", ".mjs": "js", ".c": "c", ".cc": "c", ".h": "header"}
SUFFIXES |= {".ts": "ts", ".tsx": "ts", ".css": "css"}
NODE_TOOLS = "tools/tests/node tools/tests/node_modules/.bin"
INTERPRETERS = {b"python3": "python", b"sh": "shell", b"node": "js"}
LINTERS = [
    ({"shell"}, "shellcheck"),
    ({"python"}, "ruff check --quiet --no-cache"),
    ({"js", "ts"}, f"{NODE_TOOLS}/eslint --config tools/tests/eslint.config.mjs"),
    ({"js", "ts", "css"}, f"{NODE_TOOLS}/prettier --check --log-level warn"),
    ({"c", "header"}, "clang-format-22 --dry-run --Werror"),
]
CPPCHECK = (
    f"cppcheck -j{os.cpu_count()} --quiet --error-exitcode=1 --enable=warning,performance,portability"
    " --inline-suppr --library=posix --library=gnu --template=gcc -I. -D_GNU_SOURCE -DCONFIG_TLS -DFOR_CPPCHECK"
    " -Dcountof(array)=(sizeof(array)/sizeof((array)[0]))"
)
TYPE_CHECKER = "mypy --strict --no-error-summary --scripts-are-modules --follow-imports=silent"


def language(file: Path) -> str | None:
    if file.suffix:
        return SUFFIXES.get(file.suffix)
    first = file.read_bytes().partition(b"\n")[0]
    return next((kind for name, kind in INTERPRETERS.items() if first.startswith(b"#!") and name in first), None)


def cppcheck(root: Path, names: list[str], unlinted: list[str]) -> Iterator[list[str]]:
    """It spends most of its time on headers, so it gets unity files. They last until the next command is asked for."""
    headers = [f"--suppress=*:{name}" for name in unlinted if name.endswith(".h")]  # it also reports on those
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "unity.sources").write_text(" ".join(name for name in names if name.endswith(".c")))
        group = [str(tree.ROOT / "tools/build/unity/group.py"), folder, "--for-linter"]
        files = subprocess.check_output(group, cwd=root, text=True).split()
        yield CPPCHECK.split() + headers + files + [name for name in names if not name.endswith(".c")]


def quick_commands(new: dict[str, str | None]) -> Iterator[list[str]]:
    if "ts" in new.values():
        yield f"{NODE_TOOLS}/tsc --project tools/dashboard".split()
    for languages, linter in LINTERS:
        if names := [name for name, kind in new.items() if kind in languages]:
            yield linter.split() + names
    typed = [PurePath(name) for name, kind in new.items() if kind == "python" and "/tests/" not in name]
    for folder in sorted({path.parent for path in typed}):  # scripts in different folders share names
        yield TYPE_CHECKER.split() + [str(path) for path in typed if path.parent == folder]


def commands(root: Path, unlinted: list[str], part: str | None = None) -> Iterator[list[str]]:
    new = {name: language(root / name) for name in tree.files(root) if name not in unlinted}
    if part != "cppcheck":
        yield from quick_commands(new)
    if part != "quick" and (names := [name for name, kind in new.items() if kind == "c"]):
        yield from cppcheck(root, names, unlinted)


def follow_moves(root: Path, unlinted: list[str]) -> list[str]:
    """Replaces each missing file with the one that git saw it renamed to, in a commit or in the index, or drops it."""
    missing = {name for name in unlinted if not (root / name).exists()}
    for changes in (["log", "--reverse", "--format="], ["diff", "--cached"]):
        command = ["git", *changes, "--find-renames", "--diff-filter=R", "--name-status"]
        for line in subprocess.check_output(command, cwd=root, text=True).splitlines():
            _, before, after = line.split("\t")
            if before in missing:
                missing.add(after)
    return sorted(name for name in missing.union(unlinted) if (root / name).exists())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--follow-moves", action="store_true", help="update unlinted.txt from git's renames instead")
    parser.add_argument("part", nargs="?", choices=["quick", "cppcheck"], help="all but cppcheck, which takes longest, or only that")
    arguments = parser.parse_args()
    listing = tree.ROOT / UNLINTED
    heading, *unlinted = listing.read_text().splitlines()
    if arguments.follow_moves:
        listing.write_text("\n".join([heading, *follow_moves(tree.ROOT, unlinted)]) + "\n")
        return 0
    if missing := [name for name in unlinted if not (tree.ROOT / name).exists()]:
        print(f"{UNLINTED} lists missing files: {' '.join(missing)}\nEdit it, or run {sys.argv[0]} --follow-moves")
        return 1
    results = [subprocess.call(command, cwd=tree.ROOT) for command in commands(tree.ROOT, unlinted, arguments.part)]
    print(f"linters: {results.count(0)} of {len(results)} runs were clean")
    return 1 if any(results) else 0


if __name__ == "__main__":
    sys.exit(main())
