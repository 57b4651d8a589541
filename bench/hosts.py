"""Hosts that are network namespaces, the links between them, and the programs that run there."""

import contextlib
import ctypes
import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

BENCH = Path(__file__).resolve().parent
KEY = "gw_virt_distance"
CLONE_NEWNET = 0x40000000


def wait_for(what: str, is_true: Callable[[], bool]) -> None:
    end = time.monotonic() + 60
    while not is_true():
        if time.monotonic() > end:
            raise SystemExit(f"bench: waited in vain for {what}")
        time.sleep(0.1)


class Host:
    """A namespace whose default is Reno, which restarts after a pause as CUBIC does. `stack` removes it."""

    def __init__(self, stack: contextlib.ExitStack, name: str) -> None:
        self.stack, self.name = stack, f"tollgate-{os.getpid()}-{name}"
        subprocess.run(["ip", "netns", "add", self.name], check=True)
        stack.callback(subprocess.run, ["ip", "netns", "delete", self.name], check=True)
        self.run("ip link set lo up")
        self.run("sysctl net.ipv4.tcp_congestion_control=reno net.ipv4.tcp_slow_start_after_idle=1")

    def run(self, command: str) -> str:
        return subprocess.check_output(["ip", "netns", "exec", self.name, *command.split()], text=True)

    def start(self, command: list[str], log: Path) -> None:
        with log.open("wb") as out:
            program = subprocess.Popen(["ip", "netns", "exec", self.name, *command], stdout=out, stderr=out)
        self.stack.callback(program.wait)
        self.stack.callback(program.terminate)

    def serve(self, command: list[str], log: Path, port: int) -> None:
        self.start(command, log)
        wait_for(f"{command[0]} on port {port}", lambda: bool(self.run(f"ss -Hltn sport = {port}")))

    def enter(self) -> None:
        """Moves the calling thread here."""
        with Path(f"/run/netns/{self.name}").open("rb") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) < 0:
                raise OSError(ctypes.get_errno(), "setns")

    def join(self, other: Host, network: str, round_trip_ms: float, loss: float, log: Path) -> str:
        """This host becomes NETWORK.1 and the other NETWORK.2. Returns the name of the device at this end."""
        near, far = (f"{end}{network.replace('.', '')}" for end in ("near", "far"))
        link = [f"--delay-ms={round_trip_ms / 2}", f"--loss={loss}", near, far]
        self.start([sys.executable, str(BENCH / "cluster/wan.py"), *link], log)
        wait_for("the link", lambda: far in self.run("ip link"))
        self.run(f"ip link set {far} netns {other.name}")
        for number, (host, device) in enumerate([(self, near), (other, far)], 1):
            host.run(f"ip address add {network}.{number}/24 dev {device}")
            host.run(f"ip link set {device} txqueuelen 10000 up")
        return near


def start_gateway(host: Host, program: str, folder: Path, providers: list[dict[str, object]], **more: object) -> None:
    """Each provider serves the model of its name. `more` has the listener, on port 8080, and other settings."""
    common = {"kind": "openai_compatible", "credentials": [{"api_key": "sk-simulated"}]}
    settings = {
        "admin": {"master_key": "bench-master-key-0123456789abcdef"},
        "data_dir": str(folder / "data"),
        "durability": "process",
        "providers": [common | provider for provider in providers],
        "models": [{"id": each["name"], "provider": each["name"], "upstream_model": "mock"} for each in providers],
        "keys": [{"name": "bench", "secret": KEY}],
    }
    file, log = folder / "tollgate.yaml", folder / "tollgate.log"
    file.write_text(json.dumps(settings | more))
    host.start([program, "run", "-c", str(file)], log)
    wait_for(f"the gateway, whose log is {log}", lambda: "; ready" in log.read_text())


def connect(address: str, port: int) -> socket.socket:
    connection = socket.create_connection((address, port), timeout=60)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection
