#!/usr/bin/env python3
"""Renders the plain Kubernetes manifests from the chart, or checks without Helm that they are current.

usage: tools/dist/helm/manifests.py write HELM
       tools/dist/helm/manifests.py check
"""

import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path

CHART = Path(__file__).parent / "tollgate"
FOLDER = Path(__file__).parent.parent / "container/kubernetes"

COMMON = "generateKeys=false,existingSecrets={tollgate}"
# A StatefulSet's policy cannot change, and single.yaml has had this one since release 0.2.0.
SINGLE = "podManagementPolicy=OrderedReady"
CLUSTER = "cluster.enabled=true"
VALUES = {
    "single.yaml": SINGLE,
    "cluster.yaml": CLUSTER,
    "openshift/single.yaml": f"{SINGLE},fsGroup=none",
    "openshift/cluster.yaml": f"{CLUSTER},fsGroup=none",
}

HEADER = """\
# `make manifests` writes this file from the Helm chart. See docs/containers.md.
# {volume}
# Set `image` to your registry's copy, and create the secret first:
#
#   kubectl create secret generic tollgate --from-literal=OPENAI_API_KEY=... \\
#     --from-literal=TOLLGATE_MASTER_KEY=$(openssl rand -hex 32) \\
#     --from-literal=TOLLGATE_APP_KEY=$(openssl rand -hex 32) \\
#     --from-literal=TOLLGATE_METRICS_TOKEN=$(openssl rand -hex 32) \\
#     --from-literal=TOLLGATE_RING_KEY=$(openssl rand -base64 32) \\
#     --from-literal=TOLLGATE_KEK=$(openssl rand -hex 32)
"""
WITHOUT_GROUP = "It names no user or group, as OpenShift wants. Where new volumes belong to root, apply ../{}."
WITH_GROUP = "It gives the volume to the group 65534, which OpenShift refuses. There, apply openshift/{}."


def render(helm: str, name: str) -> str:
    command = [helm, "template", "tollgate", str(CHART), "--set", f"{COMMON},{VALUES[name]}"]
    # Without a home, Helm would take a build's `.config` in the current folder for its own.
    environment = {"KUBECONFIG": os.devnull, "HOME": "/nonexistent"}
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if result.returncode:
        sys.exit(result.stderr)
    volume = (WITHOUT_GROUP if "fsGroup=none" in VALUES[name] else WITH_GROUP).format(Path(name).name)
    return HEADER.format(volume=volume) + re.sub(r"(?m)^(# Source: .*)?\n", "", result.stdout)


def seal(text: str) -> str:
    """Returns the last line of a manifest, which changes with its text and with all that it was made from."""
    templates = [path for path in sorted(CHART.glob("templates/*")) if path.suffix in (".yaml", ".tpl")]
    sources = [Path(__file__), CHART / "Chart.yaml", CHART / "values.yaml", *templates]
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in sources) + text.encode())
    return f"# Checksum of the chart and this file: {digest.hexdigest()[:16]}\n"


def is_current(name: str) -> bool:
    *lines, last = (FOLDER / name).read_text().splitlines(keepends=True)
    return last == seal("".join(lines))


def main() -> None:
    match sys.argv[1:]:
        case ["write", helm]:
            for name in VALUES:
                text = render(helm, name)
                (FOLDER / name).write_text(text + seal(text))
        case ["check"]:
            if stale := [name for name in VALUES if not is_current(name)]:
                sys.exit(
                    f"manifests: {', '.join(stale)} must follow the chart. Edit only the chart, and run: make manifests"
                )
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
