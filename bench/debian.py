"""Programs from Debian packages that must not be installed, because that would start a server, and
start it again after each boot."""
import glob
import os
import shlex
import subprocess
import sys

UNPACK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cmake", "unpack")


def find(programs, packages):
    """Returns the folder that contains all of these programs, or None if there is none.

    If they are not installed, unpacks the packages into build/packages.
    """
    places = os.get_exec_path()
    for attempt in ("installed", "unpacked"):
        if attempt == "unpacked":
            unpacked = subprocess.run([UNPACK, *packages], stdout=subprocess.PIPE, text=True,
                                      check=False).stdout.strip()
            places = [os.path.join(unpacked, "usr", each) for each in ("bin", "sbin")]
        for place in places:
            if all(os.access(os.path.join(place, each), os.X_OK) for each in programs):
                return place if attempt == "installed" else wrap(unpacked, place, programs)
    print(f"bench: found no {', '.join(programs)}", file=sys.stderr)
    return None


def wrap(unpacked: str, place: str, programs: list[str]) -> str:
    """Returns a folder whose programs also find the libraries that were unpacked with them."""
    libraries = [folder for parent in ("lib", "usr/lib")
                 for folder in glob.glob(f"{glob.escape(unpacked)}/{parent}/*-linux-*")]
    if not libraries:
        return place
    folder = os.path.join(unpacked, "wrapped")
    os.makedirs(folder, exist_ok=True)
    for program in programs:
        draft = os.path.join(folder, f"{program}.{os.getpid()}")  # tests run at the same time
        with open(draft, "w", encoding="utf-8") as script:
            script.write(f"#!/bin/sh\nexport LD_LIBRARY_PATH={shlex.quote(':'.join(libraries))}\n"
                         f'exec {shlex.quote(os.path.join(place, program))} "$@"\n')
        os.chmod(draft, 0o755)
        os.replace(draft, os.path.join(folder, program))
    return folder
