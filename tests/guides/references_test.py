"""Checks what the pages and comments refer to: links lead to a page and a heading that exist, files
that are named exist, and each rule of docs/internals/raft-rules.md is named by a test."""

import os
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("apps", "bench", "cmake", "docs", "net", "raft", "runtime", "tests")
NOT_OURS = "tests/mutants/"  # patches, and a list of results
# Files that exist only in examples, in other packages, or after a build.
ELSEWHERE = {"build/release/install_manifest.txt", "gtest/gtest.h", "linux/prctl.h",
             "net/thing_test.cc", "uv/run.h"}

LINK = re.compile(r'\]\(([^)\s]+)\)|(?:src|srcset)="([^"]+)"')
FILE = re.compile(r"(?<![\w./*{}:$~-])[\w.-]+(?:/[\w.-]+)+\.(?:h|cc|py|md|txt)(?![\w/*])")
COMMENT = {".h": r"(?:^|\s)//(.*)", ".cc": r"(?:^|\s)//(.*)", ".py": r"(?:^|\s)#(.*)",
           ".cmake": r"(?:^|\s)#(.*)", ".txt": r"(?:^|\s)#(.*)"}
RULE = re.compile(r"\b[A-Z][0-9]{1,2}\b")


def our_files(*endings):
    """Returns the paths from the root, in order."""
    found = [path.name for path in ROOT.iterdir() if path.is_file()]
    for folder in FOLDERS:
        for parent, _, names in os.walk(ROOT / folder):
            found += [os.path.relpath(os.path.join(parent, name), ROOT) for name in names]
    return sorted(path for path in found
                  if path.endswith(endings) and not path.startswith(NOT_OURS))


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def without_blocks(page):
    """Empties the code blocks, which keeps the line numbers."""
    return re.sub(r"^```.*?^```$", lambda block: "\n" * block[0].count("\n"), page,
                  flags=re.M | re.S)


def anchors(page):
    """Returns what the headings of a page are called in links, as GitHub does it."""
    found = set()
    for heading in re.findall(r"^#+ +(.+)$", without_blocks(page), re.M):
        name = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
        repeated = 0
        while (unique := f"{name}-{repeated}" if repeated else name) in found:
            repeated += 1
        found.add(unique)
    return found


def broken_links(path, page):
    """Yields (line, link) for each relative link that leads nowhere."""
    for number, line in enumerate(without_blocks(page).split("\n"), 1):
        for match in LINK.finditer(re.sub(r"`[^`]*`", "", line)):
            link = match[1] or match[2]
            if re.match(r"[a-z]+:", link):
                continue
            file, _, anchor = link.partition("#")
            target = (ROOT / path).parent / file
            if not target.exists():
                yield number, link
            elif anchor and anchor not in anchors(target.read_text("utf-8") if file else page):
                yield number, link


def missing_files(path, text):
    """Returns the files that `text`, from the file `path`, names and that do not exist. A name
    begins at the root, in a folder above `path`, or in the folder that such a one tests. Capitals
    stand for any name: `NAME/measure.py`."""
    folders = [ROOT / parent for above in (path, path.removeprefix("tests/"))
               for parent in pathlib.PurePath(above).parents]
    return [name for name in FILE.findall(text)
            if name not in ELSEWHERE and not re.search(r"(^|/)[A-Z]+[_/]", name)
            and not any((folder / name.removeprefix("coracle/")).exists() for folder in folders)]


def comments(path):
    """Yields (line, text) for each line of a source that has a comment."""
    comment = re.compile(COMMENT[pathlib.PurePath(path).suffix])
    for number, line in enumerate(read(path).split("\n"), 1):
        if found := comment.search(line):
            yield number, found[1]


def rules_without_a_test(rules, tests):
    """Returns the ids of rules that are not withdrawn, and that `tests` does not name."""
    ids = re.findall(r"^#### ([A-Z]\d+)\n(?!\*\*Withdrawn)", rules, re.M)
    ids += re.findall(r"^\| ([A-Z]\d+) ", rules, re.M)
    named = set(RULE.findall(tests))
    return [rule for rule in ids if rule not in named]


class Checks(unittest.TestCase):
    """Each check finds what it looks for."""

    def test_links(self):
        page = "# One `two`: three\n[a](#one-two-three) [b](#four)\n```cpp\n[](int x) {}\n```\n"
        self.assertEqual(list(broken_links("README.md", page)), [(2, "#four")])
        page = "[a](README.md#limits) [b](none.md)\n[c](README.md#none) [d](https://a.b/c)"
        self.assertEqual(list(broken_links("README.md", page)),
                         [(1, "none.md"), (2, "README.md#none")])

    def test_files(self):
        named = "core/tcp.cc, <coracle/net/tcp.h>, NAME/measure.py, fuzz/NAME_fuzz.cc, a/b.h"
        self.assertEqual(missing_files("net/uv/a.cc", named), ["a/b.h"])

    def test_rules(self):
        rules = "#### V1\nText.\n#### V2\n**Withdrawn.** Text.\n#### V3\nText.\n| B41 S | a | b |\n"
        self.assertEqual(rules_without_a_test(rules, "(V3, V10)"), ["V1", "B41"])


class Tree(unittest.TestCase):
    def test_links_lead_somewhere(self):
        for path in our_files(".md"):
            for line, link in broken_links(path, read(path)):
                with self.subTest(f"{path}:{line}"):
                    self.fail(f"there is no {link}")

    def test_pages_name_files_that_exist(self):
        for path in our_files(".md"):
            for number, line in enumerate(without_blocks(read(path)).split("\n"), 1):
                if str(path) == "CHANGELOG.md":  # its tables begin with what was removed
                    line = re.sub(r"^\|[^|]*", "", line)
                for name in missing_files(path, " ".join(re.findall(r"`([^`]+)`", line))):
                    with self.subTest(f"{path}:{number}"):
                        self.fail(f"there is no {name}")

    def test_comments_name_files_that_exist(self):
        for path in our_files(*COMMENT):
            for number, comment in comments(path):
                for name in missing_files(path, comment):
                    with self.subTest(f"{path}:{number}"):
                        self.fail(f"there is no {name}")

    def test_each_raft_rule_has_a_test(self):
        tests = "\n".join(comment for path in our_files(*COMMENT)
                          if path.startswith(("tests/", "raft/lessons/"))
                          for _, comment in comments(path))
        self.assertEqual(rules_without_a_test(read("docs/internals/raft-rules.md"), tests), [])


if __name__ == "__main__":
    unittest.main()
