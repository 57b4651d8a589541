"""Tests the manual as the packages ship it. It needs no build."""

import re
import tempfile
import unittest
from pathlib import Path

import manual


class Shipped(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.share = self.folder / "share"
        self.doc = self.share / manual.DOC
        manual.copy(self.share)

    def test_every_link_leads_to_a_file_of_the_package(self) -> None:
        self.assertEqual(manual.dead_links(self.share), [])
        # This plainer pattern finds a link that the other one passes over.
        for page in self.doc.rglob("*.md"):
            for file in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text(encoding="utf-8")):
                self.assertTrue((page.parent / file).exists(), f"{page}: {file}")

    def test_a_link_to_a_missing_file_or_out_of_the_package_is_found(self) -> None:
        (self.folder / "outside").touch()
        (self.doc / "new.md").write_text("[`a`](gone.md#part) ![b](../../../outside) [c](README.md) `[d](code)`")
        self.assertEqual([line.split()[-1] for line in manual.dead_links(self.share)], ["gone.md", "../../../outside"])

    def test_links_follow_shipped_files_and_name_the_others(self) -> None:
        page = manual.ROOT / "docs/internals/CONTRIBUTING.md"
        self.assertIn("`core/version.h`", (self.doc / page.relative_to(manual.ROOT)).read_text("utf-8"))
        self.assertIn("](../../../tollgate/monitoring/alerts.yaml)", (self.doc / "docs/monitoring.md").read_text("utf-8"))
