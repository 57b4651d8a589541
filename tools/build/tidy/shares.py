"""Holds the table "What is shared" to the sources. Each limit is in a row, or is listed as one that teams do not share."""

import re
from collections.abc import Iterator
from pathlib import Path

import tree
from counts import without_comments

PAGE = "docs/SECURITY.md"
HEADING = "## What is shared"
UNSHARED = "tools/build/tidy/unshared.txt"
GATEWAY = re.compile(r"(?!.*/tests/|core/sim/)(core|proto|tls|route|store)/.*\.(c|h|cc)$")
DEFINITION = re.compile(r"(?:\b([A-Z][A-Z0-9_]*) = |^#define ([A-Z][A-Z0-9_]*) )([^,;}\n]*)", re.MULTILINE)
LIMIT = re.compile(r"(^|_)(MAX|SLOTS|BUCKETS|SETS)$")
# These measure one text, one wait or one document, and count no entries.
MEASURE = re.compile(r"(^|_)(BYTES|CHARACTERS|TOKENS|DEPTH|NS|MS|S)_MAX$")
# A smaller number nearly always counts tries, or the parts of one thing.
LEAST_ENTRIES = 64


def constants(root: Path) -> Iterator[tuple[str, str, str]]:
    """Yields the file, the name and the value of each."""
    for file in filter(GATEWAY.match, tree.files(root)):
        for match in DEFINITION.finditer(without_comments((root / file).read_text(encoding="utf-8"))):
            yield file, match[1] or match[2], match[3].strip()


def is_limit(name: str, value: str) -> bool:
    return bool(LIMIT.search(name)) and not MEASURE.search(name) and not (value.isdigit() and int(value) < LEAST_ENTRIES)


def rows(root: Path) -> list[list[str]]:
    section = (root / PAGE).read_text(encoding="utf-8").partition(f"\n{HEADING}\n")[2].partition("\n## ")[0]
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in section.splitlines() if line.startswith("|")][2:]


def quoted(cell: str) -> list[str]:
    return re.findall(r"`([^`]+)`", cell)


def unshared(root: Path) -> list[str]:
    lines = [line.split() for line in (root / UNSHARED).read_text(encoding="utf-8").splitlines() if line and line[0] != "#"]
    return [f"{file}:{name}" for file, *names in lines for name in names]


def problems(root: Path) -> Iterator[str]:
    listed = [(UNSHARED, mention) for mention in unshared(root)]
    for resource, *cells in rows(root):
        if len(cells) != 3 or not all(cells):
            yield f'{PAGE}: the row "{resource}" needs a share, a test and its limits'
            continue
        for test in quoted(cells[1]):
            if not (root / (f"{test}.c" if test.endswith("_test") else f"tools/tests/e2e/{test}.test.mjs")).exists():
                yield f'{PAGE}: the test {test} of "{resource}" does not exist'
        listed += [(PAGE, mention) for mention in quoted(cells[2]) if re.fullmatch(r"(.+:)?[A-Z0-9_]+", mention)]

    defined = {(file, name): value for file, name, value in constants(root)}
    covered = set()
    for where, mention in listed:
        end, _, wanted = mention.rpartition(":")
        meant = [(file, name) for file, name in defined if name == wanted and (not end or f"/{file}".endswith(f"/{end}"))]
        covered.update(meant)
        if not meant:
            yield f"{where}: no source defines {mention}"
        elif len(meant) > 1:
            yield f"{where}: {' and '.join(file for file, _ in meant)} define {wanted}; write FILE:{wanted}"
    for (file, name), value in defined.items():
        if is_limit(name, value) and (file, name) not in covered:
            yield f"{file}: if teams share what {name} bounds, name it in a row of {PAGE}, with its share and its test; else in {UNSHARED}"
