#!/usr/bin/env python3
"""Counts the calls that meet no open connection to their provider, with 8 worker threads and a call every 20 s.

Each call comes on a new connection, so any thread may get it. Many providers, each with its own calls, make the sample
larger. The first five minutes are not counted. It needs root, takes ten minutes, and prints JSON.
"""

import argparse
import contextlib
import json
import tempfile
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from hosts import KEY, Host, start_gateway

THREADS, PROVIDER_COUNT, INTERVAL_S, WARM_UP_ROUNDS, COUNTED_ROUNDS = 8, 40, 20, 15, 15


class Provider(BaseHTTPRequestHandler):
    """Says whether a call is the first on its connection."""

    protocol_version = "HTTP/1.1"
    timeout = 400  # as at Cloudflare
    warmth = "cold"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        choice = {"index": 0, "message": {"role": "assistant", "content": self.warmth}, "finish_reason": "stop"}
        body = json.dumps({"choices": [choice], "usage": {"prompt_tokens": 1, "completion_tokens": 1}}).encode()
        self.warmth = "warm"
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def is_cold(model: str) -> bool:
    body = json.dumps({"model": model, "messages": [{"role": "user", "content": "Hello."}]}).encode()
    headers = {"Authorization": f"Bearer {KEY}", "Content-Type": "application/json"}
    request = urllib.request.Request("http://127.0.0.1:8080/v1/chat/completions", body, headers)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
        return bool(json.load(response)["choices"][0]["message"]["content"] == "cold")


def count(number: int, program: Path) -> dict[str, int]:
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        host = Host(stack, str(number))
        host.enter()
        threading.Thread(target=ThreadingHTTPServer(("", 80), Provider).serve_forever, daemon=True).start()
        providers: list[dict[str, object]] = [
            {"name": f"p{i}", "base_url": f"http://127.0.1.{i + 1}/v1"} for i in range(PROVIDER_COUNT)
        ]
        listen = [{"address": "127.0.0.1:8080"}]
        start_gateway(host, str(program.resolve()), folder, providers, listen=listen, shards=THREADS)
        began, colds = time.monotonic(), []
        for call in range((WARM_UP_ROUNDS + COUNTED_ROUNDS) * PROVIDER_COUNT):
            time.sleep(max(0, began + call * INTERVAL_S / PROVIDER_COUNT - time.monotonic()))
            colds.append(is_cold(f"p{call % PROVIDER_COUNT}"))
        counted = colds[WARM_UP_ROUNDS * PROVIDER_COUNT :]
        return {"calls": len(counted), "cold": sum(counted)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--before", type=Path, help="another tollgate program, which is measured beside it")
    programs = {name: program for name, program in vars(parser.parse_args()).items() if program}
    with ThreadPoolExecutor() as pool:
        counts = pool.map(count, range(len(programs)), programs.values())
        print(json.dumps(dict(zip(programs, counts, strict=True))))


if __name__ == "__main__":
    main()
