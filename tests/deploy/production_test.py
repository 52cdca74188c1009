"""production_test.py BUILD_FOLDER: types docs/production.md into a shell, as a reader would.

The three machines are containers with a systemd of their own, in a private network. Stand-ins for
`ssh` and `scp` enter them; the one for `apt-get` checks that this machine has the packages, whose
/usr they share. Exits with 77, for "skipped", without root or systemd.
"""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/guides"))

import check  # noqa: E402
import page as pages  # noqa: E402
from getting_started_test import type_into_shell  # noqa: E402
from systemd_test import PATIENCE_SECONDS, SKIPPED, find_nspawn, run, unpacked  # noqa: E402

MACHINES = (1, 2, 3)
HOSTS = "127.0.0.1 localhost\n" + "".join(f"10.0.0.{n} db{n}.example\n" for n in MACHINES)
STAND_INS = {
    "ssh": 'pid=$(cat "$HOME/${1#root@}"); shift\n'
           'exec nsenter -a -t "$pid" env -i PATH=/run/stand-ins:/usr/sbin:/usr/bin '
           'sh -c "cd /root && $*"',
    "scp": 'for file in "${@:2:$#-2}"; do\n'
           '  tar -cC "$(dirname "$file")" "$(basename "$file")" |\n'
           '    ssh "$(tr -d : <<<"${!#}")" tar -x\n'
           'done',
    "apt-get": '[ "$1" = update ] || dpkg-query --admindir /run/dpkg --show "${@:3}" >/dev/null',
}


def own_cgroups(name, cleanup):
    """Each systemd needs a tree of its own. Returns the files that move a process there."""
    folders = []
    for line in pathlib.Path("/proc/self/cgroup").read_text("ascii").splitlines():
        _, kind, path = line.split(":", 2)
        for top in {"": ("unified", ""), "name=systemd": ("systemd",)}.get(kind, ()):
            own = pathlib.Path("/sys/fs/cgroup", top, path[1:])
            if (own / "cgroup.procs").exists():
                (own / name).mkdir()
                folders.append(own / name)
                cleanup.callback(subprocess.run, ["find", own / name, "-type", "d", "-delete"])
    return [folder / "cgroup.procs" for folder in folders]


def boot(number, home, cleanup):
    """Returns whether it runs. `ssh` finds the pid of its systemd in a file named like the host."""
    name = f"coracle-{os.getpid()}-{number}"
    cgroups = own_cgroups(name, cleanup)
    run("ip", "link", "add", f"to{number}", "type", "veth", "peer", f"eth{number}")
    run("ip", "link", "set", f"to{number}", "master", "switch", "up")
    log = cleanup.enter_context(open(home / f"{number}.log", "wb"))
    nspawn = subprocess.Popen(
        [find_nspawn(), "--directory=/", "--volatile=yes", "--boot", "--register=no", "--keep-unit",
         f"--machine={name}", "--private-network", "--tmpfs=/usr/local/bin",
         f"--bind-ro={home}/bin:/run/stand-ins", "--bind-ro=/var/lib/dpkg:/run/dpkg",
         "systemd.unit=basic.target", "systemd.firstboot=no"],
        stdin=subprocess.DEVNULL, stdout=log, stderr=log,
        preexec_fn=lambda: [file.write_text("0") for file in cgroups])
    cleanup.callback(nspawn.wait)
    cleanup.callback(nspawn.terminate)
    deadline = time.monotonic() + PATIENCE_SECONDS
    while nspawn.poll() is None and time.monotonic() < deadline:
        time.sleep(0.1)
        pid = subprocess.run(["pgrep", "-x", "-P", str(nspawn.pid), "systemd"], text=True,
                             stdout=subprocess.PIPE, check=False).stdout.strip()
        inside = ["nsenter", "-a", "-t", pid]
        if pid and subprocess.run([*inside, "systemctl", "is-active", "basic.target"],
                                  capture_output=True, check=False).returncode == 0:
            (home / f"db{number}.example").write_text(pid, "ascii")
            run("ip", "link", "set", f"eth{number}", "netns", pid)
            run(*inside, "sh", "-ec", f"mkdir -p /root; printf '{HOSTS}' >/etc/hosts; "
                "echo 'hosts: files' >/etc/nsswitch.conf; "
                f"ip address add 10.0.0.{number}/24 dev eth{number}; ip link set eth{number} up")
            return True
    print("skipped: systemd does not boot here:\n" + (home / f"{number}.log").read_text()[-2000:])
    return False


def main(build, prometheus, cleanup):
    home = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
    (home / "bin").mkdir()
    for name, script in STAND_INS.items():
        (home / "bin" / name).write_text(f"#!/bin/bash\n{script}\n", "ascii")
        (home / "bin" / name).chmod(0o755)
    (home / "hosts").write_text(HOSTS, "ascii")
    run("mount", "--bind", str(home / "hosts"), "/etc/hosts")
    for command in ("link set lo up", "link add switch up type bridge",
                    "address add 10.0.0.100/24 dev switch"):
        run("ip", *command.split())
    if not all(boot(number, home, cleanup) for number in MACHINES):
        return SKIPPED
    run("cmake", "--install", build, "--prefix", str(home / ".local"))
    (home / "apps").symlink_to(ROOT / "apps")

    page = pages.Page("production.md", (ROOT / "docs/production.md").read_text("utf-8"))
    expected = [line for session in page.sessions for line in session.text]
    commands = re.findall(r"(?m)^\$ (.*(?:\n  .*)*)", "\n".join(expected))
    said = type_into_shell(commands, str(home), seconds=800, HOME=str(home),
                           PATH=f"{home}/bin:{prometheus}:{os.environ['PATH']}")
    if check.matches(expected, said):
        return 0
    print("The page says something else than the shell:", *said, sep="\n")
    return 1


if __name__ == "__main__":
    if os.geteuid() != 0 or not os.path.isdir("/run/systemd") or shutil.which("systemctl") is None:
        print("skipped: needs root and systemd")
        sys.exit(SKIPPED)
    if len(sys.argv) == 2:  # packages are fetched before the network is left
        find_nspawn()
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", *sys.argv,
                              os.path.join(unpacked("prometheus"), "usr/bin")])
    with contextlib.ExitStack() as stack:
        sys.exit(main(os.path.abspath(sys.argv[1]), sys.argv[2], stack))
