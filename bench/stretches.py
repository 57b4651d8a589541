#!/usr/bin/env python3
"""How long one large request or response blocks its shard, and what a byte of it costs. All figures are processor time.

usage: bench/stretches.py TOLLGATE [CASE-PART]

A stretch is a turn of the shard (turns.py), in which it serves nobody else.
The cost is that of all threads, in calls that are not traced.
The stretch is a median. The first time is shown apart, since memory that a process touches for the first time costs more.
"""
import gzip
import http.client
import http.server
import json
import os
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

from programs import Programs, free_port, processor_ns, rss_kib, wait_ready
from turns import turns_ns

MB, ROUNDS = 1_000_000, 5
CROWD, GATHER_S = 12, 0.02  # the shard is held so long before each turn, so that the crowd's responses arrive in one
CHAT, MESSAGES, EMBEDDINGS = "/v1/chat/completions", "/v1/messages", "/v1/embeddings"
LINE = "The quick brown fox jumps over the lazy dog, and the dog, being lazy, lets it pass without a word.\n"
MCP_REVISION = "2026-07-28"
HEADERS = {"/v1/files": {"content-type": "multipart/form-data; boundary=b"},
           "/mcp/tools": {"mcp-protocol-version": MCP_REVISION, "mcp-method": "tools/call", "mcp-name": "f"}}
MASTER_KEY = os.urandom(16).hex()


class Provider(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    answer = b""
    case = ""
    progress = threading.Semaphore(0)
    crowd = threading.Barrier(CROWD)

    def read_body(self) -> bytes:
        if "content-length" in self.headers:
            return self.rfile.read(int(self.headers["content-length"]))
        return b"".join(iter(lambda: self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2], b""))

    def do_POST(self) -> None:
        body = self.read_body()
        if self.path == "/mcp":
            self.answer = encoded({"jsonrpc": "2.0", "id": json.loads(body)["id"], "result": json.loads(Provider.answer)})
        if self.path == "/v1/files":
            self.answer = encoded({"id": f"file-{os.urandom(8).hex()}", "object": "file"})
        if "twelve" in self.case:
            self.crowd.wait()
        head = b"HTTP/1.1 200 OK\r\ncontent-type: %b\r\n" % (b"text/event-stream" if "event" in self.case else b"application/json")
        if "gzip" in self.case:
            head += b"content-encoding: gzip\r\n"
        if "client leaves" in self.case:
            # More than the sockets hold: when this is written, the gateway has read the head.
            self.wfile.write(head + b"content-length: %d\r\n\r\n%b" % (len(self.answer) + 1, self.answer))
            self.progress.release()
            self.close_connection = True
            with suppress(ConnectionResetError):
                self.rfile.read()
            self.progress.release()
        elif "chunked" in self.case:
            self.wfile.write(head + b"transfer-encoding: chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n" % (len(self.answer), self.answer))
        else:
            self.wfile.write(head + b"content-length: %d\r\n\r\n%b" % (len(self.answer), self.answer))


def text(size: int) -> str:
    return LINE * (size // len(LINE) + 1)


def asking(content: object, count: int = 1) -> dict[str, object]:
    return {"model": "m", "max_tokens": 9, "messages": [{"role": "user", "content": content}] * count}


def answering(content: str) -> dict[str, object]:
    return {"id": "c", "model": "m", "usage": {"prompt_tokens": 1, "completion_tokens": 1},
            "choices": [{"index": 0, "message": {"role": "assistant", "content": content}, "finish_reason": "stop"}]}


def encoded(value: object) -> bytes:
    return value if isinstance(value, bytes) else json.dumps(value, separators=(",", ":")).encode()


def streaming(content: str, count: int = 1, more: object = None) -> bytes:
    event = {"id": "c", "model": "m", "choices": [{"index": 0, "delta": {"content": content}}], "more": more}
    last = {"id": "c", "model": "m", "choices": [{"index": 0, "delta": {}, "finish_reason": "stop"}]}
    return b"data: %b\n\n" % encoded(event) * count + b"data: %b\n\ndata: [DONE]\n\n" % encoded(last)


def cases() -> Iterator[tuple[str, str, object, object]]:
    for size in (1, 30):
        for way, path in (("passing", CHAT), ("translated", MESSAGES)):
            yield f"body of {size} MB, {way}", path, asking(text(size * MB)), answering("Hi")
            yield f"answer of {size} MB, {way}", path, asking("Hi"), answering(text(size * MB))
    vectors = {"data": [{"index": i, "embedding": [-0.012345678] * 1536} for i in range(1500)], "usage": {"prompt_tokens": 1}}
    for way, encoding in (("passing", "float"), ("translated", "base64")):
        yield f"vectors of 30 MB, {way}", EMBEDDINGS, {"model": "m", "input": ["Hi"] * 1500, "encoding_format": encoding}, vectors
    yield "230,000 messages, passing", CHAT, asking(LINE, 230_000), answering("Hi")
    yield "30,000 messages, translated", MESSAGES, asking(LINE, 30_000), answering("Hi")
    # These three are just too small for the offload thread.
    yield "8,400 tiny messages, translated", MESSAGES, asking("Hi", 8_400), answering("Hi")
    yield "87,000 values", CHAT, asking("Hi") | {"more": [[]] * 87_000}, answering("Hi")
    yield "body of 0.25 MB, no usage told", CHAT, asking(text(MB // 4)), answering("Hi") | {"usage": None}
    yield "twelve of 0.25 MB, no usage told", CHAT, asking(text(MB // 4)), answering("Hi") | {"usage": None}
    # These two are parsed on the offload thread, but are just light enough for the rest of the work to stay.
    call = {"type": "function_call", "call_id": "c", "name": "f", "arguments": '{"a":[%s0]}' % ("0," * 380_000)}
    items = [call, {"type": "function_call_output", "call_id": "c", "output": "Hi"}]
    yield "0.75 MB of arguments, translated", "/v1/responses", {"model": "m", "store": False, "input": items}, answering("Hi")
    yield "body of 0.75 MB, client leaves", CHAT, asking(text(3 * MB // 4)), answering(text(30 * MB))
    keys = {f"\n{i}": 0 for i in range(22_000)}
    yield "22,000 escaped keys, translated", "/v1/responses", keys | {"model": "m", "store": False, "input": "Hi"}, answering("Hi")
    large = text(30 * MB)
    yield "body of 30 MB, default model", CHAT, asking(large) | {"model": None}, answering("Hi")
    yield "body of 30 MB, endpoint", "/api/p/talk", {"input": large}, answering("Hi")
    yield "body of 30 MB, idempotent", CHAT, asking(large), answering("Hi")
    yield "body of 8 MB, conversation", "/v1/responses", {"model": "m", "input": text(8 * MB)}, answering("Hi")
    yield "answer of 30 MB, chunked", CHAT, asking("Hi"), answering(large)
    yield "answer of 30 MB, repaired", CHAT, asking("Hi"), answering(large + "\ud83d")
    yield "10 million values", CHAT, {"model": "m", "messages": [[]] * (10 * MB)}, answering("Hi")
    yield "answer of 30 MB, gzip", CHAT, asking("Hi"), answering(large)
    yield "body of 30 MB, client leaves", CHAT, asking(large), answering(large)
    stream = asking("Hi") | {"stream": True}
    yield "event of 0.25 MB, translated", MESSAGES, stream, streaming(text(MB // 4))
    yield "event of 87,000 values", CHAT, stream, streaming("Hi", more=[[]] * 87_000)
    yield "events of 4 MB in one read, gzip", CHAT, stream, streaming("Hi", 44_000)
    for size in (1, 4, 20):
        repeated = {"model": "m", "stream": True, "store": False, "instructions": text(size * MB), "input": "Hi"}
        yield f"events of {size} MB of instructions", "/v1/responses", repeated, streaming("Hi")
    line = encoded({"custom_id": "a", "method": "POST", "url": CHAT, "body": asking(text(33 * MB)) | {"model": "batch"}})
    field = b'--b\r\ncontent-disposition: form-data; name=%b\r\n\r\n%b\r\n'
    form = field % (b'"purpose"', b"batch") + field % (b'"file"; filename="a"', line) + b"--b--\r\n"
    yield "line of 33 MB in a batch", "/v1/files", form, None
    meta = {"io.modelcontextprotocol/protocolVersion": MCP_REVISION, "io.modelcontextprotocol/clientCapabilities": {}}
    params = {"name": "f", "arguments": {"a": text(16 * MB)}, "_meta": meta}
    # One result serves for discovery, the list and the call.
    result = {"supportedVersions": [MCP_REVISION], "capabilities": {"tools": {}}, "content": [],
              "tools": [{"name": "f", "inputSchema": {"type": "object"}}]}
    yield "MCP message of 16 MB", "/mcp/tools", {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}, result
    turn = {"model": "m", "input": text(8 * MB)}
    yield "page of a response of 8 MB", "/v1/responses/{id}", turn, answering("Hi")
    yield "page of input items of 8 MB", "/v1/responses/{id}/input_items", turn, answering("Hi")
    yield "page of content of 2 MB", "/admin/receipts/{receipt}/content", turn | {"input": text(MB)}, answering(text(MB))


def send(port: int, path: str, body: bytes | None, key: str = "bench-key", idempotent: bool = False) -> http.client.HTTPConnection:
    more = {"idempotency-key": os.urandom(8).hex()} if idempotent else HEADERS.get(path, {})
    connection = http.client.HTTPConnection("127.0.0.1", port)
    connection.request("POST" if body else "GET", path, body, {"authorization": f"Bearer {key}", "content-type": "application/json"} | more)
    return connection


def read_answer(connection: http.client.HTTPConnection) -> int:
    with closing(connection):
        answer = connection.getresponse()
        answer.read()
    return answer.status


def leave(connection: http.client.HTTPConnection) -> int:
    """Hangs up, and waits until the gateway has hung up on its provider too. Returns 0 as the status."""
    Provider.progress.acquire()
    connection.close()
    Provider.progress.acquire()
    return 0


def prepare(port: int, name: str, path: str, body: bytes) -> Callable[[], int]:
    if "twelve" in name:
        return lambda: max(map(read_answer, [send(port, path, body) for _ in range(CROWD)]))
    if "page" not in name:
        finish = leave if "client leaves" in name else read_answer
        return lambda: finish(send(port, path, body, idempotent="idempotent" in name))
    with closing(send(port, "/v1/responses", body, "keeping-key")) as connection:
        answer = connection.getresponse()
        page = path.format(id=json.load(answer)["id"], receipt=answer.headers["x-request-id"])
    return lambda: read_answer(send(port, page, None, MASTER_KEY if "admin" in page else "keeping-key"))


def longest_stretch_ns(task: Path, call: Callable[[], int]) -> int:
    with ThreadPoolExecutor(1) as pool, closing(turns_ns(task)) as turns:
        longest_ns, client = next(turns), pool.submit(call)
        while not client.done():
            if "twelve" in Provider.case:
                time.sleep(GATHER_S)
            longest_ns = max(longest_ns, next(turns))
    client.result()
    return longest_ns


def measure(pid: int, port: int, part: str) -> None:
    shard = next(task for task in Path(f"/proc/{pid}/task").iterdir() if (task / "comm").read_text().startswith("shard"))
    print(f"{'case':32} status  longest stretch, ms  the first time  ns a byte  resident after, MiB")
    for name, path, request, answer in cases():
        if part not in name:
            continue
        body, plain = encoded(request), encoded(answer)
        Provider.case, Provider.answer = name, gzip.compress(plain) if "gzip" in name else plain
        call = prepare(port, name, path, body)
        first_ns = longest_stretch_ns(shard, call)
        status = call()
        before_ns = processor_ns(pid)
        for _ in range(ROUNDS):
            call()
        byte_ns = (processor_ns(pid) - before_ns) / ROUNDS / (CROWD if "twelve" in name else 1) / (len(body) + len(plain))
        stretch_ns = statistics.median(longest_stretch_ns(shard, call) for _ in range(ROUNDS))
        print(f"{name:32} {status:6} {stretch_ns / 1e6:20.1f} {first_ns / 1e6:15.1f} {byte_ns:10.2f} {rss_kib(pid) // 1024:20}", flush=True)


def main(tollgate: str, part: str = "") -> None:
    provider = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Provider)
    port, programs, url = free_port(), Programs(), f"http://127.0.0.1:{provider.server_port}"
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "tollgate.yaml").write_text(json.dumps({
            "listen": [{"address": f"127.0.0.1:{port}"}], "admin": {"master_key": MASTER_KEY}, "data_dir": "data", "shards": 1,
            "providers": [{"name": "p", "kind": "openai_compatible", "base_url": f"{url}/v1"},
                          {"name": "batch", "kind": "openai", "base_url": f"{url}/v1", "credentials": [{"api_key": "unused"}]}],
            "projects": [{"id": "p", "endpoints": [{"slug": "talk", "model": "m"}]},
                         {"id": "tools", "kind": "mcp", "servers": [{"name": "s", "prefix": "", "url": f"{url}/mcp"}]}],
            "routing": {"default_model": "m"}, "models": [{"id": "m", "provider": "p"}, {"id": "batch", "provider": "batch"}],
            "workspaces": [{"id": "default"}, {"id": "keeping", "retention": {"store_prompts": True, "store_responses": True}}],
            "keys": [{"name": "bench", "secret": "bench-key"}, {"name": "keeping", "secret": "keeping-key", "workspace": "keeping"}]}))
        try:
            gateway = programs.start("tollgate", [os.path.abspath(tollgate), "run", "-c", "tollgate.yaml"], os.sched_getaffinity(0), folder)
            threading.Thread(target=provider.serve_forever, daemon=True).start()
            wait_ready("tollgate", gateway, port, "/readyz", folder)
            measure(gateway.pid, port, part)
        finally:
            programs.stop()


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        raise SystemExit(__doc__)
    main(*sys.argv[1:])
