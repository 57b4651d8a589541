"""Calls a tool with each key, as a legacy client of the official SDK. Prints why it was refused, and what works after that.

usage: mcp_refused.py URL KEY...
"""

import asyncio
import sys

import httpx2
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client


async def main(url: str, keys: list[str]) -> None:
    for key in keys:
        async with (
            httpx2.AsyncClient(headers={"Authorization": f"Bearer {key}"}, timeout=60) as http,
            Client(streamable_http_client(url, http_client=http), mode="legacy") as client,
        ):
            try:
                await client.call_tool("s_add", {"a": 2, "b": 3})
            except MCPError as error:
                print(f"{error.message.split(':')[0]}, then {len((await client.list_tools()).tools)} tools")


asyncio.run(main(sys.argv[1], sys.argv[2:]))
