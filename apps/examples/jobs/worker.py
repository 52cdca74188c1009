#!/usr/bin/env python3
"""worker.py NAME URL...: works on the jobs of `jobs`, through any of its servers' --api."""
import concurrent.futures
import http.client
import json
import sys
import time
import urllib.error
import urllib.request
import uuid
from typing import Any


class Refused(Exception):
    """The service has said no."""


def call(servers: list[str], method: str, **fields: Any) -> Any:
    """Tries one server after the other. Thanks to the key, a command is applied once."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
    body = json.dumps(fields).encode()
    deadline = time.monotonic() + 600  # well within the hour for which servers keep the key
    while time.monotonic() < deadline:
        request = urllib.request.Request(f"{servers[0].rstrip('/')}/{method}", body, headers)
        try:
            with urllib.request.urlopen(request, timeout=1) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code not in (502, 503, 504):
                raise Refused(error.read().decode(errors="replace").strip()) from None
        except (OSError, http.client.HTTPException):
            pass
        servers.append(servers.pop(0))
        time.sleep(0.05)
    raise TimeoutError(f"no server has answered {method}")


def work_on(payload: str) -> str:
    time.sleep(0.1)
    return payload.upper()


def run(name: str, servers: list[str]) -> None:
    pool = concurrent.futures.ThreadPoolExecutor()
    while True:
        job = call(servers, "take", worker=name)
        if job is None:
            time.sleep(0.2)
            continue
        work = pool.submit(work_on, job["payload"])
        try:
            while concurrent.futures.wait([work], timeout=0.5).not_done:
                call(servers, "renew", id=job["id"], token=job["token"])
            result = f"failed: {work.exception()}" if work.exception() else work.result()
            call(servers, "finish", id=job["id"], token=job["token"], result=result)
            print("finished", job["id"], job["token"], flush=True)
        except Refused as refused:
            print("refused", job["id"], job["token"], refused, flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    run(sys.argv[1], sys.argv[2:])
