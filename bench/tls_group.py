"""Which group TLS negotiates on this machine. That decides the cost of a handshake, and depends on
the version and the configuration of OpenSSL."""
import re
import subprocess
from collections.abc import Sequence

from bench import record

NAME = "TLS group"


def group_in(printed: str) -> str | None:
    """`openssl s_client` names ML-KEM in another line than a curve."""
    found = re.search(r"(?:Temp Key: (?:ECDH, )?|Negotiated TLS1\.3 group: )([\w-]+)", printed)
    return found[1] if found else None


def note(address: str, folder: str, prefix: Sequence[str] = ()) -> None:
    """Asks the server at `address` once, with the certificates in `folder`. `prefix` is a command
    that runs another one where the server can be reached."""
    if NAME in record.current.versions:
        return
    done = subprocess.run([*prefix, "openssl", "s_client", "-connect", address,
                           "-cert", f"{folder}/tls.crt", "-key", f"{folder}/tls.key"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          errors="replace", timeout=30, check=False)
    if not (group := group_in(done.stdout)):
        raise RuntimeError(f"no TLS handshake with {address}: {done.stderr}")
    record.current.versions[NAME] = group
    print(f"{NAME}: {group}", flush=True)
