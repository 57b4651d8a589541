#!/usr/bin/env python3
"""Knows what the program consists of. Prints its SBOM as a C source (sbom.h), or collects the licence texts."""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[3]

# Each row has the name, the SPDX expression and the Debian package, whose copyright file the expression follows.
LINKED = {
    "-lrocksdb": ("rocksdb", "(Apache-2.0 OR GPL-2.0-only) AND BSD-3-Clause", "librocksdb-dev"),
    "-lsimdjson": ("simdjson", "Apache-2.0 AND BSD-3-Clause AND MIT", "libsimdjson-dev"),
    "-lre2": ("re2", "BSD-3-Clause", "libre2-dev"),
    "-labsl": ("abseil", "Apache-2.0", "libabsl-dev"),
    "-lyaml": ("libyaml", "MIT", "libyaml-dev"),
    "-lcsv": ("libcsv", "LGPL-2.1-or-later", "libcsv-dev"),
    "-lcares": ("c-ares", "MIT AND ISC", "libc-ares-dev"),
    "-lz": ("zlib", "Zlib", "zlib1g-dev"),
    "-lseccomp": ("libseccomp", "LGPL-2.1-only", "libseccomp-dev"),
    "-lcld2": ("cld2", "Apache-2.0", "libcld2-dev"),
    "-lhs": ("hyperscan", "BSD-3-Clause AND BSD-2-Clause AND BSL-1.0", "libhyperscan-dev"),
    "-lrdkafka": ("librdkafka", "BSD-2-Clause", "librdkafka-dev"),
    "-lstdc++": ("gcc-runtime", "GPL-3.0-or-later WITH GCC-exception-3.1", "libstdc++6"),
    "-lm": ("glibc", "LGPL-2.1-or-later", "libc6-dev"),
    "-lsnappy": ("snappy", "BSD-3-Clause", "libsnappy-dev"),
    "-llz4": ("lz4", "BSD-2-Clause", "liblz4-dev"),
    "-lzstd": ("zstd", "(BSD-3-Clause OR GPL-2.0-only) AND MIT", "libzstd-dev"),
    "-lbz2": ("bzip2", "bzip2-1.0.6", "libbz2-dev"),
    "-lllhttp": ("llhttp", "MIT", "libllhttp-dev"),
}
# A cross-build for arm64 has this in its place.
LINKED_ON_ARM64 = LINKED | {
    "-lhs": ("vectorscan", LINKED["-lhs"][1], "libvectorscan-dev"),
}
XXHASH = ("xxhash", "BSD-2-Clause", "libxxhash-dev")
LLHTTP_SOURCES = ("llhttp", "MIT", "node-llhttp")  # compiled in, unless its library is linked
# wolfSSL's licence is that of 5.7.2. Read its LICENSING again for a new version.
FROM_SOURCE = [("liburing", "MIT"), ("wolfssl", "GPL-2.0-or-later")]


class Component(NamedTuple):
    name: str
    version: str
    licence: str
    linkage: str  # static: inside the program; shared: the system's, in the version built against; file: beside it
    text: Path | None
    purl: str | None
    kind: str = "library"


def find(pattern: str, file: str) -> str:
    match = re.search(pattern, (ROOT / file).read_text(encoding="utf-8"), re.MULTILINE)
    return match[1] if match else sys.exit(f"components: {file} has no line like {pattern}")


def debian_purl(source: str, version: str) -> str:
    return f"pkg:deb/debian/{source}@{quote(version, safe=':')}?arch=source"


def locate(package: str, sysroot: Path | None) -> tuple[Path, list[str]]:
    """Returns the root that has the package, and its version, its source package and the source's version."""
    if sysroot:
        for name, *versions in map(str.split, (sysroot / "versions").read_text().splitlines()):
            if name == package:
                return sysroot, versions
    query = ["dpkg-query", "-W", "-f", "${Version} ${source:Package} ${source:Version} ", package]
    return Path("/"), subprocess.check_output(query, text=True).split()[:3]


def from_package(name: str, licence: str, package: str, linkage: str, sysroot: Path | None) -> Component:
    root, (version, source, source_version) = locate(package, sysroot)
    text = root / "usr/share/doc" / package / "copyright"
    return Component(name, version, licence, linkage, text, debian_purl(source, source_version))


def from_link(flag: str, linkage: str, deps: Path, sysroot: Path | None) -> Component:
    name, licence, package = (LINKED_ON_ARM64 if sysroot else LINKED)[flag]
    if linkage == "static" and name == "c-ares":  # built from a newer source package than the installed one
        version = (deps / name / "revision").read_text().strip()
        return Component(name, version, licence, linkage, deps / name / "copyright", debian_purl(name, version))
    return from_package(name, licence, package, linkage, sysroot)


def from_source(name: str, licence: str, deps: Path) -> Component:
    pinned = find(rf"^{name.upper().replace('-', '_')}_VERSION := (.*)", "tools/build/setup/versions.mk")
    folder = deps / f"{name}-{pinned}"
    version = (folder / "revision").read_text().strip()
    return Component(name, version, licence, "static", folder / "copyright", debian_purl(name, version))


def data() -> Iterator[Component]:
    text = ROOT / "route/providers/catalog/data/LICENSES"
    version = find(r'^source: "genai-prices ([^,]+)', "route/providers/catalog/data/prices.yaml")
    yield Component("genai-prices", version, "MIT", "static", text, f"pkg:pypi/genai-prices@{version}", "data")
    version = find(r'^source: "models.dev, ([^"]+)', "route/providers/catalog/data/facts.yaml")
    yield Component("models.dev", version, "MIT", "static", text, None, "data")


def embedder() -> Iterator[Component]:
    version = find(r'^VERSION = "(.+)"', "tools/build/embedder/fetch")
    yield Component(
        "wordllama", version, "MIT", "file", None, f"pkg:pypi/wordllama@{version}", "machine-learning-model"
    )


def encoder(deps: Path) -> Iterator[Component]:
    yield from_source("ggml", "MIT", deps)
    model = find(r'^MODEL = "(.+)"', "tools/build/embedder/fetch_encoder")
    version = "sha256:" + find(r'"model.safetensors": "(.+)"', "tools/build/embedder/fetch_encoder")
    purl = f"pkg:huggingface/{model}"
    yield Component(model.partition("/")[2], version, "Apache-2.0", "file", None, purl, "machine-learning-model")


def dashboard() -> Iterator[Component]:
    """The packages that are bundled. Those that only build it are marked `dev`."""
    folder = ROOT / "tools/dashboard"
    for path, package in json.loads((folder / "package-lock.json").read_text())["packages"].items():
        if path and not package.get("dev"):
            name, version = path.rpartition("node_modules/")[2], package["version"]
            purl = f"pkg:npm/{quote(name)}@{version}"
            file_name = name.lstrip("@").replace("/", "-")
            yield Component(file_name, version, package["license"], "static", folder / path / "LICENSE", purl)


def components(deps: Path, linkage: str, libraries: list[str], sysroot: Path | None) -> list[Component]:
    libraries = [re.sub(r"absl_\w+", "absl", flag) for flag in libraries]  # one library in several files
    # -l:libNAME.a puts a library into a program that shares the others.
    linked = {re.sub(r"-l:lib(.*)\.a", r"-l\1", flag): "static" if ":" in flag else linkage for flag in libraries}
    compiled_in = [XXHASH] if "-lllhttp" in linked else [LLHTTP_SOURCES, XXHASH]
    if unknown := [flag for flag in linked if flag not in LINKED]:
        sys.exit(f"components: {' '.join(unknown)} is linked, but has no row in LINKED of {__file__}")
    return [
        *(from_source(*row, deps) for row in FROM_SOURCE),
        *(from_package(*row, "static", sysroot) for row in compiled_in),
        *(from_link(flag, how, deps, sysroot) for flag, how in linked.items()),
        *data(),
    ]


def describe(part: Component) -> dict[str, object]:
    return {
        "type": part.kind,
        "bom-ref": part.name,
        "name": part.name,
        "version": part.version,
        "licenses": [{"expression": part.licence}],
        **({"purl": part.purl} if part.purl else {}),
        "properties": [{"name": "tollgate:linkage", "value": part.linkage}],
    }


def print_sbom(parts: list[Component], linkage: str) -> None:
    """The document has no time and no serial number, so that a build can be repeated."""
    program = Component("tollgate", "@VERSION@", "GPL-3.0-or-later", linkage, None, None, "application")
    sbom = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": describe(program)},
        "components": [describe(part) for part in parts],
        "dependencies": [{"ref": program.name, "dependsOn": [part.name for part in parts]}],
    }
    literal = json.dumps(json.dumps(sbom, indent=2)).replace(program.version, '" TOLLGATE_VERSION "')
    print(f'#include "core/version.h"\n#include "tools/tollgate/commands/sbom.h"\nconst char sbom_json[] = {literal};')


def collect_licences(parts: list[Component], linkage: str, folder: Path) -> None:
    os.umask(0o022)
    folder.mkdir(parents=True, exist_ok=True)
    for part in parts:
        if part.text and part.linkage == "static":
            shutil.copyfile(part.text, folder / f"{part.name}.txt")
    # Debian's copyright files only point to these, and the static program leaves Debian.
    if linkage == "static":
        shutil.copytree("/usr/share/common-licenses", folder / "common-licenses", dirs_exist_ok=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--deps", type=Path, required=True, help="the folder of tools/build/setup/dependencies")
    parser.add_argument("--linkage", choices=["shared", "static"], required=True)
    parser.add_argument("--libraries", required=True, help="the -l flags of the link")
    parser.add_argument("--licenses", type=Path, metavar="FOLDER", help="collect the texts there instead")
    parser.add_argument("--sysroot", type=Path, help="the libraries of a cross-build for arm64")
    parser.add_argument("--dashboard", action="store_true", help="the program contains the dashboard")
    parser.add_argument("--embedder", action="store_true", help="the program has the semantic cache")
    parser.add_argument("--encoder", action="store_true", help="the program has the sentence encoder")
    parser.add_argument("--ipsec-mb", action="store_true", help="the program has the AES-GCM of intel-ipsec-mb")
    arguments = parser.parse_args()
    try:
        parts = components(arguments.deps, arguments.linkage, arguments.libraries.split(), arguments.sysroot)
        if arguments.ipsec_mb:
            parts.append(from_source("intel-ipsec-mb", "BSD-3-Clause", arguments.deps))
        if arguments.embedder:
            parts += embedder()
        if arguments.encoder:
            parts += encoder(arguments.deps)
        if arguments.dashboard:
            parts += dashboard()
        if arguments.licenses:
            collect_licences(parts, arguments.linkage, arguments.licenses)
        else:
            print_sbom(parts, arguments.linkage)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"components: {error}")


if __name__ == "__main__":
    main()
