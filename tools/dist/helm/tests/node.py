"""Stands in for the scheduler and the kubelet: it runs the admitted pods with runc, and reports on them.

It follows a pod's image, variables, volumes, user and readiness probe. It applies no resource limits, and restarts nothing.
"""

import base64
import ssl
import subprocess
import threading
import time
import traceback
import urllib.error
from pathlib import Path

from control_plane import ControlPlane
from world import DOMAIN, Container, Json, World, ask, bind

# The kubelet does not verify a pod's certificate either.
PROBE_TLS = ssl.create_default_context()
PROBE_TLS.check_hostname, PROBE_TLS.verify_mode = False, ssl.CERT_NONE


def path_of(pod: Json, kind: str, name: str) -> str:
    return f"/api/v1/namespaces/{pod['metadata']['namespace']}/{kind}/{name}"


class Node:
    def __init__(self, world: World, plane: ControlPlane, image: str, seccomp: Json) -> None:
        self.world, self.plane, self.image, self.seccomp = world, plane, image, seccomp
        self.containers: dict[str, Container] = {}  # by the pod's uid
        self.told_to_stop: set[str] = set()
        self.failure, self.stopping = "", threading.Event()
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()

    def stop(self) -> None:
        self.stopping.set()
        self.thread.join()
        for container in self.containers.values():
            container.remove()

    def serve(self) -> None:
        try:
            while not self.stopping.wait(0.5):
                for pod in self.plane.get("/api/v1/pods")["items"]:
                    self.tend(pod)
        except BaseException:
            self.failure = traceback.format_exc()
            raise

    def schedule(self, pod: Json) -> bool:
        """A pod without a node is deleted at once, so it may be gone since it was listed."""
        metadata = {name: pod["metadata"][name] for name in ("name", "uid")}
        binding = {"metadata": metadata, "target": {"name": "test"}}
        try:
            self.plane.send("POST", path_of(pod, "pods", metadata["name"]) + "/binding", binding)
        except urllib.error.HTTPError as error:
            if error.code not in (404, 409):
                raise
            return False
        return True

    def tend(self, pod: Json) -> None:
        metadata = pod["metadata"]
        uid, path = metadata["uid"], path_of(pod, "pods", metadata["name"])
        if uid not in self.containers:
            if not self.schedule(pod):
                return
            self.containers[uid] = self.start(pod)
        container = self.containers[uid]
        if "deletionTimestamp" not in metadata:
            self.report(pod, container)
        elif container.process.poll() is not None:
            self.plane.send("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
        elif uid not in self.told_to_stop:
            # This fails while runc still creates the container, and the next turn tries again.
            result = subprocess.run(["runc", "kill", container.id, "TERM"], capture_output=True, check=False)
            if result.returncode == 0:
                self.told_to_stop.add(uid)

    def start(self, pod: Json) -> Container:
        spec, context = pod["spec"], pod["spec"]["securityContext"]
        (wanted,) = spec["containers"]
        assert (wanted["image"], context["seccompProfile"]["type"]) == (self.image, "RuntimeDefault")
        user = {"additionalGids": [context["fsGroup"]] if "fsGroup" in context else []}
        if "runAsUser" in context:  # A user that the image does not know gets the group 0.
            user |= {"uid": context["runAsUser"], "gid": context.get("runAsGroup", 0)}
        folders = {volume["name"]: self.make_volume(pod, volume) for volume in spec["volumes"]}
        mounts = [
            bind(folders[m["name"]], m["mountPath"], "ro" if m.get("readOnly") else "rw")
            for m in wanted["volumeMounts"]
        ]
        return Container(self.world, spec["hostname"], self.seccomp, self.variables(pod), mounts, user, is_pod=True)

    def read_secret(self, pod: Json, name: str) -> dict[str, str]:
        data = self.plane.get(path_of(pod, "secrets", name))["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def variables(self, pod: Json) -> dict[str, str]:
        wanted, env = pod["spec"]["containers"][0], {}
        for source in wanted.get("envFrom", []):
            env |= self.read_secret(pod, source["secretRef"]["name"])
        for variable in wanted.get("env", []):
            field = variable.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath")
            env[variable["name"]] = pod["metadata"][field.removeprefix("metadata.")] if field else variable["value"]
        return env

    def make_volume(self, pod: Json, volume: Json) -> Path:
        if (
            "persistentVolumeClaim" in volume
        ):  # A claim that was deleted and made again has another uid, so it is empty.
            claim = self.plane.get(path_of(pod, "persistentvolumeclaims", volume["persistentVolumeClaim"]["claimName"]))
            return self.world.pod_volume(claim["metadata"]["uid"], pod["spec"]["securityContext"].get("fsGroup"))
        if "secret" in volume:
            files = self.read_secret(pod, volume["secret"]["secretName"])
        else:
            files = self.plane.get(path_of(pod, "configmaps", volume["configMap"]["name"]))["data"]
        folder = self.world.work / f"{pod['metadata']['uid']}-{volume['name']}"
        folder.mkdir()
        for name, text in files.items():
            (folder / name).write_text(text)
        return folder

    def report(self, pod: Json, container: Container) -> None:
        wanted = pod["spec"]["containers"][0]
        probe = wanted["readinessProbe"]["httpGet"]
        (port,) = (port["containerPort"] for port in wanted["ports"] if port["name"] == probe["port"])
        is_ready = (
            ask(f"{probe['scheme'].lower()}://{container.address}:{port}{probe['path']}", tls=PROBE_TLS)[0] == 200
        )
        self.publish(pod, container, is_ready)
        before = {condition["type"]: condition["status"] for condition in pod["status"].get("conditions", [])}
        if before.get("Ready") != str(is_ready):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
            status = {"phase": "Running", "podIP": container.address, "conditions": [ready]}
            self.plane.send("PATCH", path_of(pod, "pods", pod["metadata"]["name"]) + "/status", {"status": status})

    def publish(self, pod: Json, container: Container, is_ready: bool) -> None:
        """A pod has a name in DNS only through a headless service that selects it."""
        spec, metadata = pod["spec"], pod["metadata"]
        for service in self.plane.get(path_of(pod, "services", ""))["items"]:
            wanted = service["spec"]
            is_own = service["metadata"]["name"] == spec["subdomain"] and wanted["clusterIP"] == "None"
            is_selected = is_own and wanted["selector"].items() <= metadata["labels"].items()
            if is_selected and (is_ready or wanted.get("publishNotReadyAddresses")):
                name = f"{spec['hostname']}.{spec['subdomain']}.{metadata['namespace']}.svc.{DOMAIN}"
                self.world.names[name] = container.address
