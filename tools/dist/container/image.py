#!/usr/bin/env python3
"""Packs ROOT, as its Dockerfile says, into an OCI archive. Equal files and SOURCE_DATE_EPOCH give equal bytes.

usage: tools/dist/container/image.py ROOT VERSION ARCHIVE
"""

import gzip
import hashlib
import io
import json
import os
import stat
import sys
import tarfile
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]

MEDIA = "application/vnd.oci.image."
ARCHITECTURES = {62: "amd64", 183: "arm64"}  # by an ELF header's e_machine
HEALTH_TIMES = {"--interval": "Interval", "--timeout": "Timeout", "--start-period": "StartPeriod"}
EPOCH_S = int(os.environ["SOURCE_DATE_EPOCH"])


def read_health_check(text: str) -> Json:
    options, command = text.split("CMD ", 1)
    times = (option.split("=") for option in options.split())
    return {"Test": ["CMD", *json.loads(command)]} | {
        HEALTH_TIMES[name]: int(value.removesuffix("s")) * 10**9 for name, value in times
    }


SETTINGS: dict[str, tuple[str, Any]] = {
    "ENV": ("Env", str.split),
    "USER": ("User", str),
    "WORKDIR": ("WorkingDir", str),
    "VOLUME": ("Volumes", lambda path: {path: {}}),
    "EXPOSE": ("ExposedPorts", lambda port: {f"{port}/tcp": {}}),
    "HEALTHCHECK": ("Healthcheck", read_health_check),
    "ENTRYPOINT": ("Entrypoint", json.loads),
    "CMD": ("Cmd", json.loads),
}


def copy(layer: tarfile.TarFile, root: Path, instruction: str) -> None:
    *options, source, target = instruction.split()
    uid, gid = map(int, (options[0].removeprefix("--chown=") if options else "0:0").split(":"))

    def normalize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = uid, gid, "", "", EPOCH_S
        if not entry.mode & stat.S_ISVTX:  # The umask decided the other modes.
            entry.mode = 0o755 if entry.mode & 0o100 else 0o644
        return entry

    if target == "/":
        for path in sorted((root / source).iterdir()):
            layer.add(path, path.name, filter=normalize)
    else:
        layer.add(root / source, target.lstrip("/"), filter=normalize)  # in the order of the names


def follow_dockerfile(root: Path) -> tuple[bytes, Json]:
    """Returns the layer and the settings. It knows only the forms that our own Dockerfile uses."""
    memory, settings = io.BytesIO(), {}
    with tarfile.open(fileobj=memory, mode="w") as layer:
        for line in (root / "Dockerfile").read_text().splitlines():
            word, _, rest = line.partition(" ")
            if word == "COPY":
                copy(layer, root, rest)
            elif word in SETTINGS:
                name, read = SETTINGS[word]
                settings[name] = read(rest)
            elif word not in ("", "#") and line != "FROM scratch":
                sys.exit(f"image: the Dockerfile's line is not supported: {line}")
    return memory.getvalue(), settings


def digest(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


def encode(document: Any) -> bytes:
    return json.dumps(document, sort_keys=True).encode()


def path_of(blob: Json) -> str:
    return f"blobs/{blob['digest'].replace(':', '/')}"


def make_files(root: Path, version: str) -> dict[str, bytes]:
    files: dict[str, bytes] = {}

    def add_blob(kind: str, data: bytes) -> Json:
        blob = {"mediaType": MEDIA + kind, "digest": digest(data), "size": len(data)}
        files[path_of(blob)] = data
        return blob

    tar, settings = follow_dockerfile(root)
    machine = int.from_bytes((root / "usr/bin/tollgate").read_bytes()[18:20], "little")
    platform = {"os": "linux", "architecture": ARCHITECTURES[machine]}
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH_S))
    labels = {"org.opencontainers.image.title": "tollgate", "org.opencontainers.image.version": version}
    image = platform | {
        "created": created,
        "config": settings | {"Labels": labels},
        "rootfs": {"type": "layers", "diff_ids": [digest(tar)]},
        "history": [{"created": created, "created_by": "make image"}],
    }
    layer = add_blob("layer.v1.tar+gzip", gzip.compress(tar, 6, mtime=0))
    config = add_blob("config.v1+json", encode(image))
    manifest = {"schemaVersion": 2, "mediaType": MEDIA + "manifest.v1+json", "config": config, "layers": [layer]}
    # With the host "localhost" in its name, no engine looks for the image in a public registry.
    name = f"localhost/tollgate:{version}"
    names = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": version}
    entry = add_blob("manifest.v1+json", encode(manifest)) | {"platform": platform, "annotations": names}
    return files | {
        "oci-layout": encode({"imageLayoutVersion": "1.0.0"}),
        "index.json": encode({"schemaVersion": 2, "mediaType": MEDIA + "index.v1+json", "manifests": [entry]}),
        # Docker's classic image store reads this in place of the index.
        "manifest.json": encode([{"Config": path_of(config), "RepoTags": [name], "Layers": [path_of(layer)]}]),
    }


def main(root: str, version: str, path: str) -> None:
    files = make_files(Path(root), version)
    with tarfile.open(path, "w") as archive:
        for name in sorted(["blobs", "blobs/sha256", *files]):
            entry = tarfile.TarInfo(name)
            entry.mtime, entry.size = EPOCH_S, len(files.get(name, b""))
            if name not in files:
                entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            archive.addfile(entry, io.BytesIO(files.get(name, b"")))
    print(f"  PACKED  {path}")


if __name__ == "__main__":
    main(*sys.argv[1:])
