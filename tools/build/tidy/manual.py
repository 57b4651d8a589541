#!/usr/bin/env python3
"""Holds the manual under its ceiling. As a program, it prints each page's words."""

import re
from pathlib import Path

import tree

WORDS_MAX = 105_000
GENERATED_PAGE = "<!-- `make docs` writes this page"
GENERATED_TABLE = re.compile(r"<!-- generated: .*?<!-- end generated -->", re.DOTALL)


def words_by_page(root: Path) -> dict[str, int]:
    """Counts what a user reads, as `wc -w` does: docs/ without internals/ and without what is generated."""
    pages = [page for page in sorted((root / "docs").rglob("*.md")) if page.parent != root / "docs/internals"]
    texts = {str(page.relative_to(root)): page.read_text(encoding="utf-8") for page in pages}
    return {name: len(GENERATED_TABLE.sub("", text).split()) for name, text in texts.items() if GENERATED_PAGE not in text}


def problems(root: Path, words_max: int = WORDS_MAX) -> list[str]:
    words = sum(words_by_page(root).values())
    advice = "say each thing once, and leave rare cases to comments and tests (tools/build/tidy/manual.py lists the pages)"
    return [f"the manual has {words} words, and at most {words_max} are allowed; {advice}"] if words > words_max else []


if __name__ == "__main__":
    counted = words_by_page(tree.ROOT)
    for page_name, page_words in sorted(counted.items(), key=lambda item: item[1]):
        print(f"{page_words:7} {page_name}")
    print(f"{sum(counted.values()):7} in all, of at most {WORDS_MAX}")
