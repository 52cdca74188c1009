#!/usr/bin/env python3
"""worker.py NAME URL...: works on the jobs of `jobs`, through any of its servers' --api."""
import concurrent.futures
import http.client
import json
import random
import sys
import time
import urllib.error
import urllib.request
import uuid
from typing import Any


class Refused(Exception):
    """The service has said no."""


class OutcomeUnknown(Exception):
    """A retry was turned away, but an earlier attempt may have been applied."""


def call(servers: list[str], method: str, once: bool = False, **fields: Any) -> Any:
    """Tries one server after the other. `once` sends a key, which servers keep for an hour."""
    headers = {"Content-Type": "application/json"}
    if once:
        headers["Idempotency-Key"] = str(uuid.uuid4())
    body = json.dumps(fields).encode()
    deadline = time.monotonic() + 600  # well within that hour
    pause, may_be_applied = 0.05, False
    while time.monotonic() < deadline:
        request = urllib.request.Request(f"{servers[0].rstrip('/')}/{method}", body, headers)
        try:
            with urllib.request.urlopen(request, timeout=1) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code == 410:  # it was applied, but the reply is no longer kept
                return None
            if error.code not in (502, 503, 504):
                why = error.read().decode(errors="replace").strip()
                is_from_key = once and error.code in (409, 422)  # 409: the refusals of apply()
                if may_be_applied and not is_from_key:
                    raise OutcomeUnknown(why) from None
                raise Refused(why) from None
            may_be_applied = may_be_applied or error.code != 503
        except (OSError, http.client.HTTPException):
            may_be_applied = True
        servers.append(servers.pop(0))
        time.sleep(random.uniform(pause / 2, pause))
        pause = min(2 * pause, 1)  # the servers may be overloaded
    raise TimeoutError(f"no server has answered {method}")


def work_on(payload: str) -> str:
    time.sleep(0.1)
    return payload.upper()


def run(name: str, servers: list[str]) -> None:
    pool = concurrent.futures.ThreadPoolExecutor()
    job = None
    while True:
        # An idle worker spends no keys. If it loses a reply, that job waits until its lease ends.
        job = call(servers, "take", once=job is not None, worker=name)
        if job is None:
            time.sleep(0.2)
            continue
        work = pool.submit(work_on, job["payload"])
        try:
            while concurrent.futures.wait([work], timeout=0.5).not_done:
                call(servers, "renew", id=job["id"], token=job["token"])
            result = f"failed: {work.exception()}" if work.exception() else work.result()
            call(servers, "finish", once=True, id=job["id"], token=job["token"], result=result)
            print("finished", job["id"], job["token"], flush=True)
        except Refused as refused:
            print("refused", job["id"], job["token"], refused, flush=True)
        except OutcomeUnknown as unknown:
            print("unknown", job["id"], job["token"], unknown, flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    run(sys.argv[1], sys.argv[2:])
