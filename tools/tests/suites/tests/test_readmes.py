"""A README's command must exist, select jobs and be quick."""

import tempfile
import unittest
from pathlib import Path

import readmes
from job import Job, Lane, Time

TESTS = [Job(name, ["true"], Lane.TIMED) for name in ("a/one", "a/two", "a new job")]
KEPT = {"a/one": Time(1, 60), "a/two": Time(1, 60)}


def command(names):
    return f"Test it with `make check NAME={names}`.\n"


def problems(text, folder="route/a"):
    with tempfile.TemporaryDirectory() as root:
        Path(root, folder).mkdir(parents=True)
        Path(root, folder, "README.md").write_text(f"# Title\n\n{text}")
        return "\n".join(readmes.problems(Path(root), TESTS, KEPT))


class Commands(unittest.TestCase):
    def test_a_quick_command_passes(self):
        for names in ["a/one", "one,a/one", "'two,a new job'"]:
            self.assertEqual(problems(command(names)), "")

    def test_a_readme_has_exactly_one(self):
        for text in ["", command("one") + command("two"), command("a new job")]:
            self.assertRegex(problems(text), "^route/a/README.md: expected one line")

    def test_each_name_selects_a_job(self):
        for names in ["gone", "one,gone"]:
            self.assertRegex(problems(command(names)), "selects no job")

    def test_the_jobs_take_less_than_two_minutes_together(self):
        for names in ["a/", "one,two"]:
            self.assertRegex(problems(command(names)), "takes 120 s")

    def test_only_our_folders_of_code_need_one(self):
        for folder in ["docs", "fuzz/corpus", "tools/tests/node_modules/a", "tools/tests/.venv/a"]:
            self.assertEqual(problems("", folder), "")
