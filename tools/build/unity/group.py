#!/usr/bin/env python3
"""Groups the C sources of each folder into unity files, which include them, and prints which object holds which.

A source spends up to half of its compile time on headers that its neighbours read too. A unity file reads them once.
Sources share one only if their private names differ. A source stays alone if anything links another object in its
place: a test's twin of one of its functions, a copy that includes it, or a planted fault.
"""

import argparse
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path

# An edit compiles its whole unity file again.
LINES_MAX = 3000
FOLDERS = ["bench", "core", "fuzz", "proto", "route", "store", "tls", "tools"]
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL)
PUBLIC_FUNCTION = re.compile(r"\n(?:\[\[.*\]\] )?(?!static\b|typedef\b)[a-z_][\w *]*?\b(\w+)\([^;{]*\)\n\{")
PRIVATE_FUNCTION = re.compile(r"\n(?:__attribute__\(\(.*\)\) |\[\[.*\]\] |SIMD )?(?:static|INLINED)\b[^(=;\[{]*?\b(\w+)\((?!\*)")
PRIVATE_DATA = re.compile(r"\n(?:(?:static|typedef)\b[^(=;\[{]*?(?:\(\*(?:const )?)?|\} )\b(\w+) ?[=;\[)]")


class Source:
    def __init__(self, name: str) -> None:
        text = Path(name).read_text(encoding="utf-8")
        code = COMMENT_OR_LITERAL.sub("", text)
        self.name = name
        self.lines = text.count("\n")
        self.macros = sorted(set(re.findall(r"\n#define (\w+)", code)))
        # A header is read once, so the sources of a group must agree on the macros that they define for it.
        self.header_settings = re.findall(r"\n#define .*", code[: max(code.rfind("\n#include"), 0)])
        undefined = set(re.findall(r"\n#undef (\w+)", code))
        self.affects_others = "#pragma GCC diagnostic" in code or '.c"' in text or not undefined.issubset(self.macros)
        self.public = set(PUBLIC_FUNCTION.findall(code))
        enums = " ".join(re.findall(r"\nenum (?:\w+ )?(?:: \w+ )?(\{[^}]*)", code))
        self.data = {*PRIVATE_DATA.findall(code), *re.findall(r"[{,]\s*(\w+)", enums)}
        tags = re.findall(r"\n(?:static const |typedef )?(?:struct|union|enum) (\w+) (?:: \w+ )?\{", code)
        self.private = {*self.data, *PRIVATE_FUNCTION.findall(code), *(f"tag {tag}" for tag in tags)}
        self.words = set(re.findall(r"\w+", code))

    def may_follow(self, other: Source) -> bool:
        """Any use of the other's data's names could be a local variable, which -Wshadow refuses."""
        names_differ = self.private.isdisjoint(other.private) and self.words.isdisjoint(other.data)
        return names_differ and self.public.isdisjoint(other.public) and self.header_settings == other.header_settings


def c_files(folder: Path) -> Iterator[Path]:
    for path in folder.iterdir():
        if path.suffix == ".c":
            yield path
        elif not path.suffix and path.name not in ("node_modules", "corpus") and path.is_dir():
            yield from c_files(path)


def replaced(sources: list[Source]) -> set[str]:
    """Returns the names of the sources that some program replaces."""
    ours = {source.name for source in sources}
    others = [path for folder in FOLDERS for path in c_files(Path(folder)) if str(path) not in ours]
    text = "\n".join(path.read_text(encoding="utf-8") for path in [*others, *Path("fuzz").glob("*/plants/*.patch")])
    definitions = Counter(name for source in sources for name in source.public)
    twins = {*PUBLIC_FUNCTION.findall(text), *(name for name, count in definitions.items() if count > 1)}
    named = {*re.findall(r'\n#include "(\S+\.c)"', text), *re.findall(r"\n\+\+\+ b/(\S+)", text)}
    return named | {source.name for source in sources if not source.public.isdisjoint(twins)}


def group(sources: list[Source]) -> list[list[Source]]:
    groups: list[list[Source]] = []
    for source in sources:
        for members in groups:
            if sum(each.lines for each in members) + source.lines <= LINES_MAX and all(map(source.may_follow, members)):
                members.append(source)
                break
        else:
            groups.append([source])
    return [members for members in groups if len(members) > 1]


def write_if_changed(path: Path, text: str) -> None:
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


def unity_text(members: list[Source]) -> str:
    return "".join(f'#include "{each.name}"\n' + "".join(f"#undef {name}\n" for name in each.macros) for each in members)


def write_unity_files(build: Path, sources: list[Source]) -> dict[str, Path]:
    """Returns the unity file of each source that has got one."""
    folders = defaultdict(list)
    for source in sources:
        if not source.affects_others:
            folders[Path(source.name).parent].append(source)
    files: dict[str, Path] = {}
    for folder, candidates in folders.items():
        for number, members in enumerate(group(candidates), 1):
            unity = build / folder / f"unity-{number}.c"
            write_if_changed(unity, unity_text(members))
            files |= {each.name: unity for each in members}
    return files


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="its file unity.sources lists the sources that may be grouped")
    parser.add_argument("--for-linter", action="store_true", help="nothing is linked, so print only the files to read")
    arguments = parser.parse_args()
    build = arguments.build
    sources = [Source(name) for name in (build / "unity.sources").read_text(encoding="utf-8").split()]
    if arguments.for_linter:
        files = write_unity_files(build, sources)
        print(*dict.fromkeys(files.get(source.name, source.name) for source in sources), sep="\n")
        return
    alone = replaced(sources)
    for name, unity in write_unity_files(build, [source for source in sources if source.name not in alone]).items():
        print(f"unity.{(build / name).with_suffix('.o')} := {unity.with_suffix('.o')}")


if __name__ == "__main__":
    main()
