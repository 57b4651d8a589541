"""Prints the routes that the pinned SDKs of OpenAI and Anthropic call, as lines of SDK, method and path."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import anthropic
import openai

METHODS = {"_get": "GET", "_get_api_list": "GET", "_post": "POST", "_put": "PUT", "_patch": "PATCH", "_delete": "DELETE"}


def texts(node: ast.AST) -> Iterator[str]:
    return (n.value for n in ast.walk(node) if isinstance(n, ast.Constant) and isinstance(n.value, str))


def routes(source: str) -> Iterator[tuple[str, str]]:
    for call in ast.walk(ast.parse(source)):
        if not (isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute) and call.args):
            continue
        path = next((text for text in texts(call.args[0]) if text.startswith("/")), None)
        named = [text.upper() for word in call.keywords if word.arg == "method" for text in texts(word.value)]
        if path and call.func.attr in METHODS:
            yield named[0] if named else METHODS[call.func.attr], re.sub(r"\{\w+\}", "{id}", path.partition("?")[0])


for sdk, base in ((openai, "/v1"), (anthropic, "")):
    files = Path(sdk.__path__[0], "resources").rglob("*.py")
    for method, path in sorted({route for file in files for route in routes(file.read_text(encoding="utf-8"))}):
        print(sdk.__name__, method, base + path)
