"""Reads for breadth/ what Node.js cannot.

meter.py clock         for each line of process ids, prints a line with the processor time of each in ns, once all are idle
meter.py hold TASK     prints a line when it traces /proc/PID/task/ID, and at SIGTERM the longest turn in ns
"""
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

from programs import processor_ns
from turns import turns_ns

PAUSE_S, IDLE_SAMPLES = 0.003, 3


def is_busy(pid: int) -> bool:
    """A thread that waits for a processor or for the disk has work left."""
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):
            if (task / "stat").read_text().rpartition(") ")[2][0] in "RD":
                return True
    return False


def clock() -> None:
    for line in sys.stdin:
        pids, idle = [int(word) for word in line.split()], 0
        while idle < IDLE_SAMPLES:
            time.sleep(PAUSE_S)
            idle = 0 if any(map(is_busy, pids)) else idle + 1
        print(*map(processor_ns, pids), flush=True)


def hold(task: str) -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    turns = turns_ns(Path(task))
    longest_ns = next(turns)
    with suppress(KeyboardInterrupt, OSError):  # The thread may end, and the kernel detaches it when this process does.
        print("tracing", flush=True)
        for turn_ns in turns:
            longest_ns = max(longest_ns, turn_ns)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    print(longest_ns, flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "clock":
        clock()
    else:
        hold(sys.argv[2])
