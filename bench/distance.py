#!/usr/bin/env python3
"""Times an agent's turns at a provider 40 ms away: directly, through nginx and through tollgate.

It prints the milliseconds to the first token as JSON, and ends with status 1 if tollgate misses a goal. All cases run
side by side. The links delay and lose packets, but have no limit of bandwidth.
It needs root, iproute2, nginx and /dev/net/tun.
"""

import argparse
import contextlib
import http.client
import json
import platform
import random
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import peers
from hosts import KEY, Host, connect, start_gateway

PROVIDERS, CLIENTS = "192.0.2", "198.51.100"
DIRECT, DIRECT_BBR, NGINX, OURS = TARGETS = "direct", "direct with BBR", "nginx", "tollgate"
PORTS = {DIRECT: 443, DIRECT_BBR: 443, NGINX: 8443, OURS: 8080}


@dataclass(frozen=True)
class Case:
    name: str
    loss: float = 0
    pause_s: float = 2
    client_ms: float = 0  # from the proxies; a direct call has no such detour
    client_has_bbr: bool = False
    refuses_bbr: bool = False
    slow_start_after_idle: bool = True


@dataclass(frozen=True)
class Turn:
    """Each has an address of the provider to itself, so that no other turn keeps its connection warm."""

    name: str
    address: str
    prompt_bytes: int
    is_new: bool = False


CASES = [
    Case("plain"),
    Case("loss", loss=0.005),
    Case("long pauses", pause_s=15),
    Case("distant client", client_ms=20),
    Case("distant client with BBR", client_ms=20, client_has_bbr=True),
    Case("BBR refused", refuses_bbr=True),
    Case("BBR refused, no slow start after idle", refuses_bbr=True, slow_start_after_idle=False),
]
TURNS = [
    Turn("120kB", f"{PROVIDERS}.11", 120_000),
    Turn("500kB", f"{PROVIDERS}.12", 500_000),
    Turn("new-120kB", f"{PROVIDERS}.13", 120_000, is_new=True),
]
# The most that tollgate's median may be of the direct one.
GOALS = {("plain", "120kB"): 0.6, ("plain", "500kB"): 0.5, ("loss", "120kB"): 1.0, ("loss", "500kB"): 1.0}

NGINX_FILE = """
user root; daemon off; worker_processes 1; pid {folder}/nginx.pid; events {{}}
http {{
    access_log off; client_max_body_size 8m; client_body_buffer_size 8m;
    client_body_temp_path {folder}/body; proxy_temp_path {folder}/proxy; fastcgi_temp_path {folder}/fastcgi;
    uwsgi_temp_path {folder}/uwsgi; scgi_temp_path {folder}/scgi;
    proxy_http_version 1.1; proxy_buffering off; proxy_ssl_protocols TLSv1.3;
    {upstreams}
    server {{
        listen 8443 ssl; ssl_protocols TLSv1.3; ssl_certificate {pem}; ssl_certificate_key {key};
        location / {{ proxy_set_header Connection $http_connection; proxy_pass https://$http_x_turn; }}
    }}
}}
"""


class Field:
    """The hosts and programs of one case."""

    def __init__(self, stack: contextlib.ExitStack, case: Case, build: Path, certificate: Path) -> None:
        self.case, self.trust = case, ssl.create_default_context(cafile=certificate)
        number = CASES.index(case)
        folder = certificate.parent / str(number)
        folder.mkdir()
        pem, key = str(certificate), str(certificate.with_suffix(".key"))
        self.proxies = self.clients = Host(stack, f"{number}-proxies")
        provider = Host(stack, f"{number}-provider")
        device = self.proxies.join(provider, PROVIDERS, 40, case.loss, folder / "link.log")
        for turn in TURNS:
            provider.run(f"ip address add {turn.address} dev lo")
        if case.client_ms:
            self.clients = Host(stack, f"{number}-clients")
            self.proxies.join(self.clients, CLIENTS, case.client_ms, case.loss, folder / "clients.log")
        if case.refuses_bbr:  # The list of allowed algorithms is the whole machine's, but a route's lock is not.
            self.proxies.run(f"ip route replace {PROVIDERS}.0/24 dev {device} congctl lock reno")
        self.proxies.run(f"sysctl net.ipv4.tcp_slow_start_after_idle={case.slow_start_after_idle:d}")

        mock = [f"{build}/mockllm", "--listen", "0.0.0.0:443", "--cert", pem, "--key", key]
        provider.serve(mock, folder / "mock.log", 443)
        upstreams = " ".join(f"upstream {turn.name} {{ server {turn.address}:443; keepalive 8; }}" for turn in TURNS)
        (folder / "nginx.conf").write_text(NGINX_FILE.format(folder=folder, upstreams=upstreams, pem=pem, key=key))
        nginx = [peers.program(NGINX, str(build)) or NGINX, "-e", "stderr", "-c", f"{folder}/nginx.conf"]
        self.proxies.serve(nginx, folder / "nginx.log", PORTS[NGINX])
        providers: list[dict[str, object]] = [
            {"name": turn.name, "base_url": f"https://{turn.address}/v1", "tls": {"ca": pem, "server_name": "localhost"}}
            | ({"idle_connection_ms": 1} if turn.is_new else {})
            for turn in TURNS
        ]
        listen = [{"address": "0.0.0.0:8080", "tls": {"cert": pem, "key": key}}]
        start_gateway(self.proxies, f"{build}/tollgate", folder, providers, listen=listen, shards=1)

    def open(self, target: str, turn: Turn) -> http.client.HTTPConnection:
        is_direct = target in (DIRECT, DIRECT_BBR)
        proxy = f"{CLIENTS}.1" if self.case.client_ms else "127.0.0.1"
        plain = connect(turn.address if is_direct else proxy, PORTS[target])
        if target == DIRECT_BBR or (self.case.client_has_bbr and not is_direct):
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"bbr")
        connection = http.client.HTTPConnection("localhost")
        connection.sock = self.trust.wrap_socket(plain, server_hostname="localhost")
        return connection

    def check_algorithm(self, turn: Turn) -> None:
        lines = self.proxies.run(f"ss -HOtinp state established dst {turn.address}").splitlines()
        ours = [line.split() for line in lines if '"tollgate"' in line]
        expected = "reno" if self.case.refuses_bbr else "bbr"
        if len(ours) != 1 or expected not in ours[0]:
            raise SystemExit(f"bench: {self.case.name}: expected one connection with {expected}, but found {ours}")

    def measure(self, target: str, turn: Turn, seconds: float) -> list[float]:
        """Returns the milliseconds of each turn but the first."""
        (self.proxies if target in (DIRECT, DIRECT_BBR) else self.clients).enter()
        messages = [{"role": "user", "content": "word " * (turn.prompt_bytes // 5)}]
        body = json.dumps({"model": turn.name if target == OURS else "mock", "stream": True, "messages": messages})
        headers = {"Authorization": f"Bearer {KEY}", "Content-Type": "application/json", "X-Turn": turn.name}
        headers["Connection"] = "close" if turn.is_new else "keep-alive"
        time.sleep(random.Random(f"{self.case.name} {target} {turn.name}").uniform(0, 2))  # Not all at once.
        times_ms: list[float] = []
        for number in range(1 + int(seconds / self.case.pause_s)):
            time.sleep(self.case.pause_s if number else 0)
            began = time.monotonic()
            if turn.is_new or not number:
                connection = self.open(target, turn)
            connection.request("POST", "/v1/chat/completions", body.encode(), headers)
            response = connection.getresponse()
            has_token = any(b'"content":"' in line and b'"content":""' not in line for line in response)
            times_ms.append(round(1000 * (time.monotonic() - began), 1))
            if response.status != 200 or not has_token or b"[DONE]" not in response.read():
                raise SystemExit(f"bench: {self.case.name}, {target}: no whole stream, status {response.status}")
        if target == OURS and not turn.is_new:
            self.check_algorithm(turn)
        connection.close()
        return times_ms[1:]


def make_certificate(folder: Path) -> Path:
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=localhost"
    files = "-addext subjectAltName=DNS:localhost -keyout tls.key -out tls.pem"
    subprocess.run([*request.split(), *files.split()], cwd=folder, check=True, capture_output=True)
    return folder / "tls.pem"


def measure_all(build: Path, seconds: float) -> dict[tuple[str, str, str], list[float]]:
    with contextlib.ExitStack() as stack:
        certificate = make_certificate(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        fields = [Field(stack, case, build, certificate) for case in CASES]
        pool = stack.enter_context(ThreadPoolExecutor(len(CASES) * len(TURNS) * len(TARGETS)))
        running = {
            (field.case.name, turn.name, target): pool.submit(field.measure, target, turn, seconds)
            for field in fields
            for turn in TURNS
            for target in TARGETS
            if not (target == DIRECT_BBR and (field.case.refuses_bbr or field.case.client_ms))
        }
        return {name: lane.result() for name, lane in running.items()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--seconds", type=float, default=90, help="the sum of each conversation's pauses")
    arguments = parser.parse_args()
    times = measure_all(arguments.build.resolve(), arguments.seconds)
    medians = {name: round(statistics.median(each), 1) for name, each in times.items()}
    about = {"kernel": platform.release().split("-")[0], "nginx": peers.described(NGINX, str(arguments.build))}
    rows = [f' "about": {json.dumps(about)}']
    for name, each in times.items():
        figures = {"median_ms": medians[name], "mean_ms": round(statistics.mean(each), 1), "turns_ms": each}
        rows.append(f' "{" | ".join(name)}": {json.dumps(figures)}')
    print("{\n" + ",\n".join(rows) + "\n}")
    missed = [name for name, most in GOALS.items() if medians[(*name, OURS)] > most * medians[(*name, DIRECT)]]
    if missed:
        print(f"bench: tollgate missed the goals of {missed}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
