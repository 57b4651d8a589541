#!/usr/bin/env python3
"""Copies the manual into a package, so that each of its links leads to a file of that package, or checks that.

usage: tools/dist/package/manual.py copy|check SHARE        (SHARE: the package's folder `share`)
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
DOC = "doc/tollgate"

# What is shipped, by its path in the source, and where it goes below SHARE. A folder goes whole.
PLACES = {
    "README.md": f"{DOC}/README.md",
    "CHANGELOG.md": f"{DOC}/CHANGELOG.md",
    "LICENSE": f"{DOC}/LICENSE",
    "docs": f"{DOC}/docs",
    "route/providers/catalog/data/LICENSES": f"{DOC}/licenses/models.dev.txt",
    "tools/dist/container/compose.yaml": f"{DOC}/examples/compose.yaml",
    "tools/dist/container/kubernetes": f"{DOC}/examples/kubernetes",
    "tools/dist/helm/tollgate/values.yaml": f"{DOC}/examples/values.yaml",
    "tools/dist/install/environment": f"{DOC}/examples/environment",
    "tools/dist/install/tollgate.yaml": f"{DOC}/examples/tollgate.yaml",
    "tools/dist/monitoring": "tollgate/monitoring",
}

# Code comes first, so that what only looks like a link in it is passed over.
CODE_OR_LINK = re.compile(
    r"^ *```(?s:.*?)^ *```|`[^`\n]*`|\[(?P<text>(?:`[^`\n]*`|[^][`])*)\]\((?!\w+:)(?P<file>[^)#\s]+)(?P<anchor>#[^)]*)?\)",
    re.MULTILINE,
)


def shipped_files(share: Path) -> dict[Path, Path]:
    files = {}
    for name, place in PLACES.items():
        source = ROOT / name
        for file in source.rglob("*") if source.is_dir() else [source]:
            if not file.is_dir():
                files[file] = share / place / file.relative_to(source)
    return files


def relinked(page: Path, files: dict[Path, Path]) -> str:
    """A link to a file that is not shipped becomes that file's path in the source."""

    def replace(match: re.Match[str]) -> str:
        if not match["file"]:
            return match[0]
        text, target = match["text"], (page.parent / match["file"]).resolve()
        if target in files:
            return f"[{text}]({os.path.relpath(files[target], files[page].parent)}{match['anchor'] or ''})"
        if not target.exists():
            sys.exit(f"manual: {page} links to {match['file']}, which does not exist")
        path = str(target.relative_to(ROOT)).removesuffix("/README.md")
        return f"`{path}`" if f"/{path}".endswith("/" + text.strip("`/")) else f"{text} (`{path}` in the source)"

    return CODE_OR_LINK.sub(replace, page.read_text(encoding="utf-8"))


def copy(share: Path) -> None:
    files = shipped_files(share)
    for source, place in files.items():
        place.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix == ".md":
            place.write_text(relinked(source, files), encoding="utf-8")
        else:
            shutil.copyfile(source, place)


def dead_links(share: Path) -> list[str]:
    dead = []
    for page in sorted({share / DOC / "README.md", *(share / DOC).rglob("*.md")}):
        for match in CODE_OR_LINK.finditer(page.read_text(encoding="utf-8")):
            if match["file"]:
                target = (page.parent / match["file"]).resolve()
                if not (target.is_relative_to(share.resolve()) and target.exists()):
                    dead.append(f"{page.relative_to(share)}: the package has no {match['file']}")
    return dead


def main() -> None:
    match sys.argv[1:]:
        case ["copy", share]:
            copy(Path(share))
        case ["check", share]:
            sys.exit("\n".join(dead_links(Path(share))) or None)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
