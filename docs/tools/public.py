"""Says which headers and declarations are public. docs/reference/api.md explains the rule."""

import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]

# What users need from headers in subfolders. Remove a line when its declarations move up.
FROM_SUBFOLDERS = {
    "raft/sim/linearizability/history.h": ["MapValue", "ClientOperation", "OperationAnswer",
                                           "History"],
    "raft/sim/linearizability/linearizability.h": [
        "Linearizability", "LinearizabilityLimits", "LinearizabilityReport",
        "check_linearizability"],
    "runtime/core/file_request.h": ["FileAction"],
    "runtime/core/tally.h": ["Tally"],
    "runtime/tasks/awaited.h": ["Awaitable", "Work", "Awaited", "AwaitedValue"],
}

# How a comment marks a header, a section or a declaration as mechanism.
MARK = re.compile(r"(^|\. )([Mm]echanism|[Ii]nternal)([.:,]| to |$)|\. Included only by "
                  r"|^For (the host and its )?back ends?\b")

# Mechanism that its name gives away: mostly the types of operations, which users only await.
MECHANISM_NAME = re.compile(r"\w+_detail|std::.*|\w+Operation|\w+::(Wait|WaitUntil|Receive|Tick)")


def is_public_name(header: str, name: str) -> bool:
    """Decides about a declaration in a namespace of a public header."""
    if header in FROM_SUBFOLDERS:
        return name in FROM_SUBFOLDERS[header]
    return not MECHANISM_NAME.fullmatch(name)


def opening_paragraph(header: str) -> str:
    text = (ROOT / header).read_text(encoding="utf-8")
    lines = re.match(r"(// .*\n)*", text)
    return " ".join(line[3:] for line in (lines[0] if lines else "").splitlines())


def headers() -> list[str]:
    """Returns the public headers, as in `net/tcp.h`."""
    installed = subprocess.run([ROOT / "tests/consumer/public_headers", ROOT], check=True,
                               stdout=subprocess.PIPE, text=True).stdout.split()
    if gone := sorted(set(FROM_SUBFOLDERS) - set(installed)):
        raise SystemExit(f"docs/tools/public.py names headers that are not installed: {gone}")
    return sorted(header for header in installed if header in FROM_SUBFOLDERS or (
        re.fullmatch(r"\w+/(sim/)?\w+\.h", header) and not MARK.search(opening_paragraph(header))))
