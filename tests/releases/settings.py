"""A file of settings as an operator of a release writes it, and what a server makes of it.

    settings.py record PROGRAM FOLDER   writes FOLDER/server.toml, and its effects as effects.json
    settings.py check PROGRAM FOLDER    starts a server with that file, and lists what differs
"""

from __future__ import annotations

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import urllib.request
from typing import Any

from cluster import PATIENCE
from services import differences
from surface import Client

# Has each form that docs/operate/settings.md shows. Port 0 lets the server choose a free port.
SETTINGS = """\
# /etc/coracle/server.toml
id = 7
members = ["7=127.0.0.1:1"]
listen = "127.0.0.1:0"
api = [
  "127.0.0.1:0",  # a list may have several lines
  "127.0.0.2:0",
]
http = "127.0.0.1:0,127.0.0.3:0"
data = "größe #1/data"
log-format = 'json'
election-timeout = "200ms-400ms"
keep-release = 3
quota = "2GiB"
breakable = false
api-host = ""
"""
VARIABLES = {"CORACLE_SETTING_QUOTA": "3MiB"}  # which wins over the file
PORTS = {"listens": 1, "serves_api": 2, "serves_pages": 2}  # how often each event is logged


def read_addresses(server: subprocess.Popen[str]) -> dict[str, list[str]]:
    addresses: dict[str, list[str]] = {event: [] for event in PORTS}
    said = []
    for line in server.stderr or ():
        said.append(line)
        logged = json.loads(line) if line.startswith("{") else {}
        if logged.get("event") in PORTS:
            addresses[logged["event"]].append(logged["address"])
        if all(len(addresses[event]) == count for event, count in PORTS.items()):
            return addresses
    raise RuntimeError("the server has not opened its ports:\n" + "".join(said))


def ask(addresses: dict[str, list[str]]) -> dict[str, Any]:
    client = Client(int(addresses["listens"][0].split(":")[1]))
    client.call("coracle.await_leader", [0])
    with urllib.request.urlopen(f"http://{addresses['serves_pages'][0]}/metrics",
                                timeout=PATIENCE) as page:
        quota = re.findall(r"^coracle_map_quota_bytes (\S+)", page.read().decode(), re.M)
    _, cluster_version, server = client.call("coracle.cluster", [])[1][:3]
    return {"id": server, "cluster version": cluster_version, "quota": float(quota[0]),
            "minimum election timeout": client.call("coracle.await_leader", [])[1][4],
            "is breakable": client.call("stall", [])[0] is None}


def effects_of(program: str, file: pathlib.Path) -> dict[str, Any]:
    with (tempfile.TemporaryDirectory(prefix="coracle-settings-") as directory,
          subprocess.Popen([program, "serve", "--config-file", file], cwd=directory,
                           env=os.environ | VARIABLES, stdin=subprocess.DEVNULL,
                           stderr=subprocess.PIPE, encoding="utf-8") as server):
        limit = threading.Timer(PATIENCE, server.kill)
        limit.start()
        try:
            addresses = read_addresses(server)
            answers = ask(addresses)
        finally:
            limit.cancel()
            server.kill()
        hosts = {event: sorted(address.split(":")[0] for address in found)
                 for event, found in addresses.items()}
        data = [str(path.parent.relative_to(directory))
                for path in pathlib.Path(directory).rglob("hard_state")]
    return answers | hosts | {"data": data}


def main() -> None:
    if len(sys.argv) != 4 or sys.argv[1] not in ("record", "check"):
        sys.exit(__doc__)
    program, folder = os.path.abspath(sys.argv[2]), pathlib.Path(sys.argv[3]).absolute()
    file, effects = folder / "server.toml", folder / "effects.json"
    if sys.argv[1] == "record":
        folder.mkdir()
        file.write_text(SETTINGS, encoding="utf-8")
        effects.write_text(json.dumps(effects_of(program, file), indent=1) + "\n", encoding="utf-8")
    if wrong := differences(json.loads(effects.read_text("utf-8")), effects_of(program, file)):
        sys.exit("\n  ".join(["the file of settings has other effects:", *wrong]))


if __name__ == "__main__":
    main()
