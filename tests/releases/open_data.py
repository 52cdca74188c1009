"""Opens the data directories that a release has left, with today's servers.

    open_data.py PROGRAM FOLDER [CASE...]

Each cluster must have every pair on every server and the same roles, answer the last command of
each session as before, and accept new writes; also after all its servers were killed and started
again. Says what differs.
"""

from __future__ import annotations

import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import time
from typing import Any

from cluster import PATIENCE, Cluster, MapClient, described, described_answer

NEW_KEY = "written by the later release"


def unpack_three_servers(version: str, directory: pathlib.Path) -> None:
    """The directories of the case `killed`, from the archive of a release."""
    with (tarfile.open(pathlib.Path(__file__).parent / version / "recorded.tar.xz") as recorded,
          tarfile.open(fileobj=recorded.extractfile("data/killed.tar.xz")) as packed):
        packed.extractall(directory)


def compare(client: MapClient, expected: dict[str, Any]) -> list[str]:
    """Sends the commands first: one that is applied again changes a pair."""
    wrong = []
    for command in expected["commands"]:
        answer = described_answer(client.command(command["parameters"]))
        has_expired = command["may_expire"] and answer == "session_expired"
        if answer != command["answer"] and not has_expired:
            wrong.append(f"{command['parameters']} was answered {command['answer']}, now {answer}")
    for server in client.cluster.running():
        pairs = {described(key): described(value) for key, value in client.pairs(server).items()
                 if key != NEW_KEY and key not in expected["unanswered"]}
        differing = [key for key in expected["pairs"].keys() | pairs.keys()
                     if expected["pairs"].get(key) != pairs.get(key)]
        if differing:
            key = min(differing)
            wrong.append(f"server {server}: {len(differing)} of {len(expected['pairs'])} keys "
                         f"differ. `{key}` was {expected['pairs'].get(key)}, now {pairs.get(key)}")
    members = client.call("coracle.members", [])
    learners = [server for server, _, role, *_ in members if role == "learner"]
    if learners != expected.get("learners", []):
        wrong.append(f"the members are now {members}")
    return wrong


def restore(cluster: Cluster, source: pathlib.Path) -> None:
    """Makes the directory of each server from a backup, or from the directory of a stopped one."""
    members = cluster.members_flag()
    for server in cluster.ports:
        subprocess.run([cluster.program, "restore", str(cluster.directory / str(server)), "--from",
                        str(source), "--id", str(server), "--members", members],
                       check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)


def open_case(program: str, archive: pathlib.Path) -> list[str]:
    expected = json.loads(archive.with_name(archive.name.replace(".tar.xz", ".json")).read_text(
        encoding="utf-8"))
    with tempfile.TemporaryDirectory(prefix="coracle-data-") as name:
        directory = pathlib.Path(name)
        with tarfile.open(archive) as packed:
            packed.extractall(name)
        ids = [int(server) for server in expected["members"]]
        with Cluster(program, directory, ids) as cluster:  # at other addresses, which is allowed
            if (directory / "backup").exists():
                restore(cluster, directory / "backup")
            wrong = []
            for value in ("first", "second"):
                cluster.start(*ids)
                cluster.leader()
                client = MapClient(cluster)
                wrong += compare(client, expected)
                client.call("command", ["put", NEW_KEY, value, None, None])
                cluster.kill(*ids)
    return wrong


def main() -> None:
    program, folder = os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2]).absolute()
    archives = ([folder / f"{name}.tar.xz" for name in sys.argv[3:]] or
                sorted(folder.glob("*.tar.xz")))
    failed = not archives
    for archive in archives:
        began = time.monotonic()
        try:
            wrong = open_case(program, archive)
        except (RuntimeError, OSError, subprocess.SubprocessError) as error:
            wrong = [str(error)]
        print(f"{archive.name}: {'; '.join(wrong) or 'all there'} "
              f"({time.monotonic() - began:.1f} s)", flush=True)
        failed = failed or bool(wrong)
    sys.exit(failed)


if __name__ == "__main__":
    main()
