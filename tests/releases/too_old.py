"""Tries a rolling upgrade from a release that is too old for one, and then stops all servers.

    too_old.py EARLIER_PROGRAM PROGRAM

Today's servers must say why they refuse the earlier ones, no server may exit, and no write may be
lost. EARLIER_PROGRAM is that of 0.2 or 0.3. The last line is `N passed, N failed`.
"""

from __future__ import annotations

import os
import pathlib
import re
import sys
import tempfile
import time

from cluster import Cluster, free_ports
from mistakes import await_text
from store_data import Session, Store
from surface import run

SERVERS = (1, 2, 3)
TOO_OLD = "is too old: it runs Coracle 0.3 or older"
CPU_SHARE_MAX = 0.05  # of a server that refuses its peers, or is refused


def await_in_log(cluster: Cluster, server: int, text: str) -> str:
    return await_text(lambda: cluster.log_of(server).read_text("utf-8"), text)


def cpu_seconds(cluster: Cluster, server: int) -> float:
    fields = pathlib.Path(f"/proc/{cluster.processes[server].pid}/stat").read_text().split(") ")[1]
    return sum(map(int, fields.split()[11:13])) / os.sysconf("SC_CLK_TCK")


def check_pauses(cluster: Cluster, server: int) -> None:
    before = cpu_seconds(cluster, server)
    time.sleep(2)
    assert cpu_seconds(cluster, server) - before < 2 * CPU_SHARE_MAX, "they dial without a pause"


def check_refusal(cluster: Cluster, program: str) -> None:
    """Server 1 has today's binary."""
    for peer in (2, 3):
        said = await_in_log(cluster, 1, f"sender={peer} reason=too_old")
        assert re.search(rf"warn.* sender={peer} reason=too_old advice=.*{TOO_OLD}", said), said
        await_in_log(cluster, peer, TOO_OLD)
    await_text(lambda: run(program, "status", "--check", cluster.address(1)), TOO_OLD)
    said = run(program, "members", "--health", "--servers", cluster.address(1))
    assert said.count("health=too_old") == 2, said
    for words in (["verify"], ["elections"], ["backup", str(cluster.directory / "backup")]):
        said = run(program, *words, "--servers", cluster.address(2))
        assert "too old" in said, said
    check_pauses(cluster, 1)


def upgrade_first(cluster, program, end):
    """Ends server 1 with `end` and starts it with today's binary, with writes before and after."""
    cluster.start(*SERVERS)
    store = Store(cluster)
    session = Session(store)
    store.write(session, 200)
    end(1)
    cluster.start(1, program=program)
    check_refusal(cluster, program)
    store.client.server = cluster.leader()
    store.write(session, 200)
    return store, session


def rolling_upgrade(earlier: str, program: str, directory: pathlib.Path) -> None:
    """The majority goes on, first with the earlier binary and then with today's."""
    with Cluster(earlier, directory, SERVERS) as cluster:
        store, session = upgrade_first(cluster, program, cluster.stop)
        cluster.stop(2)
        cluster.start(2, program=program)
        store.client.server = 2
        store.write(session, 200)
        await_in_log(cluster, 2, "sender=3 reason=too_old")
        await_text(lambda: run(program, "status", "--check", cluster.address(3)), TOO_OLD)
        assert cluster.running() == list(SERVERS), cluster.logs()
        cluster.stop(3)
        cluster.start(3, program=program)
        store.check()


def stop_all(earlier: str, program: str, directory: pathlib.Path) -> None:
    """What the manual advises, after the refusal."""
    with Cluster(earlier, directory, SERVERS) as cluster:
        store, session = upgrade_first(cluster, program, cluster.kill)
        cluster.stop(*SERVERS)
        cluster.start(*SERVERS, program=program)
        store.client.command(session.last)  # a retry, which must not be applied again
        store.write(session, 50)
        store.check()
        [known] = re.findall(r"\(release (\d+)\)", run(program, "--version"))
        await_text(lambda: run(program, "status", cluster.address(1)), f"\nrelease={known} ")


def new_servers(earlier: str, program: str, directory: pathlib.Path) -> None:
    """An earlier binary neither bootstraps a cluster with today's, nor is it added to one."""
    with Cluster(program, directory, SERVERS) as cluster:
        cluster.start(1, program=earlier)
        cluster.start(2, 3)
        await_text(lambda: run(program, "status", cluster.address(2)), "server 1 is too old")
        check_pauses(cluster, 1)
        cluster.stop(1)
        cluster.start(1)
        leader = cluster.address(cluster.leader())
        [cluster.ports[4]] = free_ports(1)
        cluster.start(4, program=earlier, flags=["--join"])
        cluster.await_answer(4, "status")
        said = run(program, "add", "4", cluster.address(4), "--servers", leader)
        assert TOO_OLD in said, said


def main() -> None:
    earlier, program = map(os.path.abspath, sys.argv[1:3])
    cases, failed = (rolling_upgrade, stop_all, new_servers), 0
    for case in cases:
        with tempfile.TemporaryDirectory(prefix="coracle-too-old-") as directory:
            try:
                case(earlier, program, pathlib.Path(directory))
            except (AssertionError, RuntimeError, TimeoutError) as error:
                print(f"{case.__name__}: {error}", flush=True)
                failed += 1
    print(f"{len(cases) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
