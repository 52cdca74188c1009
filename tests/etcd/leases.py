"""10,000 leases across a failover, half of them renewed"""

import json
import types

import packages
from cluster import running


def checks(store):
    client = packages.client("leases")
    with running(store) as cluster:
        leader = cluster.leader()
        followers = [member.api for member in cluster.members if member != leader]
        output = cluster.output_of(client, str(leader.process.pid), leader.api, *followers)
    seen = types.SimpleNamespace(**json.loads(output))
    yield (seen.kept == seen.half,
           f"{seen.kept} of {seen.half} renewed leases survive a failover of {seen.failover:.2f} s")
    yield (seen.expired == seen.half and seen.early == 0,
           f"{seen.expired} of {seen.half} other leases expire after it, {seen.early} too early")
    yield (0 < seen.last <= seen.ttl + 1,
           f"the last lease expires {seen.last:.2f} s after it (limit {seen.ttl + 1} s)")
