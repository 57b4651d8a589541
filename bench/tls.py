"""What a TLS handshake costs, full and resumed, beside nginx.

A handshake is a connection of its own with one small page on it, one after the other. The certificate is P-256.
"""

import statistics
from collections.abc import Sequence

import markdown
from field import Field, errors_of
from programs import processor_all_ns, say

HANDSHAKES = 1000
KINDS = {"full": "A connection with a full handshake", "resumed": "A connection with a resumed session"}

Report = dict[str, dict[str, float]]


def handshake_us(field: Field, target: str, kind: str) -> float:
    options = ["--requests", str(HANDSHAKES), "--header", "Connection: close", *["--full-handshakes"] * (kind == "full")]
    before_ns = processor_all_ns(field.pids[target])
    result = field.start_load(f"https://127.0.0.1:{field.ports[target]['secure']}/healthz", 1, options).result()
    if errors_of(result) or result["handshakes"][kind] < HANDSHAKES - 1:
        raise SystemExit(f"bench: {target} did not make {HANDSHAKES} {kind} handshakes: {result}")
    return (processor_all_ns(field.pids[target]) - before_ns) / HANDSHAKES / 1000


def measure(field: Field, targets: Sequence[str], passes: int) -> Report:
    say("TLS handshakes")
    samples: dict[str, dict[str, list[float]]] = {kind: {target: [] for target in targets} for kind in KINDS}
    for number in range(passes):
        for kind, row in samples.items():
            for target in targets if number % 2 else reversed(targets):
                row[target].append(handshake_us(field, target, kind))
    return {kind: {target: statistics.median(us) for target, us in row.items()} for kind, row in samples.items()}


def failed(_report: Report) -> bool:
    return False  # what goes wrong ends the run


def print_table(report: Report) -> None:
    rows = ([KINDS[kind], *map(markdown.figure, row.values())] for kind, row in report.items())
    markdown.print_table(["CPU time, µs", *report["full"]], rows)
