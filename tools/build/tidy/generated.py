"""Checks or rewrites the parts of docs/ that the program `reference` prints."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

# The page, the argument of `reference`, and the lines around the generated part (None: it is the whole page).
PARTS = [
    ("docs/reference/configuration.md", "configuration", None),
    ("docs/reference/api.md", "errors", ("<!-- generated: errors -->", "<!-- end generated -->")),
    ("docs/reference/receipts.md", "receipt", ("<!-- generated: receipt -->", "<!-- end generated -->")),
    ("docs/reference/routes.md", "routes", ("<!-- generated: routes -->", "<!-- end generated -->")),
]


def problems(root: Path, reference: Path, rewrite: bool = False) -> Iterator[str]:
    for name, topic, markers in PARTS:
        page = root / name
        text = page.read_text(encoding="utf-8") if page.exists() else ""
        fresh = subprocess.check_output([reference.resolve(), topic], encoding="utf-8")
        if markers:
            part = re.search(f"{markers[0]}\n(.*?){markers[1]}", text, re.DOTALL)
            if not part:
                yield f"{name}: expected the lines {markers[0]} and {markers[1]}"
                continue
            fresh = text[: part.start(1)] + fresh + text[part.end(1) :]
        if rewrite:
            page.write_text(fresh, encoding="utf-8")
        elif fresh != text:
            yield f"{name}: stale, run `make docs`"
