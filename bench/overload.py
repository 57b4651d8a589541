"""Three times the gateway's capacity, from one flooding key and 20 modest ones, at rates that ignore the answers.

The modest keys together ask for half of the capacity. The first seconds, in which the gateway finds out that it is
overloaded, are not counted. The flood has a fixed number of connections, so a gateway that stops reading them is
sent less than the flood has to send.
"""

import time
from collections.abc import Sequence
from dataclasses import replace

import bodies
import markdown
from field import EVERYTHING, EVERYTHING_KEY, Field, Load, Result, declared_key
from programs import processor_all_ns, rss_all_kib, say
from tails import capacity_per_s

OVERLOAD, MODEST_SHARE = 3, 0.5  # of the capacity
MODEST_KEYS = [f"gw_virt_modest{number:02}" for number in range(20)]
KEYS = "".join(declared_key(key, EVERYTHING) for key in MODEST_KEYS)
CLIENTS = {"plain HTTP": replace(bodies.AT_ONCE, tls=False), "TLS": bodies.AT_ONCE}
FLOOD_CONNECTIONS, MODEST_CONNECTIONS = 1500, 24
ONSET_S, SECONDS = 10, 10

Report = dict[str, dict[str, float]]

TITLES = {
    "capacity": "Capacity, calls a second",
    "offered": "Sent, % of capacity",
    "served": "Served, % of capacity",
    "modest": "Served of the modest key that fared worst, %",
    "modest_p99_ms": "Its time to the first token at p99, ms",
    "refused": "Bodies received and refused, for each 100 that were served",
    "served_us": "CPU time for each served call, µs",
    "middle_mb": f"Resident memory after {SECONDS // 2} s, MB",
    "end_mb": f"Resident memory after {SECONDS} s, MB",
    "broken": "Calls neither served whole nor refused",
}


def start_key(field: Field, target: str, agent: bodies.Agent, key: str, rate: float, connections: int) -> Load:
    options = ["--warm-up", "--rate", str(rate), "--skip", str(ONSET_S), "--duration", str(ONSET_S + SECONDS)]
    return field.start_agents(target, agent, connections, [*options, "--conversations", "4"], key)


def served(result: Result) -> int:
    return int(result["statuses"].get("200", 0))


def flood(field: Field, target: str, agent: bodies.Agent) -> dict[str, float]:
    say(f"overload: {target}")
    time.sleep(1)  # so that the gateway has stopped refusing after an earlier flood
    capacity = capacity_per_s(field, target, agent, EVERYTHING_KEY)
    modest_rate = capacity * MODEST_SHARE / len(MODEST_KEYS)
    loads = [start_key(field, target, agent, key, modest_rate, MODEST_CONNECTIONS) for key in MODEST_KEYS]
    flood_rate = capacity * (OVERLOAD - MODEST_SHARE)
    loads.append(start_key(field, target, agent, EVERYTHING_KEY, flood_rate, FLOOD_CONNECTIONS))
    for load in loads:
        load.go()
        time.sleep(1 / modest_rate / len(loads))  # so that the modest keys do not all call at once
    sizes_mb = []
    time.sleep(ONSET_S)
    before_ns = processor_all_ns(field.pids[target])
    for _ in range(2):
        time.sleep(SECONDS / 2)
        sizes_mb.append(rss_all_kib(field.pids[target]) * 1.024 / 1000)
    results = [load.result() for load in loads]
    used_ns = processor_all_ns(field.pids[target]) - before_ns
    all_served = sum(map(served, results))
    worst = min(results[:-1], key=lambda result: (served(result), -result["first_event"]["p99_us"]))
    # A gateway that falls behind takes longer than the load was meant to last.
    possible = capacity * max(result["seconds"] for result in results)
    return {
        "capacity": capacity,
        "offered": 100 * sum(result["requests"] for result in results) / possible,
        "served": 100 * all_served / possible,
        "modest": 100 * served(worst) / max(worst["requests"], 1),
        "modest_p99_ms": worst["first_event"]["p99_us"] / 1000,
        "refused": 100 * sum(result["refusal"]["count"] for result in results) / max(all_served, 1),
        "served_us": used_ns / 1000 / max(all_served, 1),
        "middle_mb": sizes_mb[0],
        "end_mb": sizes_mb[1],
        "broken": sum(r["requests"] - served(r) - r["refusal"]["count"] + sum(r["errors"].values()) for r in results),
    }


def measure(field: Field, targets: Sequence[str]) -> Report:
    return {f"{target}, {name}": flood(field, target, agent) for target in targets for name, agent in CLIENTS.items()}


def failed(report: Report) -> bool:
    return any(row["broken"] for row in report.values())


def print_table(report: Report) -> None:
    def cell(value: float) -> str:
        return markdown.figure(value) if value else "none"

    rows = ([title, *(cell(row[name]) for row in report.values())] for name, title in TITLES.items())
    markdown.print_table([f"At {OVERLOAD} times capacity, everything on", *report], rows)
