#!/usr/bin/env python3
"""Prints the gateway's processor time for admin calls beside many keys and workspaces."""
# programs.py has no annotations.
# mypy: allow-untyped-calls
import argparse
import contextlib
import json
import os
import socket
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from programs import Programs, free_port, processor_ns, rss_kib

MASTER_KEY = "master-key-of-the-benchmark"
PIPELINE, MODELS = 50, 100


class Gateway:
    """A running gateway and one connection to it."""

    def __init__(self, pid: int, connection: socket.socket) -> None:
        self.pid = pid
        self.connection = connection
        self.reader = connection.makefile("rb")

    def read_answer(self) -> bytes:
        status, length = int(self.reader.readline().split()[1]), 0
        while line := self.reader.readline().strip():
            if line.lower().startswith(b"content-length:"):
                length = int(line.split()[1])
        body = self.reader.read(length)
        if status not in (200, 201):
            raise SystemExit(f"bench: {status} {body!r}")
        return body

    def ask(self, method: str, path: str, body: object = None, times: int = 1) -> dict[str, Any]:
        """Sends the same call repeatedly, and returns the last response."""
        text = "" if body is None else json.dumps(body)
        head = f"{method} /admin/{path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {MASTER_KEY}\r\n"
        self.connection.sendall(f"{head}Content-Length: {len(text)}\r\n\r\n{text}".encode() * times)
        return dict(json.loads([self.read_answer() for _ in range(times)][-1]))

    def measure(self, name: str, times: int, work: Callable[[int], object]) -> None:
        before_ns = processor_ns(self.pid)
        for i in range(times):
            work(i)
        print(f"{name}: {(processor_ns(self.pid) - before_ns) / times / 1e6:.2f} ms", flush=True)


@contextlib.contextmanager
def running(program: Path, folder: str, keys: int, workspaces: int) -> Iterator[Gateway]:
    port, programs = free_port(), Programs()
    file = Path(folder, "tollgate.yaml")
    file.write_text(json.dumps({
        "listen": [{"address": f"127.0.0.1:{port}"}], "admin": {"master_key": MASTER_KEY},
        "data_dir": f"{folder}/data", "shards": 1, "log": {"access": False},
        "providers": [{"name": "p", "kind": "openai_compatible", "base_url": f"http://127.0.0.1:{port}/v1"}],
        "models": [{"id": f"m{i}", "provider": "p"} for i in range(MODELS)],
        "workspaces": [{"id": f"w{i}"} for i in range(workspaces)],
        "keys": [{"name": f"k{i}", "secret": f"secret-{i}", "workspace": f"w{i % workspaces}" if workspaces else "default"}
                 for i in range(keys)]}, indent=1), encoding="ascii")
    try:
        child = programs.start("gateway", [str(program.resolve()), "run", "-c", str(file)], os.sched_getaffinity(0), folder)
        while "; ready" not in (said := Path(folder, "gateway.out").read_text(encoding="utf-8")):
            if child.poll() is not None:
                raise SystemExit(f"bench: {said}")
            time.sleep(0.05)
        with socket.create_connection(("127.0.0.1", port)) as connection:
            yield Gateway(child.pid, connection)
    finally:
        programs.stop()


def fill(gateway: Gateway, count: int) -> None:
    for made in range(0, count, PIPELINE):
        gateway.ask("POST", "keys", {"name": "stored"}, min(PIPELINE, count - made))


def count_keys(gateway: Gateway, search: str = "") -> int:
    count, cursor = 0, ""
    while cursor is not None:
        page = gateway.ask("GET", f"keys?limit=1000&search={search}&cursor={cursor}")
        count, cursor = count + len(page["data"]), page["next_cursor"]
    return count


def measure_changes(gateway: Gateway, times: int) -> None:
    ids: list[str] = []
    ask = gateway.ask
    print(f"start: {processor_ns(gateway.pid) / 1e6:.0f} ms, {rss_kib(gateway.pid) // 1024} MiB")
    time.sleep(2)  # keeps the first check of expiries and retention out of the figures
    ask("GET", "keys?limit=1")
    gateway.measure("make a key", times, lambda _: ids.append(ask("POST", "keys", {"name": "new"})["id"]))
    gateway.measure("change a key", times, lambda i: ask("PATCH", f"keys/{ids[i]}", {"limits": {"rpm": 10}}))
    gateway.measure("revoke a key", times, lambda i: ask("DELETE", f"keys/{ids[i]}"))
    gateway.measure("make a workspace", times, lambda i: ask("POST", "workspaces", {"id": f"new{i}"}))
    gateway.measure("make a connection", times,
                    lambda i: ask("POST", "connections", {"name": "own", "workspace": f"new{i}", "provider": "p", "api_key": f"secret-of-new{i}"}))
    gateway.measure("make a project", times, lambda i: ask("POST", "projects", {"id": f"p{i}", "endpoints": [{"slug": "talk", "model": "m0"}]}))
    gateway.measure("a page of 100 keys", times, lambda _: ask("GET", "keys"))
    gateway.measure("change the workspace default", 1, lambda _: ask("PATCH", "workspaces/default", {"plan": "pro"}))
    gateway.measure("list all keys", 1, lambda _: print(count_keys(gateway), "keys"))
    gateway.measure("search all keys", 1, lambda _: count_keys(gateway, "absent"))
    gateway.measure("a page of a search", times, lambda _: ask("GET", "keys?search=absent"))
    gateway.measure(f"{len(ids[:100])} names", times, lambda _: ask("GET", f"names?ids={','.join(ids[:100])}"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the tollgate to measure")
    parser.add_argument("--declared", type=int, default=0, help="keys in the file, spread over the workspaces")
    parser.add_argument("--stored", type=int, default=0, help="keys made through the admin API first")
    parser.add_argument("--workspaces", type=int, default=0, help="workspaces in the file")
    parser.add_argument("--times", type=int, default=100, help="calls in each mean")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        if options.stored:
            with running(options.program, folder, 0, 0) as gateway:
                gateway.measure(f"make {options.stored} keys", 1, lambda _: fill(gateway, options.stored))
        with running(options.program, folder, options.declared, options.workspaces) as gateway:
            measure_changes(gateway, options.times)


if __name__ == "__main__":
    main()
