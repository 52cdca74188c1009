"""etcd's server, and our client on etcd's Go library: both from Debian's packages."""
import os
import pathlib
import shutil
import subprocess

from bench import debian, record

GO_LIBRARIES = "usr/share/gocode"
IMPORT_3_4, IMPORT_3_5 = "go.etcd.io/etcd/clientv3", "go.etcd.io/etcd/client/v3"


def find_etcd() -> str | None:
    """Debian 13's etcd 3.5, which also runs on Debian 12; None if it cannot be downloaded."""
    try:
        program = str(unpack("--from", "trixie", "etcd-server") / "usr/bin/etcd")
    except subprocess.CalledProcessError:
        record.leave_out("etcd", "Debian 13's package cannot be downloaded")
        return None
    record.version("etcd", program, "--version")
    return program


def build_client(binaries: str) -> str:
    """Returns the program. Nothing can be measured without it, so a missing Go is unpacked."""
    go = shutil.which("go") or str(unpack("golang-go") / "usr/bin/go")
    record.version("Go", go, "version")
    libraries = [unpack("golang-etcd-server-dev") / GO_LIBRARIES, pathlib.Path("/", GO_LIBRARIES)]
    text = pathlib.Path(__file__).with_name("client.go").read_text(encoding="utf-8")
    if (libraries[0] / "src" / IMPORT_3_5).exists():
        text = text.replace(IMPORT_3_4, IMPORT_3_5)
    folder = pathlib.Path(binaries).resolve()
    (folder / "etcd_client.go").write_text(text, encoding="utf-8")
    subprocess.run([go, "build", "etcd_client.go"], cwd=folder, check=True, env=os.environ | {
        "GO111MODULE": "off", "CGO_ENABLED": "0", "GOPATH": ":".join(map(str, libraries)),
        "GOCACHE": str(folder / "go_cache")})
    return str(folder / "etcd_client")


def unpack(*arguments: str) -> pathlib.Path:
    return pathlib.Path(subprocess.check_output([debian.UNPACK, *arguments], text=True).strip())
