"""Counts over the whole tree that must not slip back. Each problem says how to mend it."""

import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import tree
from rules import COMMENT_OR_LITERAL


class Spread(NamedTuple):
    """A thing that only a few files of the product may know."""

    pattern: str
    files_max: int
    advice: str


SPREADS = [
    Spread(r"request\)?(->|\.)handler\b", 1, "use request_handler() and request_set_handler()"),
    Spread(r"\b((ESCROW_|GOSSIP_|CLUSTER_|RECORD_)?CLASS_[A-Z_]+|[A-Z_]+_CLASS) = \d", 1, "gossip classes get their numbers in one enum"),
    Spread(r"\bweekly_nusd\b", 3, "keep a budget's amounts in an array by window"),
    Spread(r'"cerebras"', 3, "what differs between kinds of provider belongs to the kind's row"),
    Spread(r"(?<!\*)\btoken_slot_read\(", 1, "ask route/serve/upstream for a credential's token"),
]
HELPER_DEFINITIONS_MAX = 8
UNLINTED = "tools/build/tidy/unlinted.txt"
PRODUCT = re.compile(r"(?!.*/tests/)(core|proto|tls|route|store|tools/tollgate|tools/generate/reference)/.*\.(c|h|cc)$")
# The simulation's twins repeat names on purpose.
TWIN = re.compile(r"^core/sim/|_sim[._]|/sim_")

Sources = dict[str, str]


def without_comments(text: str) -> str:
    return COMMENT_OR_LITERAL.sub(lambda match: "\n" * match[0].count("\n") if match[0][0] == "/" else match[0], text)


def spreads(sources: Sources) -> Iterator[str]:
    for pattern, files_max, advice in SPREADS:
        names = [name for name, code in sources.items() if re.search(pattern, code)]
        if len(names) > files_max:
            yield f"{len(names)} files match {pattern}, and at most {files_max} may; {advice}: {' '.join(names)}"


def tags(sources: Sources) -> Iterator[str]:
    headers = defaultdict(list)
    for name, code in sources.items():
        if name.endswith(".h") and not TWIN.search(name):
            for tag in set(re.findall(r"^(?:struct|union|enum) (\w+) (?:: \w+ )?\{", code, re.MULTILINE)):
                headers[tag].append(name)
    for tag, names in sorted(headers.items()):
        if len(names) > 1:
            yield f"{' and '.join(names)} define the tag {tag}; give one its module's prefix"


def test_helpers(root: Path, names: list[str]) -> Iterator[str]:
    unlinted = set((root / UNLINTED).read_text(encoding="utf-8").split())
    definition = r"^(?:export )?(?:async function|function|const) (?:receiptOf|admin|until|metric)(?= = |\()"
    found = [
        name
        for name in names
        if name.startswith("tools/tests/e2e/") and name.endswith(".mjs") and name not in unlinted
        for _ in re.finditer(definition, (root / name).read_text(encoding="utf-8"), re.MULTILINE)
    ]
    if len(found) > HELPER_DEFINITIONS_MAX:
        yield (
            f"receiptOf, admin, until and metric have {len(found)} definitions, and may have {HELPER_DEFINITIONS_MAX};"
            f" use those of support/admin.mjs and support/harness.mjs: {' '.join(found)}"
        )


def problems(root: Path) -> Iterator[str]:
    names = tree.files(root)
    sources = {name: without_comments((root / name).read_text(encoding="utf-8")) for name in names if PRODUCT.match(name)}
    for rule in (spreads, tags):
        yield from rule(sources)
    yield from test_helpers(root, names)
