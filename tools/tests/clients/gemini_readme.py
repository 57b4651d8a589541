"""Runs examples of the pinned google-genai's README as they are written, and prints what each printed as JSON.

usage: gemini_readme.py URL KEY HEADING...
"""

import base64
import contextlib
import importlib.metadata
import io
import json
import os
import pathlib
import re
import sys
import tempfile

from google import genai

PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8/5+hHgAHggJ/PchI7wAAAABJRU5ErkJggg=="


def examples() -> dict[str, list[str]]:
    """The blocks of Python under each heading."""
    readme = importlib.metadata.distribution("google-genai").read_text("METADATA") or ""
    found: dict[str, list[str]] = {}
    blocks: list[str] = []
    for heading, code in re.findall(r"^##+ ([^\n]*)$|^```python\n(.*?)^```", readme, re.MULTILINE | re.DOTALL):
        if heading:
            blocks = found.setdefault(heading, [])
        else:
            blocks.append(code)
    return found


def main(url: str, key: str, *headings: str) -> None:
    os.environ.update(GOOGLE_GEMINI_BASE_URL=url, GEMINI_API_KEY=key)
    found = examples()
    names: dict[str, object] = {"client": genai.Client()}  # later examples use what earlier ones define
    printed = {}
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        pathlib.Path("image.png").write_bytes(base64.b64decode(PNG))
        for heading in headings:
            with contextlib.redirect_stdout(io.StringIO()) as output:
                for code in found[heading]:
                    exec(compile(code, heading, "exec"), names)  # noqa: S102 (the examples of the pinned package)
            printed[heading] = output.getvalue()
    print(json.dumps(printed))


main(*sys.argv[1:])
