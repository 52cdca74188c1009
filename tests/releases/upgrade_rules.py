"""Replaces three servers of a release's `feature_flags`, which has rules for its callers.

    upgrade_rules.py VERSION EARLIER_PROGRAM PROGRAM [RUNS]

Meanwhile two users set flags of their team, and try a flag of another team. Each command must be
applied once and name its caller, each attempt on the other flag must be denied, and the new servers
must repeat all replies. The last line is `N passed, N failed`.
"""

import concurrent.futures
import itertools
import pathlib
import tempfile
import threading

from services import FlagsCluster
from upgrade import SERVERS, check_agreement, replace_all
from upgrade_jobs import main


def set_flags(cluster, stops):
    replies = []
    for user, server in zip(itertools.cycle(["ann", "bob"]), itertools.cycle(SERVERS)):
        if stops.wait(0.01):
            return replies
        servers = (server, *SERVERS)
        denied = cluster.ask(["route_with", user, "/set", {"flag": "blue/x", "on": True}], *servers)
        name = f"red/{len(replies)}"
        request = ["route_with", user, "/set", {"flag": name, "on": True}, name]
        reply = cluster.ask(request, *servers)
        if denied[0] != 403 or reply[0] != 200 or reply[1]["by"] != f"token:red/{user}":
            raise RuntimeError(f"{user} was answered {denied} and {reply}")
        replies.append((request, reply))


def upgrade(earlier, program, how):
    stops = threading.Event()
    with (tempfile.TemporaryDirectory(prefix="coracle-upgrade-") as directory,
          concurrent.futures.ThreadPoolExecutor() as pool,  # its threads end with the servers
          FlagsCluster(earlier, pathlib.Path(directory), SERVERS) as cluster):
        cluster.start(*SERVERS)
        working = pool.submit(set_flags, cluster, stops)
        replace_all(cluster, program, how)
        stops.set()
        replies = working.result()
        for server, (request, reply) in zip(itertools.cycle(SERVERS), replies):
            audit = ["route_with", "ann", "/audit", {"flag": request[3]["flag"]}]
            found = [cluster.ask(request, server), cluster.ask(audit, server)]
            if found != [reply, [200, [reply[1]]]]:
                raise RuntimeError(f"{request} was answered {reply}, now {found}")
        check_agreement(cluster, program)
    return f"{len(replies)} commands, each once and with its caller; as many denied"


if __name__ == "__main__":
    main(upgrade)
