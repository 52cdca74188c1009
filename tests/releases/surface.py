"""What users of the program `coracle` can rely on: its commands, flags and exit codes, the fields
that they print, the RPC methods of a server with the shapes of their results, its pages, the names
of its metrics, and the statements of scripts.

    surface.py record PROGRAM OUT       writes the surface of a release's program as JSON
    surface.py check PROGRAM RECORDED   compares a program with it, and with scripts.txt beside it;
                                        lists what is missing

A result may gain fields at its end, and a page new lines; nothing may go away.
"""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

import msgpack

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from bench.servers import free_ports  # noqa: E402

TIMEOUT_SECONDS = 60

# Calls in this order, on a server that is its own leader. A text in brackets is replaced by the
# latest result of that method.
CALLS: list[tuple[str, list[Any]]] = [
    ("coracle.open_session", [60_000_000_000]),
    ("command", ["put", "color", "red", None]),
    ("command", ["put", "shape", "round", None, ["[coracle.open_session]", 1, 1]]),
    ("command", ["append", "color", "dish", None]),
    ("command", ["compare_and_set", "color", "blue", "reddish"]),
    ("command", ["remove", "shape", "", None]),
    ("command", ["get", "color", "", None]),
    ("read", ["color"]),
    ("read", ["nothing"]),
    ("dump", [None, False]),
    ("dump", ["color", True]),
    ("status", []),
    ("tasks", []),
    ("coracle.read_barrier", []),
    ("coracle.members", []),
    ("coracle.take_backup", []),
    ("coracle.close_session", ["[coracle.open_session]"]),
    ("coracle.await_leader", []),
    ("coracle.cluster", []),
    ("coracle.status", []),
    ("coracle.watch", []),
    ("command_with_ttl", ["put", "lease", "me", None, 3_600_000]),
]

# Commands that end by themselves, for their exit codes.
ENDS = [["--help"], ["serve"], ["no-such-command"], ["get", "--no-such-flag"],
        ["get", "x", "--servers", "127.0.0.1:1", "--timeout", "200ms"],
        ["set", "x", "1", "--servers", "127.0.0.1:1", "--timeout", "200ms"],
        ["dump", "--servers", "127.0.0.1:1", "--timeout", "200ms"],
        ["status", "127.0.0.1:1"], ["--version"],
        ["delete", "x", "--servers", "127.0.0.1:1", "--timeout", "200ms"],
        ["call", "list", "--servers", "127.0.0.1:1", "--timeout", "200ms"]]

# Commands that print fields of the form `name=value`. The address of a server follows.
REPORTS = ["status", "members --servers", "set size 1 --servers", "dump --servers"]

PAGES = ["/", "/healthz", "/readyz", "/status", "/tasks", "/metrics"]


def shape_of(value: Any) -> Any:
    """The types in a value. A map or a list of one kind is described by its first element."""
    if isinstance(value, list | tuple):
        return [shape_of(element) for element in value]
    if isinstance(value, dict):
        return {"a map of": [shape_of(next(iter(value), None)),
                             shape_of(next(iter(value.values()), None))]}
    return type(value).__name__


def fits(recorded: Any, current: Any) -> bool:
    """Whether a client that expects the recorded shape can read the current one."""
    if isinstance(recorded, list) and isinstance(current, list):
        return len(recorded) <= len(current) and all(map(fits, recorded, current))
    return "NoneType" in (recorded, current) or recorded == current


def run(program: str, *arguments: str, seconds: int = TIMEOUT_SECONDS) -> str:
    done = subprocess.run([program, *arguments], capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL, timeout=seconds)
    return done.stdout + done.stderr


def exit_codes(program: str) -> list[list[Any]]:
    def code_of(arguments: list[str]) -> int:
        return subprocess.run([program, *arguments], capture_output=True, check=False,
                              stdin=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS).returncode

    return [[arguments, code_of(arguments)] for arguments in ENDS]


def flags_of(program: str) -> dict[str, list[str]]:
    """The commands of a program, each with its flags."""
    listed = re.split(r"^(?:Commands|Subcommands):$", run(program, "--help"), flags=re.M)[1]
    listed = listed.split("\n\n")[0]
    commands = re.findall(r"^  ([a-z][a-z-]*) ", listed, re.M)
    pattern = re.compile(r"^  (?:-\w,)?(--[a-z-]+)", re.M)
    return {command: sorted(set(pattern.findall(run(program, command, "--help"))))
            for command in commands}


def required_arguments(program: str, command: str) -> list[str]:
    """Something for each argument that a command insists on, so that it looks at the others."""
    arguments = []
    for name, kind in re.findall(r"^  (--[a-z-]+|[A-Za-z]+) (\S+).*? REQUIRED",
                                 run(program, command, "--help"), re.M):
        value = "1" if kind == "NUMBER" else "1=1"
        arguments += [name, value] if name.startswith("--") else [value]
    return arguments


def missing_flags(program: str, flags: dict[str, list[str]]) -> list[str]:
    """The commands and flags that a program refuses. None of the commands runs, because each gets a
    flag that does not exist."""
    missing = []
    current = flags_of(program)
    for command, names in flags.items():
        if command not in current:
            missing.append(f"the command `{command}`")
            continue
        others = required_arguments(program, command)
        for name in names:
            if name in current[command]:
                continue
            said = run(program, command, *others, name, "1", "--no-such-flag")
            known = "--no-such-flag" in said and not re.search(rf"{re.escape(name)}(\s|$)", said)
            if not known:
                missing.append(f"`{command} {name}`: {said.strip()}")
    return missing


class Client:
    """Calls the RPC methods of a server, as a program in any language does."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_SECONDS)
        self.unpacker = msgpack.Unpacker(raw=False)
        self.number = 0

    def call(self, method: str, parameters: list[Any]) -> tuple[Any, Any]:
        """Returns the error and the result."""
        self.number += 1
        self.socket.sendall(msgpack.packb([0, self.number, method, parameters]))
        while True:
            for message in self.unpacker:
                if message[:2] == [1, self.number]:
                    return message[2], message[3]
            received = self.socket.recv(65536)
            if not received:
                raise ConnectionError(f"the server ended the connection after `{method}`")
            self.unpacker.feed(received)


@contextlib.contextmanager
def server(program: str) -> Iterator[tuple[int, int]]:
    """A cluster of one server. Yields its ports for RPC and for HTTP."""
    with tempfile.TemporaryDirectory(prefix="coracle-surface-") as directory:
        rpc, http = free_ports(2)
        arguments = ["--id", "1", "--members", f"1=127.0.0.1:{rpc}", "--data", directory + "/1"]
        arguments += ["--http", f"127.0.0.1:{http}"]
        with pathlib.Path(directory, "log").open("wb") as log:
            process = subprocess.Popen([program, "serve", *arguments], stdin=subprocess.DEVNULL,
                                       stdout=log, stderr=log)
        try:
            ends = time.monotonic() + TIMEOUT_SECONDS
            while not leads(rpc):
                if process.poll() is not None or time.monotonic() > ends:
                    raise RuntimeError(pathlib.Path(directory, "log").read_text(encoding="utf-8"))
                time.sleep(0.02)
            yield rpc, http
        finally:
            process.send_signal(signal.SIGKILL)
            process.wait()


def leads(port: int) -> bool:
    try:
        return Client(port).call("read", ["nothing"])[0] is None
    except OSError:
        return False


def answers(port: int, calls: list[tuple[str, list[Any]]]) -> list[dict[str, Any]]:
    """The shapes of the results."""
    client = Client(port)
    results: dict[str, Any] = {}

    def filled(value: Any) -> Any:
        if isinstance(value, list):
            return [filled(element) for element in value]
        if isinstance(value, str) and value.startswith("["):
            return results[value[1:-1]]
        return value

    found = []
    for method, parameters in calls:
        error, result = client.call(method, filled(parameters))
        if error is not None:
            raise RuntimeError(f"{method}{parameters}: {error}")
        results[method] = result
        found.append({"method": method, "parameters": parameters, "result": shape_of(result)})
    return found


def fields_of(program: str, port: int) -> dict[str, list[str]]:
    """The names of the fields that each command prints."""
    return {command: sorted(set(re.findall(
        r"(\w+)=", run(program, *command.split(), f"127.0.0.1:{port}")))) for command in REPORTS}


def pages_of(port: int) -> dict[str, list[str]]:
    """The pages, each with its fields or metrics."""
    pages = {}
    for path in PAGES:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}",
                                        timeout=TIMEOUT_SECONDS) as response:
                text = response.read().decode("utf-8")
        except (urllib.error.URLError, ConnectionError):
            continue
        names: list[str] = []
        if path == "/metrics":
            names = sorted(set(re.findall(r"^# TYPE (\S+)", text, re.M)))
        if path == "/status":
            names = sorted(json.loads(text))
        pages[path] = names
    return pages


def refused_statements(program: str, scripts: str) -> list[str]:
    """The lines that a program does not understand, in scripts that each begin with `#### NAME`. It
    may find that one fails: later releases have corrected some behaviour."""
    with tempfile.TemporaryDirectory(prefix="coracle-scripts-") as directory:
        paths = []
        for script in scripts.split("#### ")[1:]:
            name, text = script.split("\n", 1)
            paths.append(os.path.join(directory, name))
            pathlib.Path(paths[-1]).write_text(text, encoding="utf-8")
        said = run(program, "scenario", *paths, seconds=4 * TIMEOUT_SECONDS)
    if not re.search(r"^\d+ passed, \d+ failed$", said, re.M):
        raise RuntimeError(said)
    return re.findall(r"^\S+:\d+: `.*", said, re.M)


def record(program: str) -> dict[str, Any]:
    with server(program) as (rpc, http):
        return {"flags": flags_of(program), "exit codes": exit_codes(program),
                "rpc": answers(rpc, CALLS), "output": fields_of(program, rpc),
                "pages": pages_of(http)}


def check(program: str, recorded: dict[str, Any]) -> list[str]:
    missing = missing_flags(program, recorded["flags"])
    codes = exit_codes(program)
    missing += [f"the exit code {code} of {arguments}"
                for arguments, code in recorded["exit codes"] if [arguments, code] not in codes]
    with server(program) as (rpc, http):
        calls = [(call["method"], call["parameters"]) for call in recorded["rpc"]]
        current = answers(rpc, calls)
        fields = fields_of(program, rpc)
        pages = pages_of(http)
    for command, names in recorded["output"].items():
        missing += [f"`{name}=` in the output of `{command}`"
                    for name in names if name not in fields[command]]
    for call, result in zip(recorded["rpc"], (each["result"] for each in current)):
        if not fits(call["result"], result):
            missing.append(f"`{call['method']}{call['parameters']}` returned {call['result']}, "
                           f"and now {result}")
    for path, names in recorded["pages"].items():
        if path not in pages:
            missing.append(f"the page {path}")
        missing += [f"`{name}` in {path}" for name in names if name not in pages.get(path, names)]
    return missing


def main() -> None:
    command, program, path = sys.argv[1:]
    if command == "record":
        text = json.dumps(record(os.path.abspath(program)), indent=1)
        pathlib.Path(path).write_text(text + "\n", encoding="utf-8")
        return
    recorded = json.loads(pathlib.Path(path).read_text(encoding="utf-8"))
    scripts = pathlib.Path(path).with_name("scripts.txt").read_text(encoding="utf-8")
    missing = check(os.path.abspath(program), recorded)
    if missing := missing + refused_statements(program, scripts):
        sys.exit("missing in this program:\n  " + "\n  ".join(missing))


if __name__ == "__main__":
    main()
