"""Uses MCP projects with the official Python SDK, in both revisions and pinned to the newer, and prints what it saw as lines of JSON.

usage: mcp_client.py KEY URL...
"""

import asyncio
import json
import sys
import traceback

import httpx2
from mcp import Client, types
from mcp.client.streamable_http import streamable_http_client

MODES = {"2026-07-28": "auto", "2025-11-25": "legacy", "pinned": "2026-07-28"}


async def answer(_context: object, _params: object) -> types.ElicitResult:
    return types.ElicitResult(action="accept", content={"name": "Ada"})


def text_of(content: object) -> object:
    return getattr(content, "text", None)


async def use(client: Client) -> dict[str, object]:
    progress: list[float] = []

    async def note_progress(value: float, _total: float | None, _message: str | None) -> None:
        progress.append(value)

    return {
        "revision": client.protocol_version,
        "tools": [tool.name for tool in (await client.list_tools()).tools],
        "sum": text_of((await client.call_tool("s_add", {"a": 2, "b": 3}, progress_callback=note_progress)).content[0]),
        "progress": progress,
        "greeting": text_of((await client.call_tool("s_greet", {})).content[0]),
        "prompt": text_of((await client.get_prompt("s_review", {"code": "this"})).messages[0].content),
        "note": text_of((await client.read_resource("note://one")).contents[0]),
    }


async def main(key: str, urls: list[str]) -> None:
    for url in urls:
        for revision, mode in MODES.items():
            try:
                async with httpx2.AsyncClient(headers={"Authorization": f"Bearer {key}"}, timeout=60) as http:
                    transport = streamable_http_client(url, http_client=http)
                    async with Client(transport, mode=mode, elicitation_callback=answer) as client:
                        seen = await use(client)
            except Exception:  # noqa: BLE001 - the test reports it, beside the other pairs
                seen = {"error": traceback.format_exc()}
            print(json.dumps({"url": url, "revision": revision, "seen": seen}))


asyncio.run(main(sys.argv[1], sys.argv[2:]))
