"""Each check fails on a small tree that breaks it, and passes on the nearest tree that does not."""

import subprocess
import tempfile
import unittest
from pathlib import Path

import counts
import generated
import lint
import manual
import rules
import shares
import tree


class InTree(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str) -> Path:
        file = self.root / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file


class Rules(InTree):
    def expect(self, name: str, text: str, problem: str | None) -> None:
        file = self.write(name, text)
        file.with_name("Build.mk").write_text("obj-y += a.o call.o\n")
        found = list(rules.problems(self.root))
        file.unlink()
        self.assertEqual(len(found), 1 if problem else 0, (text, found))
        if problem:
            self.assertIn(problem, found[0])

    def test_floors(self) -> None:
        self.expect("tls/a.c", '#include "core/a.h"\n#include <sys/uio.h>', None)
        self.expect("tls/a.c", '\n#include "store/a.h"', "tls/a.c:2: tls/ may not include store/")

    def test_folder_order(self) -> None:
        self.expect("route/serve/call/a.c", '#include "route/serve/request/a.h"\n#include "route/types/a.h"', None)
        self.expect("route/serve/call/tests/a.c", '#include "route/admin/api/a.h"', None)
        for header in ['"route/admin/api/a.h"', "<route/gateway/a.h>", '"../local/a.h"', '"route/serve/local/a.h"']:
            self.expect("route/serve/call/a.c", f"#include {header}", "only the folders before it")
        self.expect("proto/json/a.c", '#include "proto/llm/chat/a.h"', "only the folders before it")
        self.expect("tools/tollgate/cli/a.c", '#include "tools/tollgate/daemon/a.h"', "only the folders before it")

    def test_own_files_of_an_ordered_folder(self) -> None:
        model = "route/serve/model"
        self.expect(f"{model}/a.c", f'#include "{model}/b.h"\n#include "{model}/cache/a.h"', None)
        self.expect(f"{model}/cache/a.c", f'#include "{model}/b.h"', "only the folders before it")
        self.expect(f"{model}/attic/a.c", "", "not in ORDERS")

    def test_health_knows_no_model(self) -> None:
        self.expect("route/routing/health/a.c", '#include "core/a.h"', None)
        for header in ["route/settings/a.h", "proto/llm/chat/a.h"]:
            self.expect("route/routing/health/a.c", f'#include "{header}"', "may include only core/")

    def test_unknown_folder(self) -> None:
        for name in ["route/attic/a.c", "route/a.c", "route/serve/attic/a.c"]:
            self.expect(name, "", "not in ORDERS")

    def test_includes_of_tests(self) -> None:
        self.expect("core/tests/a.c", '#include "core/tests/a.h"', None)
        self.expect("route/serve/call/a.c", '#include "route/serve/call/tests/a.h"', "only tests may include")

    def test_struct_members(self) -> None:
        members = "int a, b; void (*f)(int, int); union { int c; int d; }; struct { int e, g; } h; /* i; */"
        members += "enum { J, K } l;" + "".join(f"bool flag{i} : 1;" for i in range(33))
        self.expect("route/serve/call/a.h", f"struct a {{ {members} }}; struct b {{ int z; }};", None)
        self.expect("route/serve/call/a.h", f"struct a {{ {members} int z; }};", "struct a has 41 members")

    def test_header_lines(self) -> None:
        self.expect("route/serve/call/a.h", "#if A\n\n/* a\n * comment */\n" * 200, None)
        self.expect("route/routing/auto/score_weights.h", "#if A\n" * 201, None)
        self.expect("route/serve/call/a.h", "#if A\n" * 201, "201 lines")

    def test_step_writers(self) -> None:
        self.expect("route/serve/call/a.c", "c->step == 1; c->step <= 1; c->steps = 1; /* c->step = 1 */", None)
        for write in ["c->step = 1;", "c->step\n= 1;", "c->step += 1;", "c->step++;", "--a->c->step;", "call.step = 1"]:
            self.expect("route/serve/call/call.c", write, None)
            self.expect("route/serve/call/a.c", write, "may assign ->step")

    def test_banned_functions(self) -> None:
        self.expect("core/a.c", 'sim_rand(s); puts("rand()"); // rand()', None)
        self.expect("core/a.c", "strcpy(a, b);", "strcpy() is banned")

    def test_file_scope_variables(self) -> None:
        self.expect("core/a.c", "static const int a = 1;\nstatic int f(void);\nstruct b;", None)
        self.expect("core/a.c", "static int a; /* why */", "at file scope")

    def test_build_lists(self) -> None:
        self.expect("core/all.c", "", "no Build.mk")


class Readmes(InTree):
    def test_first_two_levels_need_one(self) -> None:
        for name in ["route/README.md", "route/serve/call/a.c", "core/a.c", "core/ring/README.md"]:
            self.write(name, "")
        self.assertEqual(tree.folders_without_readme(self.root), ["core", "route/serve"])

    def test_large_folders_need_one(self) -> None:
        for name in ["core/README.md", "core/a/README.md", *(f"core/a/b/{number}.c" for number in range(29))]:
            self.write(name, "")
        self.assertEqual(tree.folders_without_readme(self.root), [])
        self.write("core/a/b/last.h", "")
        self.assertEqual(tree.folders_without_readme(self.root), ["core/a/b"])


class Counts(InTree):
    def setUp(self) -> None:
        super().setUp()
        self.write(counts.UNLINTED, "")
        self.assertEqual(list(counts.problems(self.root)), [])

    def expect(self, problem: str) -> None:
        (found,) = counts.problems(self.root)
        self.assertIn(problem, found)

    def test_each_thing_is_known_to_few_files(self) -> None:
        examples = ["a->request->handler", "GOSSIP_CLASS_A = 3", "a.weekly_nusd", '"cerebras"', "= token_slot_read(a)"]
        for spread, example in zip(counts.SPREADS, examples, strict=True):
            files = [self.write(f"core/{number}.c", example) for number in range(spread.files_max)]
            self.write("core/tests/a.c", example)
            self.write("core/comment.c", f"/* {example} */")
            self.assertEqual(list(counts.problems(self.root)), [])
            files.append(self.write("core/more.c", example))
            self.expect(spread.advice)
            for file in files:
                file.unlink()

    def test_a_tag_has_one_meaning(self) -> None:
        self.write("core/a.h", "struct same {\n};")
        self.write("core/sim/a.h", "struct same {\n};")
        self.write("store/a.h", "struct same;")
        self.assertEqual(list(counts.problems(self.root)), [])
        for head in ["enum same", "enum same : uint8_t"]:
            self.write("tls/a.h", head + " {\n};")
            self.expect("core/a.h and tls/a.h define the tag same")

    def test_end_to_end_tests_share_their_helpers(self) -> None:
        self.write("tools/tests/e2e/a.mjs", "const admin = () => 1;\n" * counts.HELPER_DEFINITIONS_MAX)
        self.assertEqual(list(counts.problems(self.root)), [])
        self.write("tools/tests/e2e/b.mjs", "async function until(a) {}")
        self.expect("support/admin.mjs")



class Shares(InTree):
    def expect(self, code: str, problem: str | None, row: str = "| Jobs | Half | `a/jobs` | `JOBS_MAX`, `jobs.max` |", unshared: str = "") -> None:
        self.write("tools/tests/e2e/a/jobs.test.mjs", "")
        self.write("route/jobs.c", "enum { JOBS_MAX = 1000 };")
        self.write("route/new.c", code)
        name, *values = [cell.strip() for cell in row.strip("|").split("|")]
        fields = ["tests"] if name.startswith(shares.BORDER) else ["share", "tests", "limits"]
        entry = "".join(f"  {field}: {value}\n" for field, value in zip(fields, values, strict=False))
        self.write(shares.SHARED, f"# Shared, but for `NEW_MAX`\n\n{name}\n{entry}\nBorder: last\n  tests: `a/jobs`\n")
        self.write(shares.UNSHARED, f"# Of one request\n\n{unshared}\n")
        found = list(shares.problems(self.root))
        self.assertEqual(len(found), 1 if problem else 0, (code, found))
        if problem:
            self.assertIn(problem, found[0])

    def test_a_new_limit_needs_a_row(self) -> None:
        for code in ["enum { A = 1, NEW_MAX = 64 };", "enum {\n\tNEW_SLOTS = 1 << 4,\n};", "#define NEW_SETS 256", "enum { BUCKETS = 2 * N };"]:
            self.expect(code, "route/new.c: if teams share")
        for code in ["enum { NEW_MAX = 63 };", "enum { NEW_BYTES_MAX = 4096 };", "/* NEW_MAX = 64 */", "bool a = NEW_MAX == 64;"]:
            self.expect(code, None)
        self.expect("enum { NEW_MAX = 64 };", None, row="| Jobs | Half | None | `JOBS_MAX`, `NEW_MAX` |")
        self.expect("enum { NEW_MAX = 64 };", None, unshared="route/new.c NEW_MAX")

    def test_a_name_covers_one_constant(self) -> None:
        self.expect("enum { JOBS_MAX = 64 };", "write FILE:JOBS_MAX")
        self.expect("enum { JOBS_MAX = 64 };", "route/new.c: if teams share", row="| Jobs | Half | None | `jobs.c:JOBS_MAX` |")

    def test_what_is_named_exists(self) -> None:
        self.expect("", "no source defines GONE_MAX", row="| Jobs | Half | None | `JOBS_MAX`, `GONE_MAX` |")
        self.expect("", "no source defines route/new.c:GONE_MAX", unshared="route/new.c GONE_MAX")
        self.expect("", "the test a/gone", row="| Jobs | Half | `a/jobs`, `a/gone` | `JOBS_MAX` |")
        self.expect("", "the test core/tests/a_test", row="| Jobs | Half | `core/tests/a_test` | `JOBS_MAX` |")
        self.write("core/tests/a_test.c", "")
        self.expect("", None, row="| Jobs | Half | `core/tests/a_test` | `JOBS_MAX` |")
        self.expect("", "the test a/gone", row="| Jobs | Half | `a/jobs`,\n    `a/gone` | `JOBS_MAX` |")
        self.expect("", "the test a/gone", row="| Border: keys | `a/gone` |", unshared="route/jobs.c JOBS_MAX")

    def test_an_entry_has_all_its_fields(self) -> None:
        for row in ["| Jobs | | `a/jobs` | `JOBS_MAX` |", "| Jobs | Half | | `JOBS_MAX` |", "| Jobs | Half | `a/jobs` |"]:
            self.expect("", "needs these fields: share, tests, limits", row=row, unshared="route/jobs.c JOBS_MAX")

    def test_only_the_field_of_limits_covers_one(self) -> None:
        self.expect("enum { NEW_MAX = 64 };", "route/new.c: if teams share", row="| Jobs | `NEW_MAX` | None | `JOBS_MAX` |")


class Manual(InTree):
    def test_only_what_a_user_reads_counts(self) -> None:
        self.write("docs/a.md", "One two.\n<!-- generated: table -->\n| not | counted |\n<!-- end generated -->\nThree.")
        self.write("docs/reference/b.md", "Four five.")
        self.write("docs/reference/c.md", "# Settings\n\n<!-- `make docs` writes this page -->\nNot counted.")
        self.write("docs/internals/d.md", "Not counted.")
        self.assertEqual(manual.problems(self.root, 5), [])
        self.assertIn("the manual has 5 words, and at most 4", manual.problems(self.root, 4)[0])


class Generated(InTree):
    def problems(self, rewrite: bool = False) -> list[str]:
        return list(generated.problems(self.root, Path("/bin/echo"), rewrite))

    def test_stale_pages_fail_until_rewritten(self) -> None:
        frame = "before\n<!-- generated: {} -->\n{}\n<!-- end generated -->\nafter\n"
        pages = [
            self.write("docs/reference/configuration.md", "old\n"),
            self.write("docs/reference/api.md", frame.format("errors", "old")),
            self.write("docs/reference/receipts.md", frame.format("receipt", "old")),
            self.write("docs/reference/routes.md", frame.format("routes", "old")),
        ]
        self.assertEqual(len(self.problems()), 4)
        self.assertEqual(self.problems(rewrite=True), [])
        fresh = ["configuration\n", *(frame.format(topic, topic) for topic in ["errors", "receipt", "routes"])]
        self.assertEqual([page.read_text() for page in pages], fresh)
        self.assertEqual(self.problems(), [])

    def test_missing_markers_fail(self) -> None:
        self.write("docs/reference/configuration.md", "old\n")
        self.write("docs/reference/receipts.md", "receipt\n")
        self.assertIn("expected the lines", self.problems(rewrite=True)[0])


class Lint(InTree):
    def test_new_files_are_linted_and_new_source_is_type_checked(self) -> None:
        for name in ["bench/old", "bench/new", "bench/tests/new"]:
            self.write(name, "#!/usr/bin/env python3\n")
        self.write("bench/script", "#!/bin/sh\n")
        commands = lint.commands(self.root, ["bench/old"])
        self.assertEqual(
            {command[0]: [word for word in command if word.startswith("bench/")] for command in commands},
            {"shellcheck": ["bench/script"], "ruff": ["bench/new", "bench/tests/new"], "mypy": ["bench/new"]},
        )

    def test_cppcheck_gets_each_source_once(self) -> None:
        for name, private in [("a.c", "x"), ("b.c", "y"), ("c.c", "x"), ("d.cc", "z")]:
            self.write(f"core/{name}", f"\nstatic int {private}(void);\n")
        for command in lint.cppcheck(self.root, ["core/a.c", "core/b.c", "core/c.c", "core/d.cc"], []):
            unity, *others = command[len(lint.CPPCHECK.split()) :]
            self.assertEqual(Path(unity).read_text(), '#include "core/a.c"\n#include "core/b.c"\n')
        self.assertEqual(others, ["core/c.c", "core/d.cc"])

    def test_list_follows_moves(self) -> None:
        for name in ["moved", "same", "deleted", "new"]:
            self.write(name, name)
        git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        for step in ["init", "add .", "commit -m a", "mv moved once", "commit -m b", "mv once twice", "rm deleted"]:
            subprocess.run(git + step.split(), cwd=self.root, check=True, capture_output=True)
        self.assertEqual(lint.follow_moves(self.root, ["moved", "same", "deleted"]), ["same", "twice"])
