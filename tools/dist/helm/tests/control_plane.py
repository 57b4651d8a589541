"""Kubernetes' own etcd, API server and controllers on loopback, and Helm and kubectl pointed at them."""

import json
import secrets
import ssl
import subprocess
import urllib.request
from pathlib import Path
from typing import Any

from world import HOST, Json, eventually

SERVER = "https://127.0.0.1:6443"
ETCD = "http://127.0.0.1:2379"
# Those that act on the chart's objects. The others would miss nodes and a cloud.
CONTROLLERS = "statefulset,serviceaccount,garbagecollector,disruption,pvc-protection"


def make_certificate(folder: Path, name: str, subject: str) -> tuple[Path, Path]:
    """Returns a self-signed certificate and its key. `subject` is like DNS:NAME or IP:ADDRESS."""
    cert, key = folder / f"{name}.crt", folder / f"{name}.key"
    command = [
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-days",
        "90",
    ]
    command += ["-subj", f"/CN={name}", "-addext", f"subjectAltName={subject}", "-out", cert, "-keyout", key]
    subprocess.run(command, capture_output=True, check=True)
    return cert, key


class ControlPlane:
    def __init__(self, programs: Path, work: Path) -> None:
        self.programs, self.work, self.processes = programs, work, []
        self.token, self.kubeconfig = secrets.token_hex(16), work / "kubeconfig"
        cert, key = make_certificate(work, "api", "IP:127.0.0.1")
        self.tls = ssl.create_default_context(cafile=cert)
        (work / "tokens").write_text(f"{self.token},tester,1,system:masters\n")
        self.write_kubeconfig(cert)
        self.start(
            "etcd/bin/etcd",
            {
                "data-dir": work / "etcd",
                "listen-client-urls": ETCD,
                "advertise-client-urls": ETCD,
                "listen-peer-urls": "http://127.0.0.1:2380",
                "unsafe-no-fsync": "true",
            },
        )
        self.start(
            "server/bin/kube-apiserver",
            {
                "etcd-servers": ETCD,
                "bind-address": "127.0.0.1",
                "advertise-address": HOST,
                "endpoint-reconciler-type": "none",
                "tls-cert-file": cert,
                "tls-private-key-file": key,
                "token-auth-file": work / "tokens",
                "authorization-mode": "RBAC",
                "service-account-issuer": SERVER,
                "service-account-key-file": cert,
                "service-account-signing-key-file": key,
                "service-cluster-ip-range": "198.51.100.0/24",
            },
        )
        eventually(self.is_ready, "the API server is ready")
        self.start(
            "server/bin/kube-controller-manager",
            {
                "kubeconfig": self.kubeconfig,
                "controllers": CONTROLLERS,
                "leader-elect": "false",
                "secure-port": 0,
            },
        )

    def write_kubeconfig(self, cert: Path) -> None:
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(
            json.dumps(
                {
                    "apiVersion": "v1",
                    "kind": "Config",
                    "current-context": "test",
                    "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": str(cert)}}],
                    "users": [{"name": "test", "user": {"token": self.token}}],
                    "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
                }
            )
        )

    def start(self, program: str, flags: Json) -> None:
        command = [self.programs / program, *(f"--{name}={value}" for name, value in flags.items())]
        path = self.work / f"{Path(program).name}.log"
        with path.open("w") as log:
            self.processes.append((subprocess.Popen(command, stdout=log, stderr=log), path))

    def stop(self) -> None:
        for process, _ in self.processes:
            process.kill()
            process.wait()

    def is_ready(self) -> bool:
        for process, log in self.processes:
            assert process.poll() is None, log.read_text()[-3000:]
        try:
            return bool(self.send("GET", "/readyz"))
        except OSError:
            return False

    def send(self, method: str, path: str, body: Json | None = None) -> bytes:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        request = urllib.request.Request(SERVER + path, body and json.dumps(body).encode(), headers, method=method)
        with urllib.request.urlopen(request, timeout=60, context=self.tls) as response:
            return response.read()

    def get(self, path: str) -> Json:
        return json.loads(self.send("GET", path))

    def run(self, tool: str, *words: Any, text: str = "") -> subprocess.CompletedProcess[str]:
        """`tool` is helm, helm3 or kubectl, and `text` its standard input."""
        command = [self.programs / tool / "bin" / tool.removesuffix("3"), *map(str, words)]
        env = {"HOME": str(self.work), "KUBECONFIG": str(self.kubeconfig)}
        return subprocess.run(command, input=text, env=env, capture_output=True, text=True, check=False)
