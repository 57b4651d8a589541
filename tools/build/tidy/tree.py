"""Finds the project's files without git, so that the checks also work in an unpacked archive."""

import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
FOLDERS = [".ci", "bench", "core", "docs", "fuzz", "proto", "route", "store", "tls", "tools"]
SKIPPED = {"node_modules", ".venv", "corpus", "__pycache__"}
C_SUFFIXES = (".c", ".h", ".cc")


def files(root: Path) -> list[str]:
    """Returns sorted paths relative to `root`."""
    found: list[str] = []
    for top in FOLDERS:
        for folder, children, names in os.walk(root / top):
            children[:] = set(children) - SKIPPED
            found += [str(Path(folder, name).relative_to(root)) for name in names]
    return sorted(found)
