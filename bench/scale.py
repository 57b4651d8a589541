"""Whether time and memory grow faster than the work: each case at one size and at ten times that, on a new gateway.

Memory is the highest resident size above that of the idle gateway, so it includes pools that any load fills.
"""

import resource
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import bodies
import markdown
import streams
from field import EVERYTHING_KEY, FEATURE_KEYS, KEY, OURS, Field, errors_of
from programs import SPARE_FILES, Programs, allow_files, processor_all_ns, rss_all_kib, say

FACTOR = 10
CALLS = 32  # two conversations of 16 turns
# A stream has two sockets. Where the limit on open files is too low for 10,000, there are as many as fit.
STREAMS = min(1000, (resource.getrlimit(resource.RLIMIT_NOFILE)[1] - SPARE_FILES) // (2 * FACTOR))
HELD_S = 4
OPEN_STREAMS = f"A second of {STREAMS:,} and of {STREAMS * FACTOR:,} open streams"

# Runs a case at a size. Returns the work, the processor time in nanoseconds, and the largest work in hand at once.
Case = Callable[[Field, int], tuple[float, int, float]]
Report = dict[str, list[dict[str, float]]]


def run_calls(field: Field, agent: bodies.Agent, key: str, options: list[str]) -> tuple[float, int]:
    """Returns the bytes sent and the processor time."""
    result, used_ns = field.timed(OURS, field.start_agents(OURS, agent, 1, [*options, "--warm-up"], key))
    if errors_of(result):
        raise SystemExit(f"bench: not every answer was whole: {result}")
    return result["sent_bytes"], used_ns


def large_requests(path: str, key: str, field: Field, times: int) -> tuple[float, int, float]:
    agent = replace(bodies.AT_ONCE, path=path, size=500_000 * times)
    sent_bytes, used_ns = run_calls(field, agent, key, ["--requests", str(CALLS)])
    return sent_bytes, used_ns // CALLS, sent_bytes


def conversation(field: Field, times: int) -> tuple[float, int, float]:
    """Each turn sends all earlier ones again, so the bytes grow faster than the turns."""
    turns = 30 * times
    options = ["--turns", str(turns), "--requests", str(turns)]
    sent_bytes, used_ns = run_calls(field, bodies.AT_ONCE, EVERYTHING_KEY, options)
    return sent_bytes, used_ns, sent_bytes / turns


def open_streams(field: Field, times: int) -> tuple[float, int, float]:
    """The time is that of a second in which each stream gets an event."""
    count = STREAMS * times
    load = streams.open_streams(field, OURS, bodies.SLOW, count)
    before_ns = processor_all_ns(field.pids[OURS])
    time.sleep(HELD_S)
    used_ns = processor_all_ns(field.pids[OURS]) - before_ns
    streams.wait_until_open(field, count)
    load.stop()
    return count, used_ns // HELD_S, count


CASES: dict[str, Case] = {
    "A request of 500 kB and of 5 MB: passing": partial(large_requests, bodies.CHAT, KEY),
    "The same, translated": partial(large_requests, bodies.MESSAGES, KEY),
    "The same, everything on": partial(large_requests, bodies.CHAT, EVERYTHING_KEY),
    "A conversation of 30 and of 300 turns, everything on": conversation,
    OPEN_STREAMS: open_streams,
}


def measure_case(field: Field, case: Case, times: int) -> dict[str, float]:
    field.start([OURS], keys=FEATURE_KEYS)
    pid = field.pids[OURS][0]
    streams.forget_peak(pid)
    idle_kib = rss_all_kib([pid])
    work, used_ns, held = case(field, times)
    return {"work": work, "held": held, "ms": used_ns / 1e6, "mb": (streams.peak_kib(pid) - idle_kib) * 1.024 / 1000}


def measure(build: str, programs: Programs, directory: str) -> Report:
    allow_files(2 * STREAMS * FACTOR)
    report: Report = {title: [] for title in CASES}
    for number, (title, case) in enumerate(CASES.items()):
        say(f"scale: {title}")
        for times in 1, FACTOR:
            field = Field(build, programs, f"{directory}/scale-{number}-{times}")
            report[title].append(measure_case(field, case, times))
            programs.stop()
    return report


def failed(_report: Report) -> bool:
    return False  # what goes wrong ends the run


def cells(small: dict[str, float], large: dict[str, float], name: str, work: str) -> list[str]:
    growth = large[name] / small[name] / (large[work] / small[work])
    return [f"{markdown.figure(small[name])} / {markdown.figure(large[name])}", markdown.figure(growth)]


def print_table(report: Report) -> None:
    rows = ([title, *cells(a, b, "ms", "work"), *cells(a, b, "mb", "held")] for title, (a, b) in report.items())
    growth = "Its growth / the work's"
    markdown.print_table(["Case", "CPU time, ms", growth, "Added memory, MB", growth], rows)
    most = report[OPEN_STREAMS][-1]
    each = [markdown.figure(most[name] * 1000 / most["work"]) for name in ("mb", "ms")]
    print(f"\nEach of {most['work']:,} open streams, with an event a second: {each[0]} kB, and {each[1]} µs a second")
