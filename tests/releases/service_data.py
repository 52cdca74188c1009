"""The data of a release's services, and the test that a later release continues with it.

    service_data.py record PROGRAMS FOLDER            adds the cases that FOLDER lacks
    service_data.py check PROGRAMS FOLDER [CASE...]   opens them, and says what differs

PROGRAMS is a folder with the programs that service_cases.py names. FOLDER has PROGRAM.baseline for
some of them, and for each case CASE.tar.xz and CASE.json, with its requests and their answers.
"""

from __future__ import annotations

import json
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import time
from typing import Any

from open_data import restore
from service_cases import CASES, SERVERS, TIMER_MS, Recording
from services import ServiceCluster, differences
from store_data import change, pack
from surface import run

BASELINES = {"jobs": (0, 3), "tickets": (0, 5)}  # with the first release that has the program


def record_case(name: str, programs: pathlib.Path, folder: pathlib.Path) -> None:
    case = CASES[name]
    with tempfile.TemporaryDirectory(prefix="coracle-service-") as directory:
        with case.cluster(str(programs / case.program), pathlib.Path(directory),
                          SERVERS) as cluster:
            cluster.start(*SERVERS, flags=case.first_flags)
            cluster.ask(["position"])
            data, began = Recording(cluster), time.monotonic()
            case.fill(data)
        if case.leaves_short_timers and time.monotonic() - began > TIMER_MS / 1000:
            sys.exit(f"{name}: its timers may have fired too soon: try again on an idle machine")
        for server in SERVERS:
            cluster.log_of(server).unlink()
        pack(cluster.directory, folder / f"{name}.tar.xz")
    text = json.dumps({"soon": data.soon, "always": data.always, "once": data.once}, indent=1)
    (folder / f"{name}.json").write_text(text + "\n", encoding="utf-8")


def compare(cluster: ServiceCluster, expected: dict[str, Any]) -> None:
    """Looks at the state again at the end: a command that is applied twice changes it."""
    for server in SERVERS:
        for when in ("soon", "always", "soon"):
            for request, answer in expected[when]:
                found = cluster.ask(request, server, until=lambda now: (
                    when == "always" or not differences(answer, now)))
                if wrong := differences(answer, found, f"server {server}: {request}"):
                    raise RuntimeError("; ".join(wrong))


def open_case(name: str, programs: pathlib.Path, folder: pathlib.Path) -> None:
    case = CASES[name]
    expected = json.loads((folder / f"{name}.json").read_text(encoding="utf-8"))
    with (tempfile.TemporaryDirectory(prefix="coracle-service-") as directory,
          case.cluster(str(programs / case.program), pathlib.Path(directory), SERVERS) as cluster):
        with tarfile.open(folder / f"{name}.tar.xz") as packed:
            packed.extractall(directory)
        if (cluster.directory / "backup").exists():
            restore(cluster, cluster.directory / "backup")
        for _ in range(2):
            cluster.kill(*cluster.running())
            cluster.start(*SERVERS)
            compare(cluster, expected)
        for request, answer in expected["once"]:
            if wrong := differences(answer, cluster.ask(request), str(request)):
                raise RuntimeError("; ".join(wrong))


def check(programs: pathlib.Path, folder: pathlib.Path, names: list[str]) -> bool:
    statuses = [subprocess.run([programs / baseline.stem, "simulate", "--baseline", baseline],
                               check=False).returncode for baseline in folder.glob("*.baseline")]
    passed = set(statuses) == {0} and bool(names)
    for name in names:
        try:
            open_case(name, programs, folder)
            print(f"{name}: all there", flush=True)
        except (RuntimeError, OSError, subprocess.SubprocessError) as error:
            print(f"{name}: {error}", flush=True)
            passed = False
    return passed


def record(programs: pathlib.Path, folder: pathlib.Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    said = run(str(programs / "coracle"), "--version")
    version = tuple(map(int, re.findall(r"\d+", said)))
    for name, since in BASELINES.items():
        if version >= since and not (folder / f"{name}.baseline").exists():
            change(str(programs / name), "simulate", "--seeds", "3", "--time", "20s",
                   "--save-baseline", str(folder / f"{name}.baseline"))
    for name, case in CASES.items():
        if version >= case.since and not (folder / f"{name}.json").exists():
            record_case(name, programs, folder)


def main() -> None:
    if len(sys.argv) < 4 or sys.argv[1] not in ("record", "check"):
        sys.exit(__doc__)
    programs, folder = (pathlib.Path(path).absolute() for path in sys.argv[2:4])
    if sys.argv[1] == "record":  # and then the release must pass its own test
        record(programs, folder)
    names = sys.argv[4:] or sorted(path.stem for path in folder.glob("*.json"))
    sys.exit(not check(programs, folder, names))


if __name__ == "__main__":
    main()
