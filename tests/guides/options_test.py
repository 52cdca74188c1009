"""Compares docs/reference/options.md with the headers."""

import pathlib
import re
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "docs/tools"))
import options  # noqa: E402
import public  # noqa: E402
import reference  # noqa: E402


class Cells(unittest.TestCase):
    def test_defaults(self):
        for initializer, type_name, shown in (
                ("= std::chrono::milliseconds(50)", "Duration", "50 ms"),
                ("= std::size_t{16} << 20", "std::size_t", "16 MiB"),
                ("= std::size_t{1} << 28U", "std::size_t", "256 MiB"),
                ("= 2 * kLimit", "std::size_t", "`2 * kLimit`"),
                ("{}", "Duration", "0"),
                ("", "std::string", "empty"),
                ("{}", "Timing", "`{}`"),
                ("= true", "bool", "`true`")):
            self.assertEqual(options.default(initializer, type_name), shown)

    def test_comments_stay_text(self):
        self.assertEqual(options.cell("Task<T>,\n`a<b> | c` (docs/operate/timeouts.md)."),
                         r"Task\<T>, `a<b> \| c` ([operate/timeouts](../operate/timeouts.md)).")


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with tempfile.TemporaryDirectory() as folder:
            reference.build(pathlib.Path(folder))
            cls.tables = options.tables(pathlib.Path(folder, "xml"))

    def test_is_current(self):
        page = reference.OPTIONS_PAGE
        self.assertEqual(page.read_text("utf-8").split("\n"),
                         reference.updated(page, self.tables).split("\n"),
                         f"\n{page.name} is stale. Run: {reference.UPDATE}")

    def test_has_type_default_and_comment(self):
        self.assertRegex(self.tables, r"\n\| `pre_vote` \| `bool` \| `true` \| \w")
        self.assertRegex(self.tables, r"\n\| `heartbeat` \| `Duration` \| \d+ ms \|")

    def test_lists_fields_for_tests_apart(self):
        usual, apart = self.tables.split("## Fields for tests")
        self.assertNotIn("\n| `newest_release` |", usual)
        self.assertIn("::newest_release`]", apart)
        self.assertIn("\n| `keep_release` |", usual)

    def test_has_each_options_struct_that_a_public_header_names(self):
        for header in set(public.headers()) - set(public.FROM_SUBFOLDERS):
            code = re.sub(r"//.*", "", (ROOT / header).read_text("utf-8"))
            for name in set(re.findall(r"\b(?:\w*Options|\w+Limits)\b", code)):
                with self.subTest(f"{name} in {header}"):
                    self.assertTrue(re.search(rf"^### (\w+::)*{name}$", self.tables, re.M),
                                    "has no table: see docs/tools/public.py")


if __name__ == "__main__":
    unittest.main()
