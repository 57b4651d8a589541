"""Resident memory when idle, and of an open agent stream of 500 kB with TLS on both sides, and everything on.

A stream's figure is what a second batch of streams adds to the first, so that pools which any load fills drop out.
A new stream's is the peak while the first batch opens, above the idle size, so it includes those pools.
The first token comes after a second, and until then a retry needs the request.
"""

import time
from collections.abc import Sequence
from pathlib import Path

import bodies
import markdown
import peers
from field import EVERYTHING_KEY, FEATURE_KEYS, KEY, Field, Load
from programs import Programs, allow_files, rss_all_kib, say

BATCH = 500
OPENED_A_SECOND = 125  # each takes two TLS handshakes, and a slow core has to keep up
LARGE_OPENED_A_SECOND = 40  # five times what 500 busy agents start, and all of each prompt is new
PATIENCE_S = 20  # without a change in the number of open streams

Report = dict[str, dict[str, float]]


def forget_peak(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5", encoding="ascii")


def peak_kib(pid: int) -> int:
    lines = Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM:"))


def wait_until_open(field: Field, count: int) -> None:
    last, end = -1, 0.0
    while (active := field.secure_mock_stats()["active"]) != count:
        if active != last:
            last, end = active, time.monotonic() + PATIENCE_S
        elif time.monotonic() > end:
            raise SystemExit(f"bench: {active} streams are open, and {count} were expected. Is the machine busy?")
        time.sleep(0.1)


def open_streams(field: Field, target: str, agent: bodies.Agent, count: int, key: str = KEY) -> Load:
    """Returns once each has had its first token. They go on until the load is stopped."""
    active = field.secure_mock_stats()["active"]
    rate = LARGE_OPENED_A_SECOND if agent.long_conversations else OPENED_A_SECOND
    load = field.start_agents(target, agent, count, ["--requests", str(count), "--rate", str(rate)], key)
    wait_until_open(field, active + count)
    time.sleep(1.2)
    wait_until_open(field, active + count)
    return load


def sizes(field: Field, target: str) -> dict[str, float]:
    say(f"memory of open streams: {target}")
    pids = field.pids[target]
    for pid in pids:
        forget_peak(pid)
    idle_kib = rss_all_kib(pids)
    loads, sizes_kib, peaks_kib = [], [], []
    for _ in range(2):
        loads.append(open_streams(field, target, bodies.real_sized(bodies.SLOW), BATCH, EVERYTHING_KEY))
        sizes_kib.append(rss_all_kib(pids))
        peaks_kib.append(sum(map(peak_kib, pids)))
    for load in loads:
        load.stop()
    return {
        "idle_mb": idle_kib * 1.024 / 1000,
        "stream_kb": (sizes_kib[1] - sizes_kib[0]) * 1.024 / BATCH,
        "new_stream_kb": (peaks_kib[0] - idle_kib) * 1.024 / BATCH,
        "peak_mb": peaks_kib[0] * 1.024 / 1000,
    }


def measure(build: str, programs: Programs, directory: str, targets: Sequence[str], before: str) -> Report:
    allow_files(4 * BATCH)
    report = {}
    # Each target gets a new provider, since a gateway reads on for the usage after a client has left.
    for target in targets:
        field = Field(build, programs, f"{directory}/streams-{target}")
        field.nginx_buffers = peers.DEFAULT_BUFFERS
        field.start([target], keys=FEATURE_KEYS, before=before)
        time.sleep(1)
        report[target] = sizes(field, target)
        programs.stop()
    return report


def failed(_report: Report) -> bool:
    return False  # what goes wrong ends the run


def print_table(report: Report) -> None:
    rows = {
        "An open agent stream, with TLS, kB": "stream_kb",
        f"Each of the first {BATCH} at their peak, with the pools that they fill, kB": "new_stream_kb",
        f"The whole process at the peak of the first {BATCH}, MB": "peak_mb",
        "When idle, MB": "idle_mb",
    }
    markdown.print_table(
        ["Resident memory", *report],
        ([title, *(markdown.figure(row[name]) for row in report.values())] for title, name in rows.items()),
    )
