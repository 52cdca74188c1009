"""eight clients list 100 MB from the leader"""

import json
import pathlib
import re

import packages
from cluster import running

SMALL_CALL_SECONDS_MAX = 1
# A server refuses beyond eight times its default budget of 64 MiB, which one reply may overshoot.
GROWTH_MIB_MAX = 8 * 64 + 128
REFUSALS = {"ResourceExhausted", "Unavailable"}


def checks(store):
    for budget in (None,) if store.name == "etcd" else (None, "1GiB"):
        for holds, figures in with_budget(store, budget):
            yield holds, f"{budget or 'default'} budget: {figures}"


def with_budget(store, budget):
    client = packages.client("lists")
    with running(store, *(["--memory-budget", budget] if budget else [])) as cluster:
        cluster.output_of(client, cluster.leader().api, "fill")
        leader, term = cluster.leader(), cluster.term()
        process = pathlib.Path(f"/proc/{leader.process.pid}")
        (process / "clear_refs").write_text("5")  # resets the peak
        before = peak_mib(process)
        seen = json.loads(cluster.output_of(client, leader.api, "list"))
        growth = peak_mib(process) - before
        elections = cluster.term() - term
    memory = f"the leader grows by {growth} MiB from {before} MiB"
    lists = f"lists {seen['lists']} in {seen['seconds']:.1f} s"
    yield elections == 0, f"{elections} elections"
    yield (set(seen["small"]) == {"OK"} and seen["slowest"] <= SMALL_CALL_SECONDS_MAX,
           f"small calls {seen['small']}, the slowest in {seen['slowest']:.3f} s "
           f"(limit {SMALL_CALL_SECONDS_MAX} s)")
    if budget:
        yield set(seen["lists"]) == {"OK"}, f"{lists}; {memory}"
    else:
        yield set(seen["lists"]) - REFUSALS == {"OK"}, lists
        yield growth <= GROWTH_MIB_MAX, f"{memory} (limit: by {GROWTH_MIB_MAX} MiB)"


def peak_mib(process):
    return int(re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())[1]) // 1024
