#!/usr/bin/env python3
"""worker.py NAME [ADDRESS...]: works on the jobs of `jobs`, through any of its servers' --api.

It needs the package in clients/python. Without addresses, it takes those in CORACLE_API.
"""
import concurrent.futures
import sys
import time

import coracle


def work_on(payload: str) -> str:
    time.sleep(0.1)
    return payload.upper()


def run(name: str, jobs: coracle.Client) -> None:
    pool = concurrent.futures.ThreadPoolExecutor()
    job = None
    while True:
        # An idle worker spends no keys. If it loses a reply, that job waits until its lease ends.
        try:
            job = jobs.call("take", {"worker": name}, repeatable=job is None)
        except coracle.ReplyLost:
            job = None
        if job is None:
            time.sleep(0.2)
            continue
        work = pool.submit(work_on, job["payload"])
        lease = {"id": job["id"], "token": job["token"]}
        try:
            while concurrent.futures.wait([work], timeout=0.5).not_done:
                jobs.call("renew", lease, repeatable=True)
            result = f"failed: {work.exception()}" if work.exception() else work.result()
            jobs.call("finish", lease | {"result": result})
            print("finished", job["id"], job["token"], flush=True)
        except coracle.Refused as refused:
            print("refused", job["id"], job["token"], refused, flush=True)
        except (coracle.OutcomeUnknown, coracle.ReplyLost) as unknown:
            print("unknown", job["id"], job["token"], unknown, flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    run(sys.argv[1], coracle.Client(sys.argv[2:] or None, timeout=600))
