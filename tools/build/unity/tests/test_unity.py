"""Sources share a unity file only where that changes nothing, and a unity file that does not compile is no error by itself."""

import subprocess
import tempfile
import unittest
from pathlib import Path

import group

HERE = Path(group.__file__).resolve().parent


def function(name, body="return 0;", kind=""):
    return f"\n{kind}int {name}(void)\n{{\n\t{body}\n}}\n"


class Unity(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in [*group.FOLDERS, "build", "core/tests", "fuzz/sim/plants"]:
            (self.root / folder).mkdir(parents=True, exist_ok=True)

    def are_grouped(self, first, second):
        (self.root / "core/a.c").write_text(first)
        (self.root / "core/b.c").write_text(second)
        (self.root / "build/unity.sources").write_text("core/a.c core/b.c")
        return bool(subprocess.check_output([HERE / "group.py", "build"], cwd=self.root))

    def compile(self):
        command = [HERE / "compile", "build/core/unity-1.c", "gcc", "-I.", "-Werror"]
        return subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False)

    def test_private_names_keep_sources_apart(self):
        for text in [
            function("x", kind="static "),
            function("x", kind="__attribute__((format(printf, 1, 2))) static "),
            function("x", kind="[[nodiscard]] static "),
            function("x", kind="INLINED "),
            "\nenum x : uint8_t { A };",
            "\nstatic _Thread_local struct s *x;",
            "\nstatic const char *const x[] = {0};",
            "\nstatic void (*const x[])(void) = {0};",
            "\nstatic const struct {\n\tint n;\n} x[] = {{0}};",
            "\nenum { A = 1, x };",
            "\nstruct x {\n\tint n;\n};",
            "\ntypedef int x;",
        ]:
            other = text.replace("x", "y").replace("A", "B")
            self.assertEqual((self.are_grouped(text, text), self.are_grouped(text, other)), (False, True), text)

    def test_a_source_that_is_replaced_stays_alone(self):
        for name, text in [
            ("core/tests/twin.c", function("a")),
            ("core/tests/copy.c", '\n#include "core/a.c"'),
            ("fuzz/sim/plants/fault.patch", "\n+++ b/core/a.c"),
        ]:
            self.assertTrue(self.are_grouped(function("a"), function("b")))
            (self.root / name).write_text(text)
            self.assertFalse(self.are_grouped(function("a"), function("b")), name)
            (self.root / name).unlink()

    def test_a_macro_does_not_reach_the_next_source(self):
        self.assertFalse(self.are_grouped("\n#define INLINE_ALL\n#include <x.h>\n", function("b")))
        self.assertTrue(self.are_grouped("\n#define A 1\n", "#ifdef A\n#error\n#endif\n"))
        subprocess.run(["gcc", "-I.", "-fsyntax-only", "build/core/unity-1.c"], cwd=self.root, check=True)

    def test_a_clash_is_no_error(self):
        self.assertTrue(self.are_grouped(function("a", kind="static ") + function("c", "return a();"), function("a")))
        result = self.compile()
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        symbols = subprocess.check_output(["nm", "-gj", "build/core/unity-1.o"], cwd=self.root, text=True)
        self.assertEqual(symbols.split(), ["a", "c"])
        self.assertRegex((self.root / "build/core/unity-1.d").read_text(), r"(?s)^build/core/unity-1\.o: +core/a\.c.*core/b\.c")

    def test_an_error_is_the_sources_own(self):
        self.assertTrue(self.are_grouped(function("a", "return unknown;"), function("b")))
        result = self.compile()
        self.assertNotEqual(result.returncode, 0)
        self.assertRegex(result.stderr, r"^core/a\.c: ")
