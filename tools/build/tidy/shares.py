"""Holds shared.txt to the sources. Each limit is in one of its entries, or is listed as one that teams do not share."""

import re
from collections.abc import Iterator
from pathlib import Path

import tree
from counts import without_comments

SHARED = "tools/build/tidy/shared.txt"
BORDER = "Border: "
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


def entries(root: Path) -> Iterator[tuple[str, list[tuple[str, str]]]]:
    """Yields each resource or border with its fields. A field is indented by two spaces, and goes on in lines with four."""
    text = re.sub(r"(?m)^#.*", "", (root / SHARED).read_text(encoding="utf-8")).replace("\n    ", " ")
    for entry in re.split(r"\n+(?=\S)", text.strip()):
        name, *lines = entry.split("\n")
        yield name, [(field, value.strip()) for field, _, value in (line.strip().partition(":") for line in lines)]


def quoted(cell: str) -> list[str]:
    return re.findall(r"`([^`]+)`", cell)


def unshared(root: Path) -> list[str]:
    lines = [line.split() for line in (root / UNSHARED).read_text(encoding="utf-8").splitlines() if line and line[0] != "#"]
    return [f"{file}:{name}" for file, *names in lines for name in names]


def problems(root: Path) -> Iterator[str]:
    listed = [(UNSHARED, mention) for mention in unshared(root)]
    for resource, pairs in entries(root):
        needed = ["tests"] if resource.startswith(BORDER) else ["share", "tests", "limits"]
        if [field for field, _ in pairs] != needed or not all(value for _, value in pairs):
            yield f'{SHARED}: the entry "{resource}" needs these fields: {", ".join(needed)}'
            continue
        fields = dict(pairs)
        for test in quoted(fields["tests"]):
            if not (root / (f"{test}.c" if test.endswith("_test") else f"tools/tests/e2e/{test}.test.mjs")).exists():
                yield f'{SHARED}: the test {test} of "{resource}" does not exist'
        listed += [(SHARED, mention) for mention in quoted(fields.get("limits", "")) if re.fullmatch(r"(.+:)?[A-Z0-9_]+", mention)]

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
            yield f"{file}: if teams share what {name} bounds, name it in an entry of {SHARED}, with its share and its test; else in {UNSHARED}"
