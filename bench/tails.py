"""What a proxy adds to the time to the first token, at half of the gateway's capacity, while its store compacts.

Calls start at a fixed rate, and each is timed from when it was due. Beside them, every target carries large calls
whose prompts the gateway stores, which keeps its store flushing and compacting on the same processor.
"""

import statistics
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import bodies
import markdown
from field import DIRECT, KEEPING_KEY, KEY, OURS, Field, errors_of
from programs import say

CONNECTIONS = 128
SECONDS, PASSES = 8, 3
HALF = 0.5  # of the processor, for both kinds of call together
STORED = replace(bodies.AT_ONCE, size=500_000)
STORED_A_SECOND = 30
PERCENTILES = ["p50_us", "p99_us"]

Report = dict[str, Any]


def capacity_per_s(field: Field, target: str, agent: bodies.Agent, key: str) -> float:
    """The calls that fill the target's one processor, from the processor time of a closed loop."""
    result, used_ns = field.timed(target, field.start_agents(target, agent, 16, ["--duration", "2", "--warm-up"], key))
    if errors_of(result):
        raise SystemExit(f"bench: not every answer was whole: {result}")
    return float(result["requests"] * 1e9 / used_ns)


def stored_share(field: Field) -> float:
    """The part of the gateway's processor that the stored calls take by themselves."""
    options = ["--duration", str(SECONDS), "--warm-up", "--rate", str(STORED_A_SECOND)]
    result, used_ns = field.timed(OURS, field.start_agents(OURS, STORED, 8, options, KEEPING_KEY))
    return float(used_ns / 1e9 / result["seconds"])


def compaction_ns(pid: int) -> int:
    threads = (path.parent for path in Path(f"/proc/{pid}/task").glob("*/comm") if "rocksdb:low" in path.read_text())
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads)


def one_pass(field: Field, target: str, rate: float) -> dict[str, float]:
    length = ["--duration", str(SECONDS), "--warm-up", "--rate"]
    stored = field.start_agents(target, STORED, 8, [*length, str(STORED_A_SECOND)], KEEPING_KEY)
    timed = field.start_agents(target, bodies.AT_ONCE, CONNECTIONS, [*length, str(rate), "--conversations", "16"])
    stored.go()
    timed.go()
    result = timed.result()
    errors = errors_of(result) + errors_of(stored.result())
    if target != DIRECT:
        field.settled_processor_ns(target)
    return {name: result["first_event"][name] for name in PERCENTILES} | {"errors": errors}


def measure(field: Field, targets: Sequence[str]) -> Report:
    rate = capacity_per_s(field, OURS, bodies.AT_ONCE, KEY) * max(HALF - stored_share(field), HALF / 4)
    samples: dict[str, list[dict[str, float]]] = {target: [] for target in [DIRECT, *targets]}
    before_ns = compaction_ns(field.pids[OURS][0])
    for number in range(PASSES):
        say(f"tails: pass {number + 1} of {PASSES}")
        for target in list(samples)[:: -1 if number % 2 else 1]:
            samples[target].append(one_pass(field, target, rate))
    rows = {
        target: {name: statistics.median(one[name] for one in done) for name in PERCENTILES}
        | {"errors": sum(one["errors"] for one in done)}
        for target, done in samples.items()
    }
    return {"rate": rate, "compaction_ms": (compaction_ns(field.pids[OURS][0]) - before_ns) / 1e6, "rows": rows}


def failed(report: Report) -> bool:
    return any(row["errors"] for row in report["rows"].values())


def print_table(report: Report) -> None:
    rows = dict(report["rows"])
    direct = rows.pop(DIRECT)
    markdown.print_table(
        [f"Added time to the first token at {report['rate']:,.0f} calls a second", "p50, ms", "p99, ms", "Failed"],
        (
            [target, *(markdown.figure((row[p] - direct[p]) / 1000) for p in PERCENTILES), str(row["errors"])]
            for target, row in rows.items()
        ),
    )
    print(f"Without a proxy, p50 is {direct['p50_us'] / 1000:.2f} ms and p99 {direct['p99_us'] / 1000:.2f} ms.", end=" ")
    print(f"The gateway's compactions took {report['compaction_ms']:,.0f} ms of CPU time.")
