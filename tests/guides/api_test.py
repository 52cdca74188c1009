"""Tests the API reference: the filter for our comments, and what docs/build makes with Doxygen."""

import html
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "docs/tools"))
import header_filter  # noqa: E402
import public  # noqa: E402
import reference  # noqa: E402

HEADER = r"""// A thing. It has an example:
//
//   Thing<int> thing(/*size=*/1);  // a <b> & @c
//   if (thing.open()) {
//     std::cout << "50%\n";
//   }
#pragma once

namespace coracle {

class Forward;

namespace thing_detail {
struct InDetail {};
}  // namespace thing_detail

// Text: Task<T>, <b>, @name, #tag, 50%, \n, a & b, "quoted", --flag, ::name, `$1::int`, /* a */.
// - the first item, which
//   continues
// - the second item
class Thing final : private detail::Base {
  int private_by_default;

 public:
  enum class Kind {
    plain,    // behind an enumerator, on
              // two lines
    unusual,
  };

  // Reads, e.g. a line. Then rests.
  //   Returns    the bytes, which are
  //              continued.
  //   Throws     Error.
  //   Canceled   loses nothing.
  //   Borrows, Requires   as `open()`.
  [[nodiscard]] Task<int> read(int /*unused*/) {
    // inside a body
    return parse("// in a string }");
  }
  Task<int> read(long more);
  void read_again();

  // Returns    whether it is open.
  bool open() const;  // NOLINT(some-check)

  // Returns nothing, as a sentence says.
  void close();

  int size = 1;  // behind a field
  int marked_behind = 0;  // internal: for tests

  // Mechanism: for the loop.
  void marked();
  void follows_marked();

  // ---- Public section ----
  // About the section.

  void in_public_section();

  // ---- For back ends ----
  // Has a comment of its own.
  void in_marked_section();

 protected:
  void is_protected();

 private:
  // A private comment.
  void is_private();
};

// What read() returns.
class ReadOperation final : public Leaf {};

}  // namespace coracle
"""
# The main page links to these.
NAMESPACES = "".join(f"namespace coracle::{name} {{\nvoid f();\n}}\n"
                     for name in ("net", "net::sim", "raft", "raft::sim", "sim"))


def as_text(markup):
    text = html.unescape(re.sub(r"<[^>]*>", "", markup)).replace("\u200d", "")
    return " ".join(text.split())


def member(page, name):
    """Returns the HTML that documents the first member of that name."""
    return next(part for part in page.split('<h2 class="memtitle">')[1:]
                if re.match(rf"\W*{name}\b", as_text(part)))


def sections(markup):
    return [(as_text(title), as_text(text))
            for title, text in re.findall(r"<dt>(.*?)</dt><dd>(.*?)</dd>", markup, re.S)]


class Filter(unittest.TestCase):
    """Needs no Doxygen."""

    filtered = header_filter.translate("runtime/thing.h", HEADER)

    def test_leaves_out_what_is_not_public(self):
        for word in ("Forward", "InDetail", "Base", "private", "protected", "marked", "NOLINT",
                     "ReadOperation", "inside a body", "of its own"):
            with self.subTest(word):
                self.assertIn(word, HEADER)
                self.assertNotIn(word, self.filtered)

    def test_keeps_what_is_public(self):
        for code in ("Task<int> read(int unused) {", 'parse("// in a string }");', "unusual,",
                     "void in_public_section();"):
            self.assertIn(code, self.filtered)

    def test_the_first_sentence_is_the_summary(self):
        self.assertIn("\\brief Reads, e.g. a line.\n", self.filtered)
        self.assertIn("\\brief Returns whether it is open.\n", self.filtered)

    def test_a_subfolder_shows_only_the_listed_declarations(self):
        text = "namespace coracle {\nclass Tally {};\nclass Other {};\n}\n"
        filtered = header_filter.translate("runtime/core/tally.h", text)
        self.assertIn("Tally", filtered)
        self.assertNotIn("Other", filtered)
        with self.assertRaisesRegex(SystemExit, "does not declare.*Tally"):
            header_filter.translate("runtime/core/tally.h", text.replace("Tally", "Moved"))

    def test_public_headers(self):
        self.assertLessEqual({"net/tcp.h", "net/sim/network.h"}, set(public.headers()))
        for header in ("runtime/core/fiber.h", "runtime/sim/agenda.h", "runtime/fiber.h"):
            self.assertNotIn(header, public.headers())


class Rendering(unittest.TestCase):
    """What Doxygen makes of the filter's output."""

    @classmethod
    def setUpClass(cls):
        with tempfile.TemporaryDirectory() as folder:
            output = pathlib.Path(folder)
            reference.run_doxygen({"runtime/thing.h": HEADER + NAMESPACES}, output)
            cls.file = (output / "thing_8h.html").read_text("utf-8")
            cls.page = (output / "classcoracle_1_1Thing.html").read_text("utf-8")

    def test_contract_words_are_sections(self):
        self.assertEqual(sections(member(self.page, "read")), [
            ("Returns", "the bytes, which are continued."), ("Throws", "Error."),
            ("Canceled", "loses nothing."), ("Borrows, Requires", "as open().")])
        self.assertEqual(sections(member(self.page, "open")), [("Returns", "whether it is open.")])
        self.assertEqual(sections(member(self.page, "close")), [])

    def test_adjacent_declarations_share_a_comment(self):
        self.assertEqual(self.page.count("<dt>Throws</dt>"), 2)
        self.assertIn("See also read.", as_text(member(self.page, "read_again")))

    def test_special_characters_stay_text(self):
        self.assertIn(r'Text: Task<T>, <b>, @name, #tag, 50%, \n, a & b, "quoted", --flag, ::name, '
                      "$1::int, /* a */.", as_text(self.page))

    def test_lists(self):
        items = [as_text(item) for item in re.findall(r"<li>(.*?)</li>", self.page, re.S)]
        self.assertEqual(items, ["the first item, which continues", "the second item"])

    def test_an_example_is_code(self):
        lines = [as_text(line) for line in re.findall(r'<div class="line">(.*?)</div>', self.file)]
        self.assertEqual(lines, ["Thing<int> thing(/*size=*/1); // a <b> & @c",
                                 "if (thing.open()) {", r'std::cout << "50%\n";', "}"])

    def test_trailing_comments_and_sections(self):
        self.assertIn("behind a field", as_text(member(self.page, "size")))
        self.assertIn("behind an enumerator, on two lines", as_text(member(self.page, "Kind")))
        self.assertRegex(as_text(self.page), r"Public section ?About the section\.")

    def test_a_warning_is_an_error(self):
        without_namespaces = {"runtime/thing.h": HEADER}  # the links of the main page are broken
        with tempfile.TemporaryDirectory() as folder, self.assertRaisesRegex(SystemExit, "warned"):
            reference.run_doxygen(without_namespaces, pathlib.Path(folder))


class Reference(unittest.TestCase):
    def test_one_command_builds_it(self):
        result = subprocess.run([ROOT / "docs/build"], capture_output=True, text=True)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertEqual(result.stdout, f"{ROOT}/build/api/index.html\n")
        page = (ROOT / "build/api/classcoracle_1_1net_1_1Stream.html").read_text("utf-8")
        contract = dict(sections(member(page, "read")))
        self.assertEqual(list(contract), ["Returns", "Throws", "Canceled", "Borrows", "Requires"])
        self.assertEqual(contract["Borrows"], "buffer until it returns.")
        self.assertIn("#include <coracle/net/stream.h>", as_text(page))
        self.assertNotIn("give_core", page)

    def test_the_table_of_headers_is_current(self):
        page = reference.API_PAGE
        self.assertEqual(page.read_text("utf-8").split("\n"),
                         reference.updated(page, reference.header_tables()).split("\n"),
                         f"\n{page.name} is stale. Run: {reference.UPDATE}")


if __name__ == "__main__":
    unittest.main()
