"""etcd's own tests, unchanged: each one that real etcd passes"""

import concurrent.futures
import os
import re
import shutil
import subprocess
import tempfile

import packages

ETCD = "go.etcd.io/etcd"
# For each suite: its package, the files whose tests run, and the files that those need.
SUITES = {
    "server": ("integration",
               "v3_grpc v3_watch v3_lease v3_lock v3_election v3_stm v3_queue v3_barrier "
               "v3_double_barrier",
               "cluster_direct.go logger_test.go util_test.go"),
    "client": ("clientv3/integration",
               "kv txn watch watch_fragment lease leasing mirror namespace",
               "util.go logger_test.go server_shutdown_test.go"),
}


def judge(stores, folder, pattern, jobs):
    tests = [test for test in build(folder) if re.search(pattern, test)]
    failures = {store.name: run_all(store, folder, tests, jobs) for store in stores}
    exceptions = read_exceptions() if "coracle" in failures else {}
    judged = stores[-1]
    results = []
    for test in tests:
        failure = failures[judged.name].get(test)
        if test in failures.get("etcd", {}):
            also = ", but coracle does" if not failure else ""
            print(f"integration: etcd does not pass {test}{also}: {failures['etcd'][test]}")
        elif failure and test in exceptions:
            print(f"integration: exception {test}: {exceptions[test]}")
        else:
            results.append(not failure)
            if failure:
                print(f"integration: FAILED {test}: {failure}; see {judged.logs / test}.log")
    if not results or len(failures.get("etcd", {})) > max(len(tests) / 4, 20):
        print("integration: FAILED: too few tests are left to judge by")
        results.append(False)
    return results


def build(folder):
    """Builds a program for each suite, and returns the names of the tests: SUITE.TEST."""
    shutil.copytree(packages.HERE / "launcher", folder / "src" / ETCD / "integration")
    tests = []
    for suite, (package, topics, others) in SUITES.items():
        source = packages.etcd() / "usr/share/gocode/src" / ETCD / package
        # A folder named clientv3 would hide the package of that name.
        target = folder / "src" / ETCD / package.replace("/", "_")
        target.mkdir(parents=True, exist_ok=True)
        files = [f"{topic}_test.go" for topic in topics.split()]
        for file in files + others.split():
            shutil.copy(source / file, target)
        for file in files:
            names = re.findall(r"^func (Test\w+)", (source / file).read_text("utf-8"), re.M)
            tests += [f"{suite}.{name}" for name in names]
        packages.go(folder, "test", "-c", "-vet=off", "-o", suite,
                    target.relative_to(folder / "src"))
    return tests


def run_all(store, folder, tests, jobs):
    """Returns why each failed test has failed."""
    print(f"integration: {store.name} runs {len(tests)} tests")
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        outcomes = list(pool.map(lambda test: run_test(store, folder, test), tests))
    print(f"integration: {store.name} passes {outcomes.count(None)} of {len(tests)}")
    return {test: failure for test, failure in zip(tests, outcomes) if failure}


def run_test(store, folder, test):
    suite, name = test.split(".")
    path = store.logs / f"{test}.log"
    with tempfile.TemporaryDirectory(prefix="coracle-etcd-", ignore_cleanup_errors=True) as data, \
            path.open("w") as log:
        status = subprocess.call(
            [folder / suite, "-test.v", "-test.timeout=90s", f"-test.run=^{name}$"], cwd=data,
            stdout=log, stderr=log, env=os.environ | {"SERVER": str(store.program), "TMPDIR": data})
    output = path.read_text("utf-8", errors="replace")
    if status == 0 and f"--- PASS: {name} " in output:
        return None
    reasons = re.findall(r"^(?: +\w+\.go:\d+|panic): .{,160}", output, re.M)
    return reasons[-1].strip() if reasons else f"exit status {status}"


def read_exceptions():
    lines = (packages.HERE / "exceptions.txt").read_text("utf-8").splitlines()
    return dict(line.split(maxsplit=1) for line in lines if line and not line.startswith("#"))
