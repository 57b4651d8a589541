"""Finds the project's files without git, so that the checks also work in an unpacked archive."""

import os
from collections import Counter
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
FOLDERS = [".ci", "bench", "core", "docs", "fuzz", "proto", "route", "store", "tls", "tools"]
SKIPPED = {"node_modules", ".bin", ".venv", "corpus", "__pycache__"}
LARGE_FOLDER_FILES = 30
C_SUFFIXES = (".c", ".h", ".cc")


def files(root: Path) -> list[str]:
    """Returns sorted paths relative to `root`."""
    found: list[str] = []
    for top in FOLDERS:
        for folder, children, names in os.walk(root / top):
            children[:] = set(children) - SKIPPED
            found += [str(Path(folder, name).relative_to(root)) for name in names]
    return sorted(found)


def folders_without_readme(root: Path) -> list[str]:
    """Returns the folders that lack a README.md: any of the first two levels, and deeper ones with many C files."""
    paths = [Path(name) for name in files(root) if not name.startswith(".")]
    folders = {Path(*path.parent.parts[:depth]) for path in paths for depth in (1, 2)}
    sizes = Counter(path.parent for path in paths if path.suffix in C_SUFFIXES and "tests" not in path.parts)
    folders |= {folder for folder, size in sizes.items() if size >= LARGE_FOLDER_FILES}
    return sorted(str(folder) for folder in folders if not (root / folder / "README.md").exists())
