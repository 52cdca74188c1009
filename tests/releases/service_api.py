"""What the clients of a service rely on: HTTP routes, their errors, events and their positions, and
the same by RPC. Also the commands and flags of its program.

    service_api.py record PROGRAMS OUT       writes the answers of a release as JSON
    service_api.py check PROGRAMS RECORDED   lists what is answered differently

PROGRAMS is a folder with coracle and jobs. An answer may gain fields; nothing may go away.
"""

from __future__ import annotations

import json
import os
import pathlib
import re
import signal
import sys
import tempfile
from collections.abc import Callable
from typing import Any

from services import ServiceCluster, body_of, differences, events_in, plain
from surface import flags_of, missing_flags

HEADERS = ("Content-Type", "Cache-Control", "Retry-After", "Watch-Position")
WEBSOCKET = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
             "Sec-WebSocket-Key": "A" * 22 + "=="}
OTHER_CLUSTER = "1-1-0"  # a position
Answers = dict[str, Any]


def answer(cluster: ServiceCluster, path: str, body: Any = None, server: int = 1,
           **headers: str) -> Answers:
    sent = {name.replace("_", "-"): value for name, value in headers.items()}
    with cluster.send(cluster.api[server], path, body, sent) as response:
        found: Answers = {name: response.headers[name] for name in HEADERS
                          if name in response.headers}
        if response.headers.get_content_type() == "text/event-stream":
            return found | {"status": response.status, "first": next(events_in(response))}
        return found | {"status": response.status, "body": body_of(response)}


def first_message(cluster: ServiceCluster, path: str) -> Any:
    """Of a WebSocket; or its close code."""
    with cluster.send(cluster.api[1], path, None, WEBSOCKET) as response:
        kind, size = response.fp.read(2)
        data = response.fp.read(int.from_bytes(response.fp.read(2), "big") if size == 126 else size)
    return int.from_bytes(data[:2], "big") if kind == 0x88 else json.loads(data)


def described_routes(cluster: ServiceCluster) -> Any:
    """What clients are generated from, without the texts for people."""
    def stripped(value: Any) -> Any:
        if isinstance(value, list) and all(isinstance(v, dict) and "name" in v for v in value):
            return {each["name"]: stripped(each) for each in value}  # there may be more one day
        if isinstance(value, dict):
            return {name: stripped(each) for name, each in value.items()
                    if name not in ("description", "summary", "info")}
        return value

    return stripped(answer(cluster, "/openapi.json"))


def of_jobs(cluster: ServiceCluster) -> Answers:
    cluster.await_answer(1, *cluster.read_call)
    begin = answer(cluster, "/list")["Watch-Position"]
    job = {"id": "a", "payload": "größe \"1\"\n"}
    found = {
        "command with an empty reply": answer(cluster, "/take", {}),
        "command": answer(cluster, "/submit", job, Idempotency_Key="k"),
        "same key": answer(cluster, "/submit", dict(reversed(job.items())), Idempotency_Key='"k"'),
        "key with another body": answer(cluster, "/submit", {"id": "b"}, Idempotency_Key="k"),
        "long key": answer(cluster, "/submit", job, Idempotency_Key="k" * 256),
        "refusal": answer(cluster, "/renew", {"id": "a"}),
        "refusal with its own status": answer(cluster, "/submit", {}),
        "wrong type": answer(cluster, "/submit", {"id": 1}),
        "no JSON": answer(cluster, "/submit", "{"),
        "fields in the URL of a POST": answer(cluster, "/submit?id=c", {}),
        "large command": answer(cluster, "/submit", {"id": "x" * (1 << 20)}),
        "command by GET": answer(cluster, "/submit"),
        "command of a timer": answer(cluster, "/expire", {"id": "a"}),
        "other host": answer(cluster, "/list", Host="other.example"),
        "RPC with names": cluster.rpc(1, "submit", {"id": "b"}),
        "RPC with an array": cluster.rpc(1, "submit", ["c", "payload"]),
        "RPC refusal": cluster.rpc(1, "renew", {"id": "a"}),
        "RPC query with a position": cluster.rpc(1, "list", {}, True),
        "RPC watch": cluster.watch(1, begin, 3),
        "query": answer(cluster, "/list"),
        "query by POST": answer(cluster, "/list", {}),
        "health": [answer(cluster, path)["status"] for path in ("/healthz", "/readyz")],
        "OpenAPI": described_routes(cluster),
    }
    first = cluster.events(1, begin, 1)[0]["id"]
    found["Last-Event-ID wins"] = answer(cluster, f"/events?after={begin}", Last_Event_ID=first)
    found["events after nonsense"] = answer(cluster, "/events?after=x")
    for name, query in (("from now", ""), ("after a query", f"?after={begin}"),
                        ("after an event", f"?after={first}"),
                        ("with a prefix", f"?after={begin}&prefix=c"),
                        ("that are gone", f"?after={OTHER_CLUSTER}")):
        found[f"events {name}"] = answer(cluster, "/events" + query)
        found[f"WebSocket events {name}"] = first_message(cluster, "/events" + query)
    return found


def without_leader(cluster: ServiceCluster) -> Answers:
    cluster.ask(["route", "/openapi.json"], 1)
    return {"command": answer(cluster, "/take", {}), "query": answer(cluster, "/list"),
            "ready": answer(cluster, "/readyz")["status"], "events": answer(cluster, "/events"),
            "WebSocket events": first_message(cluster, "/events")}


def without_majority(cluster: ServiceCluster) -> Answers:
    """The leader gets a command while its followers hang. On a busy machine, it may have stepped
    down before, which is answered with 503."""
    cluster.start(2, 3)
    for _ in range(10):
        cluster.ask(["position"])
        leader = cluster.leader()
        followers = [process for server, process in cluster.processes.items() if server != leader]
        for process in followers:
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
        found = answer(cluster, "/take", {}, server=leader)
        if found["status"] != 503:
            break
        for process in followers:
            process.send_signal(signal.SIGCONT)
    return found


def of_store(cluster: ServiceCluster) -> Answers:
    begin = cluster.ask(["position"])
    requests = [("/set", {"key": "a", "value": "1"}), ("/append", {"key": "a", "value": "2"}),
                ("/compare_and_set", {"key": "a", "value": "3", "expected": None}),
                ("/compare_and_set", {"key": "b", "value": "3", "expected": None}),
                ("/get?key=a", None), ("/get?key=c", None), ("/get", None),
                ("/list?prefix=a", None), ("/list?after=a", None), ("/delete", {"key": "a"}),
                ("/set", {"key": "c", "value": "", "ttl_ms": -1}),
                ("/set", {"key": "c", "value": "", "ttl_ms": 1})]
    found = {f"{path} {body or ''}".strip(): answer(cluster, path, body) for path, body in requests}
    return found | {"events": cluster.events(1, begin, 6), "OpenAPI": described_routes(cluster)}


def observe(program: pathlib.Path, members: int, ask: Callable[[ServiceCluster], Answers]) -> Any:
    """Starts one server. Positions are opaque, and differ from run to run."""
    with (tempfile.TemporaryDirectory(prefix="coracle-api-") as directory,
          ServiceCluster(str(program), pathlib.Path(directory), range(1, members + 1)) as cluster):
        cluster.start(1)
        return json.loads(re.sub(r'"\d+(-\d+)+"', '"POSITION"', json.dumps(plain(ask(cluster)))))


def main() -> None:
    if len(sys.argv) != 4 or sys.argv[1] not in ("record", "check"):
        sys.exit(__doc__)
    programs, path = (pathlib.Path(each).absolute() for each in sys.argv[2:])
    jobs = programs / "jobs"
    answers = {"jobs": observe(jobs, 1, of_jobs), "no leader": observe(jobs, 3, without_leader),
               "no majority": observe(jobs, 3, without_majority),
               "coracle": observe(programs / "coracle", 1, of_store)}
    if sys.argv[1] == "record":
        text = json.dumps({"flags": flags_of(str(jobs)), "answers": answers}, indent=1)
        path.write_text(text + "\n", encoding="utf-8")
        return
    recorded = json.loads(path.read_text(encoding="utf-8"))
    wrong = missing_flags(str(jobs), recorded["flags"]) + differences(recorded["answers"], answers)
    if wrong:
        sys.exit("\n  ".join(["different or missing in these programs:", *wrong]))


if __name__ == "__main__":
    main()
