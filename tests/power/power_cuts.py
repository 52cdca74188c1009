"""Cuts the power of real servers on ext4 and XFS, with and without io_uring, and checks that no
acknowledged write is lost. Where it cannot run, it says why, and its status is 77."""

import argparse
import collections
import contextlib
import importlib.util
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/releases"))

from cases import CASES, Trial  # noqa: E402
from machines import MKFS, Failure, Machines, enter_own_mount_namespace  # noqa: E402

SKIPPED = 77
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
EVENTS = {"starts with io_uring": b"through=io_uring", "starts with threads": b"through=threads",
          "repairs": b"event=cured_damage", "snapshots": b"event=took_snapshot",
          "installed snapshots": b"event=installed_snapshot"}


class Skipped(Exception):
    """This machine lacks something."""


def parse_options():
    parser = argparse.ArgumentParser(
        prog="tests/long power", description=__doc__, allow_abbrev=False,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="cases:\n" + "\n".join(f"  {name:17}{CASES[name].description}" for name in CASES))
    parser.add_argument("cases", nargs="*", metavar="CASE", help="by default, all")
    parser.add_argument("--cuts", type=int, default=200, metavar="N",
                        help="power cuts in all (200); at least one for each case and file system")
    parser.add_argument("--only", choices=MKFS, help="uses only this file system")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), metavar="N",
                        help="repeats the random choices of a run, but not its timing")
    parser.add_argument("--programs", type=pathlib.Path, default=ROOT / "build/release/apps",
                        metavar="FOLDER", help="uses the programs in it, and builds nothing")
    options = parser.parse_args()
    options.cases = options.cases or list(CASES)
    options.file_systems = [options.only] if options.only else list(MKFS)
    for name in options.cases:
        if name not in CASES:
            parser.error(f"unknown case {name}; choose from {', '.join(CASES)}")
        if not shutil.which(program := options.programs.resolve() / CASES[name].service.program):
            parser.error(f"{program} is not a program")
    return options


def require_tools(file_systems):
    if os.geteuid() != 0:
        raise Skipped("it mounts file systems, which needs root")
    for device, what in (("/dev/loop-control", "loop devices"), ("/dev/fuse", "FUSE")):
        try:
            os.close(os.open(device, os.O_RDWR))
        except OSError as error:
            raise Skipped(f"it needs {what}: {error}") from error
    for program in ("mount", "setpriv", *(MKFS[name][0] for name in file_systems)):
        if not shutil.which(program):
            raise Skipped(f"this machine has no {program}")
    if not importlib.util.find_spec("pyfuse3"):
        raise Skipped("this machine has no python3-pyfuse3")


def require_mounts(file_systems, folder):
    """A container may forbid mounts or have no loop device, and a kernel may lack a file system."""
    image, place = folder / "probe.image", folder / "probe"
    place.mkdir()
    for name in file_systems:
        with image.open("wb") as file:
            file.truncate(300 << 20)  # the smallest XFS
        for command in ([*MKFS[name], image], ["mount", "-o", "loop", image, place]):
            done = subprocess.run(command, check=False, capture_output=True, text=True)
            if done.returncode != 0:
                raise Skipped(f"{name} does not work on a loop device: {done.stderr.strip()}")
        subprocess.run(["umount", place], check=True)
    image.unlink()


@contextlib.contextmanager
def private_folder():
    """Whatever is still mounted in it goes away with it."""
    with tempfile.TemporaryDirectory() as name:
        try:
            enter_own_mount_namespace()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=700", "power", name], check=True)
        except (OSError, subprocess.CalledProcessError) as error:
            raise Skipped(f"it may not mount: {error}") from error
        try:
            yield pathlib.Path(name).resolve()
        finally:
            subprocess.run(["umount", "--lazy", name], check=True)


@contextlib.contextmanager
def disks_in(folder):
    from disks import Disks  # only now that pyfuse3 is known to be there

    (folder / "disks").mkdir()
    try:
        disks = Disks(folder / "disks", max(case.servers for case in CASES.values()))
    except OSError as error:
        raise Skipped(error) from error
    with disks:
        # If the process of the disks were the last in the namespace of the file systems, its end
        # would unmount them, and wait forever for its own answers.
        enter_own_mount_namespace()
        yield disks


def run_trial(name, file_system, cuts, options, disks, folder):
    """Returns whether it has passed, and its counts."""
    case, began, failure = CASES[name], time.monotonic(), ""
    draw = random.Random(f"{options.seed} {name} {file_system}")
    program = str(options.programs.resolve() / case.service.program)
    directory = pathlib.Path(tempfile.mkdtemp(dir=folder))
    with Machines(program, directory, case.servers, disks, file_system, draw) as machines:
        trial = Trial(case, machines, draw)
        try:
            machines.make_file_systems()
            trial.run(cuts)
        except (Failure, OSError, subprocess.SubprocessError) as error:
            failure = (f"{error}\nThe write path was {machines.write_path}. "
                       f"{copy_evidence(machines)} has the logs and the data.\n{machines.logs()}")
    counts = machines.counts + collections.Counter({"acknowledged writes": trial.clients.writes})
    logs = b"".join(path.read_bytes() for path in directory.glob("*.log"))
    counts += {what: logs.count(event) for what, event in EVENTS.items()}
    print(f"{name:16}{file_system:5}{time.monotonic() - began:4.0f} s  "
          f"{'FAILED after' if failure else 'ok:'} {headline(counts)}{failure and ': '}{failure}")
    return not failure, counts


def copy_evidence(machines):
    machines.kill_all()
    copy = tempfile.mkdtemp(prefix="failed-power-cuts-")
    with contextlib.suppress(OSError):  # a file system may have shut down
        shutil.copytree(machines.directory, copy, dirs_exist_ok=True)
    return copy


def headline(counts):
    return f"{counts['power cuts']} power cuts, {counts['acknowledged writes']} acknowledged writes"


def run_trials(options, disks, folder):
    """Returns whether each has passed."""
    trials = [(name, file_system) for name in options.cases for file_system in options.file_systems]
    results, totals = [], collections.Counter()
    print(f"seed {options.seed}, Linux {os.uname().release}")
    for index, trial in enumerate(trials):
        cuts = max(1, len(range(index, options.cuts, len(trials))))
        has_passed, counts = run_trial(*trial, cuts, options, disks, folder)
        results.append(has_passed)
        totals += counts
    print(", ".join(f"{what}: {count}" for what, count in sorted(totals.items())))
    if not totals["starts with io_uring"]:
        print("io_uring was not tested: no server has used it")
    print(f"{' and '.join(options.file_systems)}: {headline(totals)}"
          + (", none lost" if all(results) else ""))
    return results


def interrupt(*_):
    """Only the first signal counts, so that no second one interrupts the cleanup."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def main():
    options = parse_options()
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    for number in STOP_SIGNALS:
        signal.signal(number, interrupt)
    try:
        require_tools(options.file_systems)
        with private_folder() as folder:
            require_mounts(options.file_systems, folder)
            with disks_in(folder) as disks:
                results = run_trials(options, disks, folder)
    except Skipped as reason:
        print(f"skipped: {reason}\n0 passed, 0 failed")
        return SKIPPED
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return not all(results)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
