#!/usr/bin/env python3
"""Writes a seccomp profile: Docker's default for a container without capabilities, and io_uring.

Docker's profile is from the Moby project (Copyright Docker, Inc., Apache-2.0), as Debian packages it. Its conditions are
resolved here, since containerd reads a profile in the OCI runtime's format, which has none.

usage: tools/dist/container/seccomp.py PROFILE
"""

import io
import json
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

Json = dict[str, Any]

PACKAGE = "golang-github-docker-docker-dev"
MEMBER = "./usr/share/gocode/src/github.com/docker/docker/profiles/seccomp/default.json"
ARCHITECTURES = {"amd64", "arm64"}
IO_URING = ["io_uring_enter", "io_uring_register", "io_uring_setup"]


def fetch_default() -> tuple[Json, str]:
    """Returns the profile and the package's file name. Installing the package would bring Go and many libraries."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", PACKAGE], cwd=folder, check=True)
        (deb,) = Path(folder).glob("*.deb")
        with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(["dpkg-deb", "--fsys-tarfile", deb]))) as files:
            member = files.extractfile(MEMBER)
            assert member
            return json.load(member), deb.name


def applies(rule: Json) -> bool:
    includes, excludes = rule.get("includes", {}), rule.get("excludes", {})
    architectures = ARCHITECTURES & set(includes.get("arches", ARCHITECTURES)) - set(excludes.get("arches", []))
    return bool(architectures) and not includes.get("caps")


def resolve(rule: Json) -> Json:
    """Docker allowed io_uring before version 25. The result has it in one rule of its own, whatever the version."""
    names = [name for name in rule["names"] if name not in IO_URING]
    return {"names": names} | {key: rule[key] for key in ("action", "errnoRet", "args") if rule.get(key)}


def main(path: str) -> None:
    default, source = fetch_default()
    credit = f"tollgate added this rule. The others are Moby's (Copyright Docker, Inc., Apache-2.0), from {source}."
    rules = [resolve(rule) for rule in default["syscalls"] if applies(rule)]
    rules.append({"names": IO_URING, "action": "SCMP_ACT_ALLOW", "comment": credit})
    Path(path).write_text(json.dumps({"defaultAction": default["defaultAction"], "syscalls": rules}, indent=2) + "\n")
    print(f"  WROTE   {path}")


if __name__ == "__main__":
    main(*sys.argv[1:])
