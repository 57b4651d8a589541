"""Turns callgrind's dumps into the gateway's instructions by function, and compares totals with the kept figures."""

import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import PurePath

Function = tuple[str, str]  # source file, name
Profile = dict[str, float]

SIMULATION = re.compile(r"\b(core/sim/\w+|store/(sim_\w+|\w+_sim)|bench/\w+/\w+)\.c$")
# Both the gateway and the simulation call these, so their instructions belong to the caller.
LIBRARY = re.compile(r"\.so[.\d]*$|\bcore/rand\.c$")


@dataclass
class Dump:
    scenario: str = ""
    units: int = 0
    own: Counter[Function] = field(default_factory=Counter)
    calls: Counter[tuple[Function, Function]] = field(default_factory=Counter)  # inclusive, by caller and callee
    simulation: set[Function] = field(default_factory=set)
    library: set[Function] = field(default_factory=set)


def parse(text: str) -> Dump:
    """Reads a dump written with --compress-strings=no --compress-pos=no."""
    dump = Dump()
    state: dict[str, str] = {}
    for line in text.splitlines():
        if label := re.fullmatch(r"desc: Trigger: Client Request: (\S+) (\d+)", line):
            dump.scenario, dump.units = label[1], int(label[2])
        elif setting := re.fullmatch(r"([a-z]+)=(.*)", line):
            state["fl" if setting[1] in ("fi", "fe") else setting[1]] = setting[2]
            if setting[1] == "fn":
                function = (state["fl"], setting[2])
        elif cost := re.fullmatch(r"\d+ (\d+)", line):
            # A function may begin with code inlined from a header, so any of its lines can show its owner.
            if SIMULATION.search(state["fl"]):
                dump.simulation.add(function)
            if LIBRARY.search(state["ob"]) or LIBRARY.search(state["fl"]):
                dump.library.add(function)
            if state.pop("calls", None):
                dump.calls[function, (state.pop("cfi", state["fl"]), state["cfn"])] += int(cost[1])
            else:
                dump.own[function] += int(cost[1])
    return dump


def gateway_instructions(dump: Dump) -> Counter[str]:
    """Counts the gateway's functions and their calls into libraries."""
    gateway = dump.own.keys() - dump.simulation - dump.library
    counts = Counter({function: dump.own[function] for function in gateway})
    for (caller, callee), cost in dump.calls.items():
        if caller in gateway and callee in dump.library:
            counts[callee] += cost
        elif caller in dump.library and callee in gateway:
            counts[caller] -= cost  # a callback, such as qsort's, would count twice
    named: Counter[str] = Counter()
    for (file, name), cost in counts.items():
        named[f"{name} ({PurePath(file).name})"] += cost
    return named


def per_unit(small: Dump, large: Dump) -> Profile:
    counts = gateway_instructions(large)
    counts.subtract(gateway_instructions(small))
    return {name: cost / (large.units - small.units) for name, cost in counts.most_common() if cost}


def problems(counted: dict[str, int], kept: dict[str, int], allowance_percent: float) -> list[str]:
    found = [f"{name} has no kept figure" for name in counted if name not in kept]
    for name, figure in kept.items():
        if counted.get(name, 0) <= 0:
            found.append(f"{name} was not counted")
        elif counted[name] * 100 > figure * (100 + allowance_percent):
            found.append(f"{name} takes {counted[name]} instructions, over {allowance_percent} % more than {figure}")
    return found
