"""The code blocks of a guide: their kinds, how each is tested, and what it must print.

A page is Markdown. Each fenced block must have one of the marks in MARKS. A block of C++ is one of
two things:

- With a `main` it is a whole program.
- With `Task<> example()` (or `void example()`) it is the rest of one: the reader puts it after
  the includes and functions that the page has shown so far, and adds a main.

The `text` block after a program is its output; without one, the program must print nothing.
"""

import dataclasses
import pathlib
import re

MARKS = {
    "cpp": "a program, or the rest of one: compiled, run, and its output compared",
    "cpp example": "parts of a program in apps/, or of raft/node/, with `// ...` between them",
    "proto example": "the same for a .proto file",
    "cpp refused": "does not compile; the compiler's output must contain the text after it",
    "cpp aborts": "compiled and run; it must abort, and print the text after it",
    "cpp aborts-in-debug": "the same with debug checks; otherwise only compiled",
    "text": "the output of the program before it",
    "text sample": "output that differs from run to run: not compared",
    "console": "`$ command` lines and their output; after a program, while it runs",
    "gdb": "commands for gdb, in a file that its first line names: for the sessions of the page",
    "cmake": "for the reader's own CMakeLists.txt; tests/consumer tests similar ones",
}


class PageError(Exception):
    """The page violates a rule; the text says where."""


@dataclasses.dataclass
class Block:
    line: int  # of its first line of content, counted from 1
    mark: str
    text: list


@dataclasses.dataclass
class Program:
    """A block of C++, and what the page says about it."""

    block: Block
    entry: str  # its entry point: "main", "task" or "void"; "none" if it is refused
    output: Block = None
    session: Block = None

    @property
    def mark(self):
        return self.block.mark

    @property
    def line(self):
        return self.block.line

    @property
    def lines(self):
        """All (page line, text), in order."""
        return list(enumerate(self.block.text, self.block.line))


def read_blocks(name, text):
    """The fenced blocks of a page, in order."""
    blocks, current = [], None
    for number, line in enumerate(text.split("\n"), 1):
        if current is not None:
            if line.strip() == "```":
                blocks.append(current)
                current = None
            else:
                current.text.append(line)
        elif line.lstrip().startswith("```"):
            if line != line.lstrip():
                raise PageError(f"{name}:{number}: a block begins at the margin")
            mark = line[3:].strip()
            if mark not in MARKS:
                raise PageError(f"{name}:{number}: a block is marked `{mark}`; known are: "
                                + ", ".join(f"`{known}`" for known in MARKS))
            current = Block(number + 1, mark, [])
    if current is not None:
        raise PageError(f"{name}:{current.line - 1}: this block has no end")
    return blocks


def entry_of(block):
    if block.mark == "cpp refused":
        return "none"
    text = "\n".join(block.text)
    if re.search(r"^int main\(", text, re.M):
        if not re.search(r"^int main\(\) ", text, re.M):
            raise ValueError("a guide's main takes no arguments")
        return "main"
    if re.search(r"^Task<> example\(\)", text, re.M):
        return "task"
    if re.search(r"^void example\(\)", text, re.M):
        return "void"
    raise ValueError("this block has neither a `main` nor an `example`, so it cannot run")


def is_from_an_example(block):
    """Whether one program has all parts of the block, in this order, apart from spaces."""
    parts = "".join("".join(block.text).split()).split("//...")
    pattern = ".*?".join(map(re.escape, parts))
    root = pathlib.Path(__file__).resolve().parents[2]
    return any(re.search(pattern, "".join(path.read_text("utf-8").split()))
               for folder in ("apps/examples", "apps/template", "raft/node")
               for kind in ("*.cc", "*.proto")
               for path in (root / folder).rglob(kind))


class Page:
    """The content of a page: its programs, and the sessions without a program.

    The page of a release is frozen, so later rules about samples do not apply to it.
    """

    def __init__(self, name, text, frozen=False):
        self.name = name
        self.frozen = frozen
        self.programs = []
        self.sessions = []
        self.blocks = read_blocks(name, text)
        previous = None
        for block in self.blocks:
            try:
                self._add(block, previous)
            except ValueError as error:
                raise PageError(f"{name}:{block.line}: {error}") from error
            previous = block
        for program in self.programs:
            if program.mark != "cpp" and program.output is None:
                raise PageError(f"{name}:{program.line}: a block that is `{program.mark}` is "
                                "followed by the text that shows it")
            if program.mark != "cpp" and program.session is not None:
                raise PageError(f"{name}:{program.line}: what fails serves nobody")

    def _add(self, block, previous):
        last = self.programs[-1] if self.programs else None
        output = [line for line in block.text if not line.startswith("$ ")]
        only_dots = all(line.strip() in ("", "...") for line in output)
        if any(output) and only_dots and not self.frozen:
            raise ValueError("a sample must not be only `...`, which matches anything")
        if block.mark in ("cpp example", "proto example"):
            if not self.frozen and not is_from_an_example(block):
                raise ValueError("no program in apps/examples or apps/template has these parts")
        elif block.mark.startswith("cpp"):
            if any(re.match(r'\s*#\s*include\s*"', line) for line in block.text):
                raise ValueError("users include <coracle/...>, so the page must, too")
            self.programs.append(Program(block, entry_of(block)))
        elif block.mark == "text":
            if last is None or last.output is not None:
                raise ValueError("there is no program before it that prints this")
            last.output = block
        elif block.mark == "console":
            if last is not None and previous is last.block:
                last.session = block
            else:
                self.sessions.append(block)
