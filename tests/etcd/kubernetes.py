"""kube-apiserver: a watch across kill -9 of the leader, and compaction"""

import collections
import concurrent.futures
import json
import secrets
import ssl
import time
import urllib.error

import packages
from cluster import HTTP_ERRORS, request, running, wait_for

MAPS = "/api/v1/namespaces/default/configmaps"
WRITES = 400


def checks(store):
    program = packages.kube_apiserver()
    with running(store) as cluster:
        began = time.monotonic()
        call = start_apiserver(cluster, program)
        wait_for("kube-apiserver", lambda: call("/readyz"), seconds=180)
        version = json.load(call("/version"))["gitVersion"]
        yield True, f"kube-apiserver {version} is ready after {time.monotonic() - began:.1f} s"

        wait_for("the default namespace", lambda: call("/api/v1/namespaces/default"))
        revision = json.load(call(MAPS, {"metadata": {"name": "first"}}))["metadata"][
            "resourceVersion"]
        old_list = f"{MAPS}?resourceVersion={revision}&resourceVersionMatch=Exact"
        before = status_of(call, old_list)
        yield from watch_across_failover(cluster, call, revision)

        wait_for("a compacted list to give 410", lambda: status_of(call, old_list) == 410, 120)
        yield before == 200, f"a list at revision {revision} gives {before}, and 410 once compacted"


def watch_across_failover(cluster, call, revision):
    def create(name):
        began = time.monotonic()
        created = status_of(call, MAPS, {"metadata": {"name": name}}) == 201
        return name, created, time.monotonic() - began

    stream = call(f"{MAPS}?watch=1&resourceVersion={revision}&timeoutSeconds=120", timeout=120)
    with stream, concurrent.futures.ThreadPoolExecutor(5) as pool:
        watching = pool.submit(read_until_last, stream)
        writes = []
        for write in pool.map(create, (f"map-{i}" for i in range(WRITES)), timeout=120):
            writes.append(write)
            if len(writes) == WRITES // 4:
                cluster.kill_leader()
        call(MAPS, {"metadata": {"name": "last"}})
        events = watching.result()

    acknowledged = {name for name, created, _ in writes if created} | {"last"}
    yield (len(acknowledged) > 0.9 * WRITES,
           f"{len(acknowledged)} of {WRITES + 1} writes are acknowledged across kill -9 of the "
           f"leader; the slowest takes {max(seconds for *_, seconds in writes):.2f} s")
    shown = collections.Counter(event["name"] for event in events)
    missing, repeated = len(acknowledged - set(shown)), len(events) - len(shown)
    revisions = [int(event["resourceVersion"]) for event in events]
    ordered = revisions == sorted(revisions)
    yield (ordered and missing == repeated == 0,
           f"the watch shows {len(events)} writes {'in' if ordered else 'out of'} order: "
           f"{missing} missing, {repeated} repeated")


def read_until_last(stream):
    events = []
    for event in map(json.loads, stream):
        if event["type"] != "ADDED":
            raise RuntimeError(f"the watch shows {event}")
        events.append(event["object"]["metadata"])
        if events[-1]["name"] == "last":
            break
    return events


def status_of(call, path, body=None):
    try:
        return call(path, body).status
    except urllib.error.HTTPError as error:
        return error.code
    except HTTP_ERRORS:
        return None


def start_apiserver(cluster, program):
    """Returns a function that sends it a request."""
    folder, address, token = cluster.new_folder(), cluster.new_address(), secrets.token_hex()
    (folder / "tokens").write_text(f"{token},judge,judge,system:masters\n")
    packages.output_of("openssl", "genrsa", "-out", folder / "key", "2048")
    cluster.start("kube-apiserver", [
        program, "--etcd-servers=" + ",".join(f"http://{each.api}" for each in cluster.members),
        "--etcd-compaction-interval=5s", "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1", f"--secure-port={address.split(':')[1]}",
        "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
        "--cert-dir=.", "--token-auth-file=tokens", "--service-account-issuer=https://localhost",
        "--service-account-key-file=key", "--service-account-signing-key-file=key"], cwd=folder)

    def call(path, body=None, **options):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.load_verify_locations(folder / "apiserver.crt")
        return request(f"https://{address}{path}", body, {"Authorization": f"Bearer {token}"}, tls,
                       **options)
    return call
