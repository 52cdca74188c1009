"""Lets other people's programs judge the example etcd_server, beside real etcd. Only the results of
etcd_server count, except with --only etcd. The logs are in build/etcd/JUDGE/."""

import argparse
import os
import pathlib
import shutil
import signal
import sys
import time
import traceback

import integration
import kubernetes
import leases
import lists
import packages
import patroni
from cluster import Store

JUDGES = {judge.__name__: judge for judge in (integration, kubernetes, patroni, lists, leases)}


def parse_options():
    parser = argparse.ArgumentParser(
        prog="tests/long etcd", description=__doc__, allow_abbrev=False,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="judges:\n" + "\n".join(f"  {name:13}{JUDGES[name].__doc__}" for name in JUDGES))
    parser.add_argument("judges", nargs="*", metavar="JUDGE", help="by default, all")
    parser.add_argument("--only", choices=("etcd", "coracle"), help="runs only one of the servers")
    parser.add_argument("--program", type=pathlib.Path, metavar="PATH",
                        default=packages.ROOT / "build/release/apps/etcd_server",
                        help="uses this etcd_server, and does not build it")
    parser.add_argument("--filter", default="", metavar="REGEX",
                        help="runs only the integration tests whose names match")
    parser.add_argument("--jobs", type=int, default=4, metavar="N",
                        help="integration tests that run at the same time (4)")
    options = parser.parse_args()
    for name in options.judges:
        if name not in JUDGES:
            parser.error(f"unknown judge {name}; choose from {', '.join(JUDGES)}")
    if options.only != "etcd" and not shutil.which(options.program.resolve()):
        parser.error(f"{options.program} is not a program")
    return options


def run_judge(name, options):
    """Returns whether each check has passed."""
    folder = packages.ROOT / "build/etcd" / name
    shutil.rmtree(folder, ignore_errors=True)
    os.environ["REAL_ETCD"] = str(packages.etcd() / "usr/bin/etcd")
    programs = {"etcd": packages.HERE / "real_etcd", "coracle": options.program.resolve()}
    stores = [Store(each, programs[each], folder / each)
              for each in programs if options.only in (None, each)]
    for store in stores:
        store.logs.mkdir(parents=True)
    if name == "integration":
        return integration.judge(stores, folder, options.filter, options.jobs)
    for reference in stores[:-1]:
        run_checks(name, reference, failure="missed")
    return run_checks(name, stores[-1], failure="FAILED")


def run_checks(name, store, failure):
    results = []
    try:
        for holds, figures in JUDGES[name].checks(store):
            print(f"{name}: {store.name:8}{'ok' if holds else failure:7}{figures}")
            results.append(bool(holds))
    except packages.Unavailable:
        raise
    except Exception as error:
        (store.logs / "judge.log").write_text(traceback.format_exc())
        print(f"{name}: {store.name:8}{failure:7}{error!r}; see {store.logs}")
        results.append(False)
    return results


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results = []
    for name in options.judges or JUDGES:
        began = time.monotonic()
        try:
            results += run_judge(name, options)
            print(f"{name}: took {time.monotonic() - began:.0f} s")
        except packages.Unavailable as error:
            print(f"{name}: NOT RUN: {error}")
            results.append(False)
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return not all(results)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
