"""Types the sessions of docs/getting-started.md into one shell, and compares what it prints.

    getting_started_test.py BUILD_FOLDER
"""

import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile

import check
import own_network
import page as pages

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/getting-started.md"
JOB_NOTICE = re.compile(r".*: line \d+: +\d+ Killed ")  # a shell prints it sooner or later


def type_into_shell(commands, folder, seconds=check.TIMEOUT, **variables):
    script = "".join(f"cat <<'END'\n$ {command}\nEND\n{command}\n" for command in commands)
    with tempfile.TemporaryFile("w+") as output:
        shell = subprocess.Popen(["bash", "-c", script], cwd=folder, stdin=subprocess.DEVNULL,
                                 stdout=output, stderr=output, start_new_session=True,
                                 env={"PATH": os.environ["PATH"], "TMPDIR": folder} | variables)
        try:
            shell.wait(seconds)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
        output.seek(0)
        return [line for line in check.lines_of(output.read()) if not JOB_NOTICE.match(line)]


def main():
    own_network.enter()
    for port in (7101, 7102, 7103):  # without a private network, a real cluster may have them
        socket.create_server(("127.0.0.1", port)).close()
    page = pages.Page(PAGE.name, PAGE.read_text(encoding="utf-8"))
    expected = [line for session in page.sessions for line in session.text]
    commands = [line[2:] for line in expected if line.startswith("$ ")]
    assert commands, "the page has no session"
    with tempfile.TemporaryDirectory() as folder:
        os.mkdir(f"{folder}/build")
        os.symlink(os.path.abspath(sys.argv[1]), f"{folder}/build/demo")
        said = type_into_shell(commands, folder)
    if not check.matches(expected, said):
        sys.exit("\n".join(["The page says something else than the shell:", *said]))


if __name__ == "__main__":
    main()
