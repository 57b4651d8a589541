"""Runs the image with runc, as an engine would, beside the provider simulator and a name server like Kubernetes'."""

import json
import os
import socket
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

Json = dict[str, Any]

HOST = "192.0.2.1"  # this network namespace, as pods see it
MOCK_PORT = 9000
DOMAIN = "cluster.local"


def without_io_uring(profile: Json) -> Json:
    """Docker 25 and containerd 2 took io_uring out of their defaults."""
    return profile | {"syscalls": [rule for rule in profile["syscalls"] if "io_uring_setup" not in rule["names"]]}


def sh(*command: Any) -> str:
    return subprocess.check_output([str(word) for word in command], text=True)


def eventually(check: Callable[[], Any], what: str) -> Any:
    deadline = time.monotonic() + 120
    while not (result := check()):
        assert time.monotonic() < deadline, f"did not happen: {what}"
        time.sleep(0.05)
    return result


def ask(
    url: str, key: str = "", body: Json | None = None, tls: ssl.SSLContext | None = None, method: str | None = None
) -> tuple[int, Any]:
    """Returns the status, which is 0 without a connection, and the JSON."""
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {key}"} if key else {})
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=30, context=tls) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)


def serve_names(server: socket.socket, names: dict[str, str]) -> None:
    while True:
        query, client = server.recvfrom(512)
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode())
            at += 1 + query[at]
        address = names.get(".".join(labels).lower())
        answers = bool(address) and query[at + 1 : at + 3] == b"\0\1"
        header = query[:2] + bytes([0x85, 0x80 if address else 0x83, 0, 1, 0, answers, 0, 0, 0, 0])
        record = bytes([0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4]) + socket.inet_aton(address) if address else b""
        server.sendto(header + query[12 : at + 5] + (record if answers else b""), client)


class World:
    def __init__(self, build: Path, archive: Path, version: str, work: Path) -> None:
        assert [name for _, name in socket.if_nameindex()] == ["lo"], "these calls must stay on this machine"
        self.work, self.names, self.container_count = work, {}, 0
        sh("mount", "-t", "tmpfs", "tmpfs", "/run")
        sh("ip", "link", "set", "lo", "up")
        sh("ip", "link", "add", "pods", "up", "type", "bridge")
        sh("ip", "address", "add", f"{HOST}/24", "dev", "pods")
        (work / "image").mkdir()
        sh("tar", "xf", archive, "-C", work / "image")
        sh("umoci", "unpack", "--image", f"{work}/image:{version}", work / "unpacked")
        (work / "resolv.conf").write_text(
            f"search test.svc.{DOMAIN} svc.{DOMAIN} {DOMAIN}\nnameserver {HOST}\noptions ndots:5\n"
        )
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind((HOST, 53))
        threading.Thread(target=serve_names, args=(server, self.names), daemon=True).start()
        self.mock = subprocess.Popen([build / "mockllm", "--listen", f"0.0.0.0:{MOCK_PORT}"], stdout=subprocess.DEVNULL)
        eventually(lambda: ask(f"http://127.0.0.1:{MOCK_PORT}/mock/stats")[0], "the simulator listens")

    def engine_volume(self, name: str) -> Path:
        """Docker gives a new volume the owner and the mode of the image's folder."""
        volume = self.work / f"volume-{name}"
        if not volume.exists():
            sh("cp", "-a", self.work / "unpacked/rootfs/data", volume)
        return volume

    def pod_volume(self, name: str, fs_group: int | None) -> Path:
        """A new disk belongs to root. Kubernetes opens it to the pod's `fsGroup`, if there is one."""
        volume = self.work / f"volume-{name}"
        volume.mkdir(0o755, exist_ok=True)
        if fs_group is not None:
            os.chown(volume, 0, fs_group)
            volume.chmod(0o2775)
        return volume

    def add_pod_network(self, name: str, number: int) -> str:
        sh("ip", "netns", "add", name)
        sh("ip", "link", "add", f"pod{number}", "up", "master", "pods", "type", "veth", "peer", "eth0", "netns", name)
        sh("ip", "-n", name, "address", "add", f"192.0.2.{number}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            sh("ip", "-n", name, "link", "set", device, "up")
        return f"192.0.2.{number}"


def bind(source: Path, destination: str, mode: str) -> Json:
    return {"type": "bind", "source": str(source), "destination": destination, "options": ["bind", mode]}


class Container:
    """It has a read-only root and no capabilities. A pod has a network of its own, and a new address at each start."""

    def __init__(
        self, world: World, name: str, seccomp: Json, env: Json, mounts: list[Json], user: Json, is_pod: bool = False
    ) -> None:
        """`user` overrides the image's uid, gid or additionalGids."""
        world.container_count += 1
        self.id = f"tollgate-test-{world.work.name}-{world.container_count}"
        self.address = world.add_pod_network(self.id, 1 + world.container_count) if is_pod else "127.0.0.1"
        self.bundle = world.work / self.id
        self.bundle.mkdir()

        spec = json.loads((world.work / "unpacked/config.json").read_text())
        spec |= {"hostname": name, "root": {"path": str(world.work / "unpacked/rootfs"), "readonly": True}}
        spec["process"] |= {"terminal": False, "capabilities": {}, "noNewPrivileges": True, "rlimits": []}
        spec["process"]["user"] |= user
        spec["process"]["env"] += [f"{variable}={value}" for variable, value in env.items()]
        spec["mounts"] = [mount for mount in spec["mounts"] if mount["destination"] != "/data"] + [
            *mounts,
            bind(world.work / "resolv.conf", "/etc/resolv.conf", "ro"),
        ]
        namespaces = [namespace for namespace in spec["linux"]["namespaces"] if namespace["type"] != "network"]
        network = [{"type": "network", "path": f"/run/netns/{self.id}"}] if is_pod else []
        spec["linux"] |= {"seccomp": seccomp, "namespaces": namespaces + network}
        (self.bundle / "config.json").write_text(json.dumps(spec))
        with (self.bundle / "log").open("w") as log:
            command = ["runc", "run", "--bundle", str(self.bundle), self.id]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log(self) -> str:
        return (self.bundle / "log").read_text()

    def uid(self) -> int:
        return Path(f"/proc/{json.loads(sh('runc', 'state', self.id))['pid']}").stat().st_uid

    def answers(self, path: str, port: int = 8080) -> bool:
        assert self.process.poll() is None, self.log()
        return ask(f"http://{self.address}:{port}{path}")[0] == 200

    def execute(self, command: list[str]) -> int:
        return subprocess.run(["runc", "exec", self.id, *command], capture_output=True, check=False).returncode

    def signal(self, name: str) -> None:
        sh("runc", "kill", self.id, name)

    def remove(self) -> None:
        if self.process.poll() is None:
            self.signal("KILL")
            self.process.wait()
