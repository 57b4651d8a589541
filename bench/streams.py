"""Resident memory when idle, and of an open agent stream with TLS on both sides.

A stream's figure is what a second batch of streams adds to the first, so that pools which any load fills drop out.
"""

import time
from collections.abc import Sequence

import bodies
import markdown
from field import Field, Load
from programs import Programs, allow_files, rss_all_kib, say

BATCH = 500
OPENED_A_SECOND = 500
PATIENCE_S = 120

Report = dict[str, dict[str, float]]


def wait_until_open(field: Field, count: int) -> None:
    end = time.monotonic() + PATIENCE_S
    while (active := field.secure_mock_stats()["active"]) != count:
        if time.monotonic() > end:
            raise SystemExit(f"bench: {active} streams are open, and {count} were expected")
        time.sleep(0.1)


def open_streams(field: Field, target: str, count: int) -> Load:
    """Returns once each has had its first token. They get an event a second until the load is stopped."""
    active = field.secure_mock_stats()["active"]
    load = field.start_agents(target, bodies.SLOW, count, ["--requests", str(count), "--rate", str(OPENED_A_SECOND)])
    wait_until_open(field, active + count)
    time.sleep(1.2)
    wait_until_open(field, active + count)
    return load


def stream_kb(field: Field, target: str) -> float:
    say(f"memory of open streams: {target}")
    loads, sizes_kib = [], []
    for _ in range(2):
        loads.append(open_streams(field, target, BATCH))
        sizes_kib.append(rss_all_kib(field.pids[target]))
    for load in loads:
        load.stop()
    wait_until_open(field, 0)
    return (sizes_kib[1] - sizes_kib[0]) * 1.024 / BATCH


def measure(build: str, programs: Programs, directory: str, targets: Sequence[str], before: str) -> Report:
    allow_files(4 * BATCH)
    field = Field(build, programs, f"{directory}/streams")
    field.start(targets, before=before)
    time.sleep(1)
    idle = {target: rss_all_kib(field.pids[target]) * 1.024 / 1000 for target in targets}
    return {target: {"idle_mb": idle[target], "stream_kb": stream_kb(field, target)} for target in targets}


def failed(_report: Report) -> bool:
    return False  # what goes wrong ends the run


def print_table(report: Report) -> None:
    rows = {"An open agent stream, with TLS, kB": "stream_kb", "When idle, MB": "idle_mb"}
    markdown.print_table(
        ["Resident memory", *report],
        ([title, *(markdown.figure(row[name]) for row in report.values())] for title, name in rows.items()),
    )
