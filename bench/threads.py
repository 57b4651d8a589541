"""Each thread's processor time a call, and how many worker threads the threads that exist once can keep up with.

A thread's cap is the worker thread's time over its own: with so many busy worker threads, it would fill a core. That is
a calculation. Here all threads share one core, so they wake more often and find colder caches than near their cap.
A thread that is behind leaves out spans or cache entries, so its time is divided only by the calls that it has served.
"""

import base64
import collections
import contextlib
import glob
import http.client
import http.server
import json
import shutil
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import bodies
import markdown
from field import EVERYTHING_KEY, FEATURE_KEYS, KEY, Field, Load, errors_of
from programs import Programs, say

SMALL, AGENT = "small", "agent"
CONNECTIONS = {SMALL: 64, AGENT: 16}
WORKER = "shard"
UNCAPPED = [WORKER, "offload"]  # there are more of them on a larger host
QUEUE = "queue"  # the first worker thread, while it serves no call itself
QUEUE_CLIENTS = 12
NEW_TOKENS_A_PASS = 100
FIRST_SERIAL = 10**12
SERIALS_A_LOAD = 10**8
CATCH_UP_SECONDS_MAX = 10

Row = dict[str, Any]


@dataclass(frozen=True)
class Case:
    title: str
    settings: str = ""  # RECEIVER stands for the URL of the receiver
    key: str = KEY
    lost: str = ""  # the metric of work that was left out
    done: str = ""  # the metric of work that was done
    done_a_call: int = 1
    loser: str = ""  # the thread that leaves work out


ISSUER = """identity:
  issuers:
    - { issuer: RECEIVER, audience: tollgate, jwks_url: RECEIVER/keys, keys: [{ claim: groups, value: all, key: bench }] }
"""
EVERYTHING = Case(
    "Everything on",
    key=EVERYTHING_KEY,
    lost="tollgate_cache_store_failures_total",
    done='tollgate_cache_requests_total{status="miss"}',
    loser="store-keeper",
)
CASES = {
    "plain": Case("Plain"),
    "everything": EVERYTHING,
    "full-cache": replace(EVERYTHING, title="Everything on, a full cache", settings="cache: { max_bytes: 1048576 }\n"),
    "traces": Case(
        "Every call traced",
        "telemetry: { otlp_endpoint: RECEIVER, trace_percent: 100 }\n",
        lost="tollgate_otlp_spans_dropped_total",
        done="tollgate_otlp_spans_exported_total",
        done_a_call=2,
        loser="courier",
    ),
    "sink": Case(
        "A sink over HTTP",
        "receipt_sinks: { bench: { url: RECEIVER/receipts, interval_ms: 200 } }\n",
        done='tollgate_sink_receipts_total{sink="bench"}',
    ),
    "token": Case("An issuer's token", ISSUER),
    "new-tokens": Case("A new token for each call", ISSUER),
    "queue": Case("Every call waits in the queue", "routing: { max_wait_ms: 30000 }\n"),
}


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments: str, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=given, check=True, capture_output=True).stdout


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "Receiver"

    def answer(self, body: bytes) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        self.answer(self.server.public_keys)

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(b"")

    def log_message(self, *_arguments: Any, **_named: Any) -> None:
        pass


class Receiver(http.server.ThreadingHTTPServer):
    """Takes spans and receipts, and is the issuer of tokens."""

    def __init__(self, directory: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.key_path = f"{directory}/issuer.key"
        self.token_count = 0
        openssl("genrsa", "-out", self.key_path, "2048")
        modulus = bytes.fromhex(openssl("rsa", "-in", self.key_path, "-noout", "-modulus").decode().split("=")[1])
        key = {"kty": "RSA", "kid": "one", "e": "AQAB", "n": base64url(modulus)}
        self.public_keys = json.dumps({"keys": [key]}).encode()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def new_token(self) -> str:
        self.token_count += 1
        claims = {"iss": self.url, "aud": "tollgate", "sub": "bench", "groups": ["all"], "jti": str(self.token_count)}
        parts = {"alg": "RS256", "kid": "one"}, {**claims, "exp": int(time.time()) + 3600}
        signed = ".".join(base64url(json.dumps(part).encode()) for part in parts)
        return f"{signed}.{base64url(openssl('dgst', '-sha256', '-sign', self.key_path, given=signed.encode()))}"


def thread_times_ns(pid: int) -> collections.Counter[str]:
    times: collections.Counter[str] = collections.Counter()
    for task in map(Path, glob.glob(f"/proc/{pid}/task/*")):
        with contextlib.suppress(OSError):  # it has ended
            times[(task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
    return times


class Trial:
    """The passes of one case at one gateway."""

    def __init__(self, field: Field, receiver: Receiver, name: str, target: str) -> None:
        self.field, self.receiver, self.name, self.target = field, receiver, name, target
        self.case = CASES[name]
        self.key = receiver.new_token() if name == "token" else self.case.key
        self.call_count = 0  # with those that warmed up

    def times_ns(self) -> collections.Counter[str]:
        self.field.settled_processor_ns(self.target)
        return thread_times_ns(self.field.pids[self.target][0])

    def metric(self, name: str) -> int:
        return self.field.metric(name, self.target) if name else 0

    def start_load(self, shape: str, connections: int, seconds: float) -> Load:
        options = ["--duration", str(seconds), "--warm-up"]
        self.call_count += connections
        if shape == AGENT:
            return self.field.start_agents(self.target, bodies.AT_ONCE, connections, options, self.key)
        self.field.loads += 1
        serial = FIRST_SERIAL + self.field.loads * SERIALS_A_LOAD  # so that no request comes twice
        body = json.dumps({"seed": serial, **json.loads(bodies.body(bodies.SMALL))})
        url = f"http://127.0.0.1:{self.field.ports[self.target]['request']}{bodies.CHAT}"
        return self.field.start_load(url, connections, ["--data", body, "--serial", str(serial), *options], self.key)

    def start_at_second_worker(self, shape: str, seconds: float) -> Load:
        """The kernel picks a connection's worker thread, and the time of its warm-up shows which."""
        while True:
            before = self.times_ns()
            load = self.start_load(shape, 1, seconds)
            used = self.times_ns() - before
            if used[f"{WORKER}/1"] > 2 * used[f"{WORKER}/0"]:
                return load
            load.stop()

    def catch_up(self) -> bool:
        """Waits until the work of all calls so far is done or lost."""
        end = time.monotonic() + CATCH_UP_SECONDS_MAX
        wanted = self.call_count * self.case.done_a_call if self.case.done else 0
        while self.metric(self.case.done) + self.metric(self.case.lost) < wanted:
            if time.monotonic() > end:
                return False
            time.sleep(0.25)  # each look costs the worker thread some time
        return True

    def call_with_new_tokens(self) -> tuple[collections.Counter[str], Row]:
        tokens = [self.receiver.new_token() for _ in range(NEW_TOKENS_A_PASS)]
        connection = http.client.HTTPConnection("127.0.0.1", self.field.ports[self.target]["request"], timeout=30)
        body, errors = bodies.body(bodies.SMALL).encode(), 0
        before = self.times_ns()
        for token in tokens:
            headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
            connection.request("POST", bodies.CHAT, body, headers)
            answer = connection.getresponse()
            answer.read()
            errors += answer.status != 200
        connection.close()
        return self.times_ns() - before, {"calls": len(tokens), "errors": errors, "lost": 0}

    def call_under_load(self, shape: str, seconds: float) -> tuple[collections.Counter[str], Row]:
        if self.name == QUEUE:
            loads = [self.start_at_second_worker(shape, seconds) for _ in range(QUEUE_CLIENTS)]
        else:
            loads = [self.start_load(shape, CONNECTIONS[shape], seconds)]
        lost_before, before = self.metric(self.case.lost), self.times_ns()
        for load in loads:
            load.go()
        results = [load.result() for load in loads]
        calls = sum(result["requests"] for result in results)
        self.call_count += calls
        errors = sum(map(errors_of, results)) + (not self.catch_up())
        used = self.times_ns() - before
        return used, {"calls": calls, "errors": errors, "lost": self.metric(self.case.lost) - lost_before}

    def one_pass(self, shape: str, seconds: float) -> Row:
        used, row = self.call_with_new_tokens() if self.name == "new-tokens" else self.call_under_load(shape, seconds)
        row["us"] = collections.Counter()
        for thread, used_ns in used.items():
            name = QUEUE if self.name == QUEUE and thread == f"{WORKER}/0" else thread.split("/")[0]
            unserved = row["lost"] / self.case.done_a_call if name == self.case.loser else 0
            row["us"][name] += used_ns / 1e3 / max(row["calls"] - unserved, 1)
        return row


def summary(passes: Sequence[Row]) -> Row:
    """Means over all calls, since a flush or a compaction falls into only some of the passes."""
    row: Row = {name: sum(p[name] for p in passes) for name in ("calls", "errors", "lost")}
    threads = sorted({thread for p in passes for thread in p["us"]})
    weights = [max(p["calls"], 1) for p in passes]
    row["us"] = {t: round(statistics.fmean([p["us"][t] for p in passes], weights), 3) for t in threads}
    return row


@contextlib.contextmanager
def gateways(field: Field, receiver: Receiver, name: str, targets: Sequence[str]) -> Iterator[None]:
    providers, field.programs = field.programs, Programs()
    field.shards, field.max_concurrency = (2, QUEUE_CLIENTS // 3) if name == QUEUE else (1, 0)
    field.more_settings = CASES[name].settings.replace("RECEIVER", receiver.url)
    try:
        for target in targets:
            field.start_gateway(target, False, FEATURE_KEYS)
        yield
    finally:
        field.programs.stop()
        field.programs = providers
        for target in targets:
            shutil.rmtree(f"{field.directory}/{target}-data", ignore_errors=True)


def measure(field: Field, targets: Sequence[str], cases: Sequence[str], passes: int, seconds: float) -> list[Row]:
    receiver, rows = Receiver(field.directory), []
    for name, shape in ((name, shape) for name in cases for shape in (SMALL, AGENT)):
        if (name, shape) == ("new-tokens", AGENT):  # a signature costs the same in any call
            continue
        say(f"threads: {name}, {shape}")
        with gateways(field, receiver, name, targets):
            done: dict[Trial, list[Row]] = {Trial(field, receiver, name, target): [] for target in targets}
            for number in range(passes):
                for trial in list(done)[:: -1 if number % 2 else 1]:
                    done[trial].append(trial.one_pass(shape, seconds))
        rows += [{"case": name, "shape": shape, "target": t.target, **summary(each)} for t, each in done.items()]
    receiver.shutdown()
    return rows


def failed(rows: Sequence[Row]) -> bool:
    return any(row["errors"] for row in rows)


def cell(row: Row, thread: str) -> str:
    used_us, worker_us = row["us"].get(thread, 0), row["us"][WORKER]
    if used_us < worker_us / 1000:
        return ""
    return markdown.figure(used_us) + ("" if thread in UNCAPPED else f" ({worker_us / used_us:.0f})")


def print_table(rows: Sequence[Row]) -> None:
    threads = [WORKER, *sorted({thread for row in rows for thread in row["us"] if cell(row, thread)} - {WORKER})]
    names = [f"{CASES[row['case']].title}: {row['shape']}, {row['target']}" for row in rows]
    markdown.print_table(
        ["CPU time of a call, µs (and the thread's cap)", *threads],
        ([name, *(cell(row, thread) for thread in threads)] for name, row in zip(names, rows, strict=True)),
    )
    for name, row in zip(names, rows, strict=True):
        if row["errors"] or row["lost"]:
            print(
                f"{name}: of {row['calls']} calls, {row['errors']} failed and {row['lost']} spans or entries were lost"
            )
